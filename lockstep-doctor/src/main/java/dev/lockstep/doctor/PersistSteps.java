package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.ShellText;

/**
 * Builds the last step of a suggested fix, which makes a runtime change survive a restart. Its {@code CONFIG REWRITE} is always commented
 * out, for the operator to decide: whether the server starts afterwards depends on its command line and included files, which no query
 * reveals.
 */
final class PersistSteps {

    private static final String REWRITE = "CONFIG REWRITE";

    /** The instructions for one server. {@code waitsForAof}: its append-only file must be complete before its configuration is saved. */
    record PersistStep(Location server, boolean waitsForAof, Message text) {}

    private PersistSteps() {}

    /**
     * The step's text for this server.
     *
     * @param enablesAof whether the change starts its first append-only file
     */
    static PersistStep forServer(Server server, boolean enablesAof) {
        boolean aofRewritePending = enablesAof
                || server.info().is("aof_rewrite_in_progress", "1")
                || server.info().is("aof_rewrite_scheduled", "1");
        return new PersistStep(server.where(), aofRewritePending, text(server, aofRewritePending));
    }

    private static Message text(Server server, boolean aofRewritePending) {
        if (server.info().is("config_file", "")) {
            return Message.of("doctor.persist.start-command", server.where());
        }
        if (!server.usersAndModules().usersWithQuotes().isEmpty() && server.storesUsersInConfigFile()) {
            return Message.of("doctor.persist.no-rewrite", server.where());
        }
        Message advice = Message.join(
                Separator.PERIOD,
                aofRewritePending
                        ? Message.of("doctor.persist.edit-after-aof", server.where())
                        : Message.of("doctor.persist.edit", server.where()),
                Message.of("doctor.persist.rewrite"));
        String command = (aofRewritePending ? waitForAofCommand(server) + " && " : "") + server.cliCommand(REWRITE);
        return Message.join(
                Separator.LINE, Message.of("doctor.fix.caveat", advice), Message.verbatim(ShellText.decision(command)));
    }

    /**
     * A shell loop that waits until the AOF is complete. A server that restarts with {@code appendonly yes} before then starts empty, even
     * if it has an RDB file. There is no timeout, since any later command may also rewrite the configuration.
     */
    static String waitForAofCommand(Server server) {
        return "until " + server.cliCommand("INFO persistence")
                + " | grep -cE '^(loading|aof_rewrite_in_progress|aof_rewrite_scheduled):0' | grep -qx 3; do sleep 1; done";
    }
}
