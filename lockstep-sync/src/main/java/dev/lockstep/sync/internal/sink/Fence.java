package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.ClientLine;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Keeps the target from executing what a former writer has sent: a process that has lost the lease, or connections that this process
 * has closed. Their requests may still be in transit, and would double a write or overwrite a later one. Thread-safe.
 */
public final class Fence {

    /* A writer is one TargetNodes, whose connections have a name of their own. Before it reads or writes anything, it shuts out all
     * writers of its copy that this process does not have open, except those of the other members. It kills their connections. On a node that refuses that, every write
     * needs a permit, and it revokes theirs.
     *
     * A writer gets its name and its permits first, and then checks that its process is still the owner. So either a new owner finds
     * them, or that check comes after the takeover and fails. */

    private static final CommandWords LIST = CommandWords.of("CLIENT", "LIST", "TYPE", "NORMAL");

    /** No connection has this id. */
    private static final CommandWords KILL_NONE = kill(Long.toString(Long.MAX_VALUE));

    /** Stands before the number of a writer. The names of releases without permits lack it. */
    private static final String NUMBERED = "/";

    private final Ownership ownership;
    private final Permits permits;
    private final Consumer<String> warnings;
    private final AtomicLong writers = new AtomicLong();
    private final Set<String> open = ConcurrentHashMap.newKeySet();

    /** The writers that were closed, and have not been shut out yet. */
    private final Set<TargetNodes> closed = ConcurrentHashMap.newKeySet();

    private volatile boolean usesPermits = true;

    Fence(Ownership ownership, Consumer<String> warnings) {
        this.ownership = ownership;
        this.permits = new Permits(ownership.register().own());
        this.warnings = warnings;
    }

    Member member() {
        return ownership.member();
    }

    /** For a load, which counts the target's keys and swaps its databases outside of transactions. */
    public void useNoPermits() {
        usesPermits = false;
    }

    /** The name of a new writer, which counts as open from now on. */
    String newWriter() {
        String name = ownership.connectionName() + NUMBERED + writers.incrementAndGet();
        open.add(name);
        return name;
    }

    /** @param mayHaveWritten false if it was never admitted */
    void closed(TargetNodes writer, boolean mayHaveWritten) {
        if (open.remove(writer.name()) && mayHaveWritten) {
            closed.add(writer);
        }
    }

    /** Shuts out the former writers, and sees to it that a successor can shut out this one. Only the owner may call it. */
    void admit(TargetNodes writer) throws RetryLaterException, InterruptedException {
        for (TargetNode primary : shutOutFormerWriters(writer)) {
            String refusal = usesPermits ? permits.require(writer, primary, writer.name()) : null;
            if (refusal != null) {
                warnings.accept(primary.node() + " of the target does not let sync end connections by CLIENT LIST and"
                        + " CLIENT KILL, and " + refusal + ". So a write that the network delivers late, after a lost"
                        + " connection, may be applied twice or overwrite a later one. Grant +client|list +client|kill, or"
                        + " +watch; otherwise run lockstep verify after each lost connection");
            }
        }
    }

    /** Shuts out the writers that this process has closed, if they have left a request unanswered. */
    public void shutOutClosedWriters(TargetNodes by) throws RetryLaterException, InterruptedException {
        if (closed.stream().anyMatch(TargetNodes::mayHaveRequestsInTransit)) {
            shutOutFormerWriters(by);
        }
    }

    /** Returns the nodes that cannot kill connections. */
    public List<TargetNode> shutOutFormerWriters(TargetNodes by) throws RetryLaterException, InterruptedException {
        List<TargetNodes> closedBefore = List.copyOf(closed);
        List<TargetNode> primaries = by.all();
        List<CompletableFuture<List<Reply>>> asked = primaries.stream()
                .map(primary -> primary.connection().sendAll(List.of(LIST, KILL_NONE)))
                .toList();
        List<TargetNode> unable = new ArrayList<>();
        for (int i = 0; i < primaries.size(); i++) {
            ServerConnection node = primaries.get(i).connection();
            if (!killFormerWriters(node, node.awaitAll(asked.get(i)), by.name())) {
                unable.add(primaries.get(i));
            }
        }
        if (!unable.isEmpty()) {
            permits.revoke(by, this::isFormer);
            if (!usesPermits && closedBefore.stream().anyMatch(TargetNodes::mayHaveRequestsInTransit)) {
                warnOfLateWrites(unable.get(0).connection(), "a connection that was lost");
            }
        }
        closedBefore.forEach(closed::remove);
        return unable;
    }

    /**
     * @param replies to {@link #LIST} and {@link #KILL_NONE}
     * @return false if the node cannot do it
     */
    private boolean killFormerWriters(ServerConnection node, List<Reply> replies, String ownName)
            throws RetryLaterException, InterruptedException {
        for (Reply reply : replies) {
            if (reply instanceof Reply.Failure failure && failure.isPassing()) {
                node.accepted(failure, LIST);
            }
        }
        boolean showsNames = false;
        boolean mayKill = replies.get(1) instanceof Reply.Count;
        List<CommandWords> kills = new ArrayList<>();
        for (String line : String.valueOf(replies.get(0).string()).split("\n", -1)) {
            Map<String, String> client = ClientLine.fields(line);
            String name = client.get("name");
            String id = client.get("id");
            showsNames |= ownName.equals(name);
            if (name != null && id != null && ownership.isOfThisCopy(name) && isFormer(name)) {
                kills.add(kill(id));
                if (!mayKill && !name.contains(NUMBERED)) {
                    warnOfLateWrites(node, "the connection " + name + " of an older release");
                }
            }
        }
        if (mayKill) {
            node.askIn(0, kills, error -> !error.isPassing()); // a connection may be gone already
        }
        return mayKill && showsNames;
    }

    private boolean isFormer(String writer) {
        return !open.contains(writer) && !ownership.membership().isOfOtherMember(writer);
    }

    private void warnOfLateWrites(ServerConnection node, String connection) {
        warnings.accept(node + " of the target refuses CLIENT KILL, so it may still execute writes of " + connection
                + ". Compare the target with lockstep verify once that connection has ended there");
    }

    private static CommandWords kill(String id) {
        return CommandWords.of("CLIENT", "KILL", "ID", id);
    }

    /** The keys of the fence, which must stay in database 0. */
    public List<String> keys() {
        return permits.keys();
    }

    /** The commands that restore the fence, for the transaction that flushes a node. */
    List<CommandWords> restoring(TargetNodes primaries, TargetNode primary) {
        return permits.restoring(primaries, primary, open);
    }

    /** Revokes all permits of the copy, so that no key of the fence remains. From now on this writer needs none. */
    public void remove(TargetNodes by) throws RetryLaterException, InterruptedException {
        by.withRecords().forEach(primary -> primary.link().useEnvelope(null));
        permits.revoke(by, name -> true);
    }

    /** Revokes the permits of this process, which need not be the owner any more. */
    void leave(CopyContext context) throws RetryLaterException, InterruptedException {
        if (permits.areGranted()) {
            try (TargetNodes primaries = TargetNodes.openWithoutLease(context)) {
                permits.revoke(primaries, name -> name.startsWith(ownership.connectionName() + NUMBERED));
            }
        }
    }
}
