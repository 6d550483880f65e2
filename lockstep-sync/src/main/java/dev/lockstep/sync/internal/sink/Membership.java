package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Lets either the members of one {@link Deal} write to a target, or a single process, but never both. Thread-safe. */
public final class Membership {
    /* Each member has its own lease, which is valid only while the target stores the member's deal. The process that holds the lease of
     * the whole copy may end the deal once all members' leases have expired. If a member was only frozen, its next renewal then fails,
     * and the Fence blocks the writes that it has sent. */

    private final CopyOptions options;
    private final OwnKeys own;
    private volatile boolean outlivesDeal;

    Membership(CopyOptions options) {
        this.options = options;
        this.own = options.selection.own();
    }

    /** The part of a connection's name that says whose it is; empty unless this process is a member. */
    String label() {
        return options.deal == null ? "" : "deal." + options.deal.id() + "." + options.member.index() + ".";
    }

    /** Whether a connection of this copy belongs to another member, which works beside this one. */
    boolean isOfOtherMember(String connection) {
        return options.deal != null
                && !outlivesDeal
                && connection.contains("deal." + options.deal.id() + ".")
                && !connection.contains(label());
    }

    /** For the member that removes the deal at a cut-over. It then goes on without it, and may shut out the others. */
    public void outliveDeal(boolean outlives) {
        outlivesDeal = outlives;
    }

    /** Whether this process is a member, and the server has its deal. */
    boolean findsDeal(ServerConnection node) throws RetryLaterException, InterruptedException {
        return options.deal != null && options.deal.equals(Deal.read(node, own));
    }

    /**
     * Why this process may not write any more; null if it may. Restores a member's deal in a target that was emptied.
     *
     * @param leaseWasGone whether members may have begun in place of a single process
     */
    @Nullable
    String objection(ServerConnection node, boolean leaseWasGone) throws RetryLaterException, InterruptedException {
        Deal mine = options.deal;
        if (outlivesDeal || (mine == null && !leaseWasGone)) {
            return null;
        }
        Deal stored = Deal.read(node, own);
        if (mine == null) {
            return stored == null || stored.isEnded()
                    ? null
                    : "This process no longer copies to the target: " + stored.count() + " members do";
        }
        if (stored == null) {
            String handedOver = CutOverMark.objection(CutOverMark.read(node), options);
            if (handedOver != null) {
                return handedOver;
            }
            // A process that ends a deal leaves an epoch. If that is gone too, the target was emptied.
            if (node.ask("GET", own.epoch()).bytes() == null) {
                write(node, mine, "NX");
                stored = Deal.read(node, own);
            }
        }
        return mine.equals(stored)
                ? null
                : "Member " + options.member + " no longer copies to the target: another process has taken the copy"
                        + " over, or has ended it. Start it again if the copy is to go on";
    }

    /** Stores a new deal. The caller has the lease of the whole copy, and has ended the deal before. */
    public void begin(ServerConnection node, Deal deal) throws RetryLaterException, InterruptedException {
        write(node, deal);
    }

    private void write(ServerConnection node, Deal deal, String... condition)
            throws RetryLaterException, InterruptedException {
        List<String> set = new ArrayList<>(List.of("SET", own.deal(), deal.toString()));
        set.addAll(List.of(condition));
        node.askInTransaction(CommandWords.of(set.toArray(String[]::new)), format(CopyRecord.WITH_MEMBERS));
    }

    /** Removes a deal that has ended, so that a single process of any release can go on. */
    public void remove(ServerConnection node) throws RetryLaterException, InterruptedException {
        node.askInTransaction(CommandWords.of("DEL", own.deal()), format(CopyRecord.WITHOUT_MEMBERS));
    }

    private CommandWords format(int format) {
        return CommandWords.of("HSET", own.records(), CopyRecord.FORMAT, Integer.toString(format));
    }

    /**
     * Ends the target's deal. Waits for the end of leases that are not being renewed. The caller has the lease of the whole
     * copy.
     *
     * @throws OperatorNeededException if a member is at work; the message names it
     */
    void endDeal(CopyContext context, Deal deal) throws RetryLaterException, InterruptedException {
        try (TargetNode records = context.connectToRecords()) { // one that shuts nobody out
            awaitEndOfLeases(records.connection(), deal);
        }
        try (TargetNodes primaries = context.connect()) {
            ReplicaWait replicated = ReplicaWait.by(primaries, context);
            primaries.records().ask("SET", own.deal(), deal.ended().toString());
            primaries.records().ask(removingLeases(deal));
            replicated.await();
        }
    }

    /** The command that deletes the leases and the epochs of all members. */
    public CommandWords removingLeases(Deal deal) {
        List<String> words = new ArrayList<>(List.of("DEL"));
        deal.members().forEach(member -> words.addAll(List.of(own.owner(member), own.epoch(member))));
        return CommandWords.of(words.toArray(String[]::new));
    }

    private void awaitEndOfLeases(ServerConnection node, Deal deal) throws RetryLaterException, InterruptedException {
        List<Member> members = deal.members();
        List<LeaseWatch> watches =
                members.stream().map(member -> new LeaseWatch()).toList();
        while (true) {
            List<Reply> times = node.askIn(
                    0,
                    members.stream()
                            .map(member -> CommandWords.of("PTTL", own.owner(member)))
                            .toList(),
                    error -> false);
            boolean isHeld = false;
            for (int i = 0; i < members.size(); i++) {
                long left = times.get(i).number(0);
                if (watches.get(i).isRenewed(left)) {
                    String holder = node.ask("GET", own.owner(members.get(i))).string();
                    throw new OperatorNeededException(refusal(deal, String.valueOf(holder), options));
                }
                isHeld |= left >= 0;
            }
            if (!isHeld) {
                return;
            }
            Thread.sleep(LeaseWatch.POLL_MILLIS);
        }
    }

    /**
     * For a dry run, which does not wait for leases to end.
     *
     * @return why a process with these options cannot begin beside the members that have a lease; null if it can
     */
    public static @Nullable String obstacle(ServerConnection node, CopyOptions options, boolean isSameSource)
            throws RetryLaterException, InterruptedException {
        OwnKeys own = options.selection.own();
        Deal deal = Deal.read(node, own);
        if (deal == null || (isSameSource && deal.difference(options.member, options) == null)) {
            return null;
        }
        for (Member member : deal.members()) {
            String holder = node.ask("GET", own.owner(member)).string();
            if (holder != null) {
                return refusal(deal, holder, options);
            }
        }
        return null;
    }

    private static String refusal(Deal deal, String holder, CopyOptions options) {
        String difference = deal.difference(options.dealsFor == null ? options.member : options.dealsFor, options);
        return "The " + holder + " copies to this target " + (difference == null ? "from another source" : difference)
                + ". Give all members the same options. To change them, or to write there in another way, stop all"
                + " members first";
    }
}
