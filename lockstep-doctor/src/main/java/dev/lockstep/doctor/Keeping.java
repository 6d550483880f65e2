package dev.lockstep.doctor;

import dev.lockstep.topology.ShellText;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The step of a cure that keeps a change over a restart. It is always a decision: what CONFIG REWRITE does to the next start depends on
 * the server's start command and included files, which no answer shows.
 */
final class Keeping {

    private static final String UNDONE = "A restart undoes what you change at ";
    private static final String REWRITE = "CONFIG REWRITE";

    private Keeping() {}

    /**
     * The step for this server.
     *
     * @param appends whether the change begins its first append-only file
     */
    static String step(Server server, boolean appends) {
        if (server.info().is("config_file", "")) {
            return UNDONE + server.where() + ", until its start command has it too";
        }
        String byHand = UNDONE + server.where() + ", until its file has it too. ";
        if (!server.equipment().usersWithQuotes().isEmpty() && server.writesUsersToItsFile()) {
            return byHand + "After CONFIG REWRITE it would not start, since a user of it has a quote";
        }
        boolean busy = appends
                || server.info().is("aof_rewrite_in_progress", "1")
                || server.info().is("aof_rewrite_scheduled", "1");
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

    /** The cure with these steps at its end, one for each server. Of two, the one that waits is left. */
    static String last(String cure) {
        List<String> lines = new ArrayList<>();
        Map<String, String> steps = new LinkedHashMap<>();
        for (String part : cure.split("\n(?!# .* " + REWRITE + "(\n|$))", -1)) {
            if (part.startsWith(UNDONE)) {
                String server = part.substring(0, part.indexOf(','));
                steps.merge(server, part, (one, other) -> other.length() > one.length() ? other : one);
            } else {
                lines.add(part);
            }
        }
        lines.addAll(steps.values());
        return String.join("\n", lines);
    }
}
