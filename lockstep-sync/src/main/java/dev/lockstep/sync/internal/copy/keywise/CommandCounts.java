package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import java.util.Collections;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * A sample of {@code INFO commandstats}, which includes commands run by scripts. Comparing two samples reveals changes that the change feed
 * does not report. Immutable.
 *
 * @param calls by command name, such as {@code xack} or {@code xgroup|create}; empty if the server has no statistics
 */
record CommandCounts(Map<String, Long> calls) {

    /** Any other stream command, including future ones, may change a consumer group without a notification. */
    private static final Set<String> HARMLESS_TO_GROUPS =
            Set.of("xadd", "xdel", "xtrim", "xlen", "xrange", "xrevrange", "xread", "xinfo", "xpending");

    private static final Set<String> FUNCTION_WRITE_COMMANDS =
            Set.of("function|load", "function|delete", "function|flush", "function|restore");

    /** What may have changed although no feed reported it. */
    enum Unreported {
        EVERYTHING,
        /** Any key may have vanished. */
        FLUSH,
        STREAMS,
        HYPERLOGLOGS,
        FUNCTIONS
    }

    static CommandCounts of(Reply info) {
        return new CommandCounts(CommandStats.calls(info.info().text()));
    }

    boolean areAvailable() {
        return !calls.isEmpty();
    }

    /**
     * What the commands since an earlier sample of the same server may have changed unreported. No feed reports SWAPDB, consumer groups or
     * functions. Client tracking reports flushes, and the cache that PFCOUNT writes into its key, but keyspace notifications do not.
     */
    Set<Unreported> unreportedChangesSince(CommandCounts before, ChangeDetection.Kind feed) {
        if (wereReset(before)) {
            return Set.of(Unreported.EVERYTHING);
        }
        Set<Unreported> unreported = new HashSet<>();
        calls.forEach((name, count) -> {
            if (count > before.calls.getOrDefault(name, 0L)) {
                String command = name.split("\\|", 2)[0];
                boolean flush = command.equals("flushdb") || command.equals("flushall");
                if (command.equals("swapdb")) {
                    unreported.add(Unreported.EVERYTHING);
                } else if (flush && feed != ChangeDetection.Kind.TRACKING) {
                    unreported.add(Unreported.FLUSH);
                } else if (command.startsWith("x") && !HARMLESS_TO_GROUPS.contains(command)) {
                    unreported.add(Unreported.STREAMS);
                } else if (command.equals("pfcount") && feed != ChangeDetection.Kind.TRACKING) {
                    unreported.add(Unreported.HYPERLOGLOGS);
                } else if (FUNCTION_WRITE_COMMANDS.contains(name)) {
                    unreported.add(Unreported.FUNCTIONS);
                }
            }
        });
        return Collections.unmodifiableSet(unreported);
    }

    /** {@code CONFIG RESETSTAT} hides the commands before it. It shows in a count that has fallen, at least that of our own INFO. */
    private boolean wereReset(CommandCounts before) {
        return areAvailable() != before.areAvailable()
                || before.calls.entrySet().stream()
                        .anyMatch(entry -> calls.getOrDefault(entry.getKey(), 0L) < entry.getValue());
    }
}
