package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.source.ChangeDetection;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * How often a server has run each command, also within scripts. That shows the changes of which no feed tells. Immutable.
 *
 * @param calls by names such as {@code xack} or {@code xgroup|create}; empty if the server does not count
 */
record CommandCounts(Map<String, Long> calls) {

    static final CommandWords QUESTION = CommandWords.of("INFO", "commandstats");

    /** Any other command of streams, also one of a later release, may change a group without a word. */
    private static final Set<String> HARMLESS_TO_GROUPS =
            Set.of("xadd", "xdel", "xtrim", "xlen", "xrange", "xrevrange", "xread", "xinfo", "xpending");

    private static final Set<String> CHANGE_FUNCTIONS =
            Set.of("function|load", "function|delete", "function|flush", "function|restore");

    /** What may have changed although the feed was silent. */
    enum Untold {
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

    /** What the commands since an earlier reading of the same server may have changed, beyond what such a feed tells. */
    Set<Untold> since(CommandCounts before, ChangeDetection.Kind feed) {
        if (wereReset(before)) {
            return Set.of(Untold.EVERYTHING);
        }
        Set<Untold> untold = new HashSet<>();
        calls.forEach((name, count) -> {
            if (count > before.calls.getOrDefault(name, 0L)) {
                String command = name.split("\\|", 2)[0];
                boolean flush = command.equals("flushdb") || command.equals("flushall");
                if (command.equals("swapdb")) {
                    untold.add(Untold.EVERYTHING);
                } else if (flush && feed != ChangeDetection.Kind.TRACKING) {
                    untold.add(Untold.FLUSH);
                } else if (command.startsWith("x") && !HARMLESS_TO_GROUPS.contains(command)) {
                    untold.add(Untold.STREAMS);
                } else if (command.equals("pfcount") && feed != ChangeDetection.Kind.TRACKING) {
                    untold.add(Untold.HYPERLOGLOGS);
                } else if (CHANGE_FUNCTIONS.contains(name)) {
                    untold.add(Untold.FUNCTIONS);
                }
            }
        });
        return untold;
    }

    /** {@code CONFIG RESETSTAT} hides what ran before it. The count of INFO shows it, since each reading raises that. */
    private boolean wereReset(CommandCounts before) {
        return areKnown() != before.areKnown()
                || before.calls.entrySet().stream()
                        .anyMatch(each -> calls.getOrDefault(each.getKey(), 0L) < each.getValue());
    }
}
