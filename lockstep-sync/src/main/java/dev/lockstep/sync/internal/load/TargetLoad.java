package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.apply.LargeValues;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;

/** Checks and loads the sound data of some servers, one after another, into a target without their keys. Confined to one thread. */
public final class TargetLoad {

    private static final CommandWords INFO = CommandWords.of("INFO");

    private final CopyContext context;
    private final List<SoundData> servers;
    private final boolean hasCommands;
    private final Map<SoundData, Selection> selections = new HashMap<>();
    private boolean keepsLibraries;

    public TargetLoad(CopyContext context, List<SoundData> servers) {
        this.context = context;
        this.servers = servers;
        this.hasCommands = servers.stream().anyMatch(server -> server.commands() > 0);
    }

    /**
     * Changes no data. Must precede {@link #load}.
     *
     * @throws OperatorNeededException if the target cannot take something, or two servers hold the same key
     */
    public void check(TargetNodes primaries, Pulse pulse) throws RetryLaterException, InterruptedException {
        // Applications may be using such a target, and must not get the code of an earlier time.
        keepsLibraries = !context.selection().isAll() && hasLibraries(primaries);
        KeyOwners owners = new KeyOwners(context);
        boolean mayMeet = servers.size() > 1 && !haveOwnSlots();
        if (mayMeet) {
            owners.read(servers, pulse);
        }
        for (SoundData server : servers) {
            BitSet slots = server.server().slots();
            Selection selection = context.selection();
            if (mayMeet && hasCommands) {
                selection = selection.sparing(owners.othersThan(server));
            } else if (slots != null && slots.cardinality() < KeySlot.COUNT) {
                selection = selection.sparing(key -> !slots.get(KeySlot.of(key.name())));
            }
            selections.put(server, selection);
        }
        pass(primaries, false, new Expiries(hasCommands, OptionalLong.empty(), context.wallClock()), pulse);
    }

    private static boolean hasLibraries(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        Reply libraries = primaries.records().replies().askOrError(CommandWords.of("FUNCTION", "LIST"));
        return libraries instanceof Reply.Failure failure
                ? failure.is("NOPERM")
                : !Replies.elements(libraries).isEmpty();
    }

    /** Whether the servers are the shards of one backup. */
    private boolean haveOwnSlots() {
        BitSet taken = new BitSet();
        for (SoundData server : servers) {
            BitSet slots = server.server().slots();
            if (slots == null || slots.intersects(taken)) {
                return false;
            }
            taken.or(slots);
        }
        return true;
    }

    /**
     * @param then a time in the past, if each key is to have as long to live as it had at that time
     * @return how many keys had expired
     */
    public long load(TargetNodes primaries, OptionalLong then, Pulse pulse)
            throws RetryLaterException, InterruptedException {
        long evicted = evicted(primaries);
        new LargeValues(primaries, context.selection()).removeLeftovers(slot -> true);
        Expiries expiries = new Expiries(hasCommands, then, context.wallClock());
        try {
            pass(primaries, true, expiries, pulse);
        } catch (OperatorNeededException e) {
            requireNoEviction(primaries, evicted); // a command may have failed on a key that was evicted
            throw e;
        }
        expiries.settle(primaries, context.selection(), pulse);
        requireNoEviction(primaries, evicted);
        return expiries.expired();
    }

    private void pass(TargetNodes primaries, boolean sends, Expiries expiries, Pulse pulse)
            throws RetryLaterException, InterruptedException {
        for (SoundData server : servers) {
            Selection selection = Objects.requireNonNull(selections.get(server));
            new FilePass(new FilePass.Target(primaries, context, selection, keepsLibraries, sends), expiries, pulse)
                    .run(server);
        }
    }

    private static void requireNoEviction(TargetNodes primaries, long before)
            throws RetryLaterException, InterruptedException {
        long evicted = evicted(primaries) - before;
        if (evicted > 0) {
            throw new OperatorNeededException(
                    "The target has evicted " + evicted + " keys during the load. Raise its maxmemory");
        }
    }

    private static long evicted(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        return facts(primaries).stream()
                .mapToLong(server -> server.number("evicted_keys"))
                .sum();
    }

    /** How many keys the target has in all its databases. */
    public static long keys(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        return facts(primaries).stream()
                .flatMap(server -> server.keys().values().stream())
                .mapToLong(Long::longValue)
                .sum();
    }

    private static List<ServerFacts> facts(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        List<ServerFacts> facts = new ArrayList<>();
        for (TargetNode primary : primaries.all()) {
            facts.add(ServerFacts.of(primary.node(), primary.replies().ask(INFO), Map.of()));
        }
        return facts;
    }
}
