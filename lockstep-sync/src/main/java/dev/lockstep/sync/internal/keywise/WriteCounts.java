package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** Counts the writing commands that a server has run, so that two equal counts prove that nobody wrote in between. */
public final class WriteCounts {

    /** Writing commands that reach replicas under another name. */
    private static final Pattern REWRITTEN =
            Pattern.compile("b[lrz].*pop.*|blmove|[lz]mpop|spop|h?incrbyfloat|migrate|xreadgroup|xautoclaim|xgroup");

    /** Commands that reach replicas and change no value. What a script writes is counted by itself. */
    private static final Pattern HARMLESS =
            Pattern.compile("ping|select|multi|exec|s?publish|replconf|pfcount|eval.*|fcall.*|script.*|cluster.*");

    private WriteCounts() {}

    /**
     * The count of each primary, keyed by its address and run id. So a server that has restarted has another key.
     *
     * @throws OperatorNeededException if a primary does not count
     */
    public static Map<String, Long> of(ServerAccess source) throws RetryLaterException, InterruptedException {
        Map<String, Long> counts = new TreeMap<>();
        for (NodeAddress node : source.primaries()) {
            try (ServerConnection probe = source.probe(node)) {
                String runId = probe.askOrError("INFO", "server").info().field("run_id");
                counts.put(node + " (run " + runId + ")", writes(probe));
            }
        }
        return counts;
    }

    private static long writes(ServerConnection probe) throws RetryLaterException, InterruptedException {
        CommandCounts counts = CommandCounts.of(probe.askOrError(CommandCounts.INFO));
        if (!counts.areKnown()) {
            throw new OperatorNeededException(probe.node()
                    + " does not count its commands (INFO commandstats), so nothing can prove that nobody writes there."
                    + " Stop the application, and compare with lockstep verify");
        }
        List<String> names = new ArrayList<>(counts.calls().keySet());
        List<String> question = new ArrayList<>(List.of("COMMAND", "INFO"));
        question.addAll(names);
        List<Reply> described =
                probe.askOrError(question.toArray(String[]::new)).elements();
        long writes = 0;
        for (int i = 0; i < names.size(); i++) {
            List<Reply> facts = i < described.size() ? described.get(i).elements() : List.of();
            if (facts.size() > 2 ? hasWriteFlag(facts.get(2)) : isKnownToWrite(names.get(i))) {
                writes += counts.calls().getOrDefault(names.get(i), 0L);
            }
        }
        return writes;
    }

    private static boolean hasWriteFlag(Reply flags) {
        return flags.elements().stream().anyMatch(flag -> "write".equals(flag.string()));
    }

    /** For a command that is renamed, or a server that does not describe its commands. */
    static boolean isKnownToWrite(String name) {
        String words = name.replace('|', ' ');
        return REWRITTEN.matcher(name).matches()
                || (!HARMLESS.matcher(name).matches()
                        && Arrays.stream(ReplicatedCommand.values())
                                .anyMatch(command -> command.words().equalsIgnoreCase(words)));
    }
}
