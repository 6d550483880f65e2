package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Checks that the source or the target permits the commands with which both are compared before a cut-over. */
final class ComparisonPermissions {

    private static final String GRANT_ADVICE =
            "Grant the missing permissions with ACL SETUSER. For a full list, see user 'mover' in docs/reference/permissions.md";

    /** The comparison uses PEXPIRETIME (element 0 of the reply) and FUNCTION (element 1) only if the server has them. */
    private static final RespCommand OPTIONAL_COMMANDS_INFO =
            RespCommand.of("COMMAND", "INFO", "PEXPIRETIME", "FUNCTION");

    /** A refusal of one of these is only a warning, since the comparison needs it only if some key has its data type. */
    private static final List<RespCommand> READ_COMMANDS_BY_TYPE = Stream.of(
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
            .map(line -> RespCommand.of(line.split(" ", -1)))
            .toList();

    private ComparisonPermissions() {}

    /** Checks the "source" or the "target". Returns the findings of the first primary that has a problem, or a single OK. */
    static List<Finding> check(String side, ServerAccess access) throws RetryLaterException, InterruptedException {
        for (NodeAddress node : access.primaries()) {
            try (ServerConnection probe = access.probe(node)) {
                Reply commandInfo = Readiness.call(probe, OPTIONAL_COMMANDS_INFO);
                if (commandInfo instanceof Reply.Failure failure) {
                    return List.of(new Finding(
                            Weight.FAILS,
                            "Cannot compare source and target before a cut-over: the user is not allowed to run"
                                    + " COMMAND INFO on " + side
                                    + " server " + node + " (" + failure.text() + ")",
                            GRANT_ADVICE));
                }
                List<RespCommand> requiredCommands = requiredCommands(commandInfo);
                ServerFacts.Permissions permissions = new ServerInspection(probe)
                        .probePermissions(Stream.concat(requiredCommands.stream(), READ_COMMANDS_BY_TYPE.stream())
                                .toList());
                List<Finding> findings = evaluate(side + " server " + node, permissions, requiredCommands);
                if (!findings.isEmpty()) {
                    return findings;
                }
            }
        }
        return List.of(new Finding(
                Weight.OK, "The " + side + " permits the commands needed to compare the data before a cut-over", ""));
    }

    private static List<RespCommand> requiredCommands(Reply commandInfo) {
        List<RespCommand> requiredCommands = new ArrayList<>(List.of(
                RespCommand.of("SCAN", "0"),
                RespCommand.of("TYPE", "k"),
                RespCommand.of("TIME"),
                RespCommand.of(commandInfo.element(0).elements().isEmpty() ? "PTTL" : "PEXPIRETIME", "k")));
        if (!commandInfo.element(1).elements().isEmpty()) {
            requiredCommands.add(RespCommand.of("FUNCTION", "LIST"));
        }
        return requiredCommands;
    }

    /** A command is denied (by the ACL), absent (from the server) or unknown (it could not be probed). */
    private static List<Finding> evaluate(
            String server, ServerFacts.Permissions permissions, List<RespCommand> requiredCommands) {
        List<String> refused = new ArrayList<>(permissions.denied());
        refused.addAll(permissions.absent());
        // A refused "multi" means that neither MULTI nor ACL DRYRUN was available, so no permission could be probed.
        if (refused.remove("multi")
                || (refused.isEmpty() && !permissions.unknown().isEmpty())) {
            return List.of(Finding.unchecked(
                    "Cannot determine whether " + server
                            + " permits the commands needed to compare the data before a cut-over",
                    "To find out, run lockstep verify, which also compares the data"));
        }
        if (refused.isEmpty()) {
            return List.of();
        }
        boolean fails = requiredCommands.stream()
                .anyMatch(command -> refused.contains(command.name().toLowerCase(Locale.ROOT)));
        return List.of(new Finding(
                fails ? Weight.FAILS : Weight.WARNING,
                "A cut-over compares source and target, but the user is not allowed to run "
                        + String.join(", ", refused) + " on " + server
                        + (fails ? "" : ". The cut-over will fail if one of these commands is needed to read a key"),
                GRANT_ADVICE,
                /* unchecked= */ !fails)); // it is not known whether any key needs these commands
    }
}
