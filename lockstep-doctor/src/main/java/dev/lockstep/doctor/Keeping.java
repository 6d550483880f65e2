package dev.lockstep.doctor;

import dev.lockstep.topology.ShellText;

/**
 * The step of a cure that keeps a change over a restart. It is always a decision: what CONFIG REWRITE does to the next start depends on
 * the server's start command and included files, which no answer shows.
 */
final class Keeping {

    private static final String UNDONE = "A restart undoes what you change at ";
    private static final String REWRITE = "CONFIG REWRITE";

    /** The instructions for one server. {@code waitsForAof}: its append-only file must be complete before its configuration is saved. */
    record PersistStep(Place server, boolean waitsForAof, String text) {}

    private Keeping() {}

    /**
     * The step for this server.
     *
     * @param appends whether the change begins its first append-only file
     */
    static PersistStep step(Server server, boolean appends) {
        boolean busy = appends
                || server.info().is("aof_rewrite_in_progress", "1")
                || server.info().is("aof_rewrite_scheduled", "1");
        return new PersistStep(server.where(), busy, text(server, busy));
    }

    private static String text(Server server, boolean busy) {
        if (server.info().is("config_file", "")) {
            return UNDONE + server.where() + ", until its start command has it too";
        }
        String byHand = UNDONE + server.where() + ", until its file has it too. ";
        if (!server.equipment().usersWithQuotes().isEmpty() && server.writesUsersToItsFile()) {
            return byHand + "After CONFIG REWRITE it would not start, since a user of it has a quote";
        }
        return byHand
                + (busy ? "Edit that only once its append-only file is whole. " : "")
                + "Or have the server rewrite the file, after which it may ignore edits of requirepass, and does not start if an included"
                + " file or its start command names a user or a module:\n"
                + ShellText.decision((busy ? untilAppended(server) + " && " : "") + server.line(REWRITE));
    }

    /**
     * A server whose file says appendonly yes before its first append-only file is whole starts empty, even beside a snapshot. The wait
     * has no limit, since any later line may rewrite the file too.
     */
    static String untilAppended(Server server) {
        return "until " + server.line("INFO persistence")
                + " | grep -cE '^(loading|aof_rewrite_in_progress|aof_rewrite_scheduled):0' | grep -qx 3; do sleep 1; done";
    }
}
