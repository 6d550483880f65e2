package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.source.ChangeDetection;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * How often a server has run each command, also within scripts. The counts reveal changes that no feed reports. Immutable.
 *
 * @param calls by names such as {@code xack} or {@code xgroup|create}; empty if the server does not count
 */
record CommandCounts(Map<String, Long> calls) {

    static final CommandWords INFO = CommandWords.of("INFO", "commandstats");

    /** Any other command of streams, also one of a later release, may change a consumer group without a report. */
    private static final Set<String> HARMLESS_TO_GROUPS =
            Set.of("xadd", "xdel", "xtrim", "xlen", "xrange", "xrevrange", "xread", "xinfo", "xpending");

    private static final Set<String> CHANGE_FUNCTIONS =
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

    boolean areKnown() {
        return !calls.isEmpty();
    }

    /** What the commands since an earlier reading of the same server may have changed, beyond what this kind of feed reports. */
    Set<Unreported> since(CommandCounts before, ChangeDetection.Kind feed) {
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
                } else if (CHANGE_FUNCTIONS.contains(name)) {
                    unreported.add(Unreported.FUNCTIONS);
                }
            }
        });
        return unreported;
    }

    /** {@code CONFIG RESETSTAT} hides the commands before it. It shows in a count that has fallen, at least that of our own INFO. */
    private boolean wereReset(CommandCounts before) {
        return areKnown() != before.areKnown()
                || before.calls.entrySet().stream()
                        .anyMatch(each -> calls.getOrDefault(each.getKey(), 0L) < each.getValue());
    }
}
