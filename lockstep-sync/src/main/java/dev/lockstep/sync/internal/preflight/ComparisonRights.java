package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Checks that one side lets the comparison of a cut-over read it. */
final class ComparisonRights {

    private static final String GRANT = "Grant what the user mover has in docs/permissions.md";

    /** The comparison sends these two only to a server that knows them. */
    private static final CommandWords KNOWN = CommandWords.of("COMMAND", "INFO", "PEXPIRETIME", "FUNCTION");

    /** Each reads one type. A comparison can do without it if no key has that type. */
    private static final List<CommandWords> BY_TYPE = Stream.of(
                    "GETRANGE k 0 1",
                    "LLEN k",
                    "LRANGE k 0 1",
                    "SCARD k",
                    "SMEMBERS k",
                    "SSCAN k 0",
                    "HLEN k",
                    "HGETALL k",
                    "HSCAN k 0",
                    "ZCARD k",
                    "ZRANGE k 0 1",
                    "XLEN k",
                    "XRANGE k - +",
                    "XINFO STREAM k",
                    "XPENDING k g")
            .map(line -> CommandWords.of(line.split(" ", -1)))
            .toList();

    private ComparisonRights() {}

    /** The findings of the first primary that has some. */
    static List<Finding> of(String side, ServerAccess access) throws RetryLaterException, InterruptedException {
        for (NodeAddress node : access.primaries()) {
            try (ServerConnection probe = access.probe(node)) {
                Reply known = Readiness.ask(probe, KNOWN);
                if (known instanceof Reply.Failure failure) {
                    return List.of(new Finding(
                            Weight.FAILS,
                            "At " + node + " of the " + side + " the comparison may not call COMMAND INFO ("
                                    + failure.text() + ")",
                            GRANT));
                }
                List<CommandWords> always = always(known);
                ServerFacts.Rights rights = new ServerInspection(probe)
                        .rights(Stream.concat(always.stream(), BY_TYPE.stream()).toList());
                List<Finding> findings = judge(node + " of the " + side, rights, always);
                if (!findings.isEmpty()) {
                    return findings;
                }
            }
        }
        return List.of(new Finding(Weight.OK, "The comparison can read the " + side, ""));
    }

    private static List<CommandWords> always(Reply known) {
        List<CommandWords> always = new ArrayList<>(List.of(
                CommandWords.of("SCAN", "0"),
                CommandWords.of("TYPE", "k"),
                CommandWords.of("TIME"),
                CommandWords.of(known.element(0).elements().isEmpty() ? "PTTL" : "PEXPIRETIME", "k")));
        if (!known.element(1).elements().isEmpty()) {
            always.add(CommandWords.of("FUNCTION", "LIST"));
        }
        return always;
    }

    private static List<Finding> judge(String server, ServerFacts.Rights rights, List<CommandWords> always) {
        List<String> refused = new ArrayList<>(rights.lacking());
        refused.addAll(rights.absent());
        // Without MULTI and ACL DRYRUN nothing could be tried.
        if (refused.remove("multi") || (refused.isEmpty() && !rights.unknown().isEmpty())) {
            return List.of(Finding.unchecked(
                    "It could not be found out whether the comparison may read " + server,
                    "Run lockstep verify before the cut-over"));
        }
        if (refused.isEmpty()) {
            return List.of();
        }
        boolean fails = always.stream()
                .anyMatch(command -> refused.contains(command.name().toLowerCase(Locale.ROOT)));
        return List.of(new Finding(
                fails ? Weight.FAILS : Weight.WARNING,
                "At " + server + " the comparison may not call " + String.join(", ", refused)
                        + (fails ? "" : ": the cut-over fails if a key needs one of them"),
                GRANT,
                !fails));
    }
}
