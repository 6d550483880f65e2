package dev.lockstep.doctor;

import dev.lockstep.topology.ShellText;

/**
 * Builds the last step of a suggested fix, which makes a runtime change survive a restart. Its {@code CONFIG REWRITE} is always commented
 * out, for the operator to decide: whether the server starts afterwards depends on its command line and included files, which no query
 * reveals.
 */
final class PersistSteps {

    private static final String STEP_PREFIX = "A restart undoes what you change at ";
    private static final String REWRITE = "CONFIG REWRITE";

    /** The instructions for one server. {@code waitsForAof}: its append-only file must be complete before its configuration is saved. */
    record PersistStep(Location server, boolean waitsForAof, String text) {}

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

    private static String text(Server server, boolean aofRewritePending) {
        if (server.info().is("config_file", "")) {
            return STEP_PREFIX + server.where() + ", until its start command has it too";
        }
        String manualAdvice = STEP_PREFIX + server.where() + ", until its file has it too. ";
        if (!server.usersAndModules().usersWithQuotes().isEmpty() && server.storesUsersInConfigFile()) {
            return manualAdvice + "After CONFIG REWRITE it would not start, since a user of it has a quote";
        }
        return manualAdvice
                + (aofRewritePending ? "Edit that only once its append-only file is whole. " : "")
                + "Or have the server rewrite the file, after which it may ignore edits of requirepass, and does not start if an included"
                + " file or its start command names a user or a module:\n"
                + ShellText.decision(
                        (aofRewritePending ? waitForAofCommand(server) + " && " : "") + server.cliCommand(REWRITE));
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
