package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.internal.ShellText;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;

/**
 * Builds the last step of a suggested fix, which makes a runtime change survive a restart. Its {@code CONFIG REWRITE} is always commented
 * out, for the operator to decide: whether the server starts afterwards depends on its command line and included files, which no query
 * reveals.
 */
final class PersistSteps {

    private static final String REWRITE = "CONFIG REWRITE";

    /** Names no address, since the operator may choose among several primaries. */
    static final Message ROLE = Message.of("doctor.persist.role");

    static final Message USERS = Message.of("doctor.persist.users");
    static final Message CREDENTIALS = Message.of("doctor.persist.credentials");

    /**
     * What to persist on one server.
     *
     * @param waitsForAof whether its append-only file must be complete before its configuration is saved
     * @param changes what its configuration must contain
     */
    record PersistStep(Server server, boolean waitsForAof, List<Message> changes) {

        /** Combines two steps for the same server. */
        PersistStep and(PersistStep other) {
            List<Message> all = Stream.concat(changes.stream(), other.changes.stream())
                    .distinct()
                    .toList();
            return new PersistStep(server, waitsForAof || other.waitsForAof, all);
        }
    }

    private PersistSteps() {}

    /**
     * The step for one change of this server.
     *
     * @param change what its configuration must contain
     * @param enablesAof whether the change starts its first append-only file
     */
    static PersistStep forServer(Server server, Message change, boolean enablesAof) {
        boolean aofRewritePending = enablesAof
                || server.info().is("aof_rewrite_in_progress", "1")
                || server.info().is("aof_rewrite_scheduled", "1");
        return new PersistStep(server, aofRewritePending, List.of(change));
    }

    /** A setting as a line of a configuration file. */
    static Message setting(String name, String value) {
        return Message.of("doctor.persist.setting", name, value.isEmpty() ? "\"\"" : ShellText.oneLine(value));
    }

    /** Says what to edit on each server, and then offers CONFIG REWRITE for those that allow it. */
    static List<Message> lines(Collection<PersistStep> steps) {
        List<Message> lines = new ArrayList<>();
        steps.forEach(step -> lines.add(describeEdit(step)));
        List<PersistStep> rewritable = steps.stream()
                .filter(step -> hasConfigFile(step.server()) && !wouldSaveQuotes(step.server()))
                .toList();
        if (!rewritable.isEmpty()) {
            Message servers = rewritable.stream()
                    .map(step -> step.server().where().label())
                    .collect(Message.joining(Separator.AND));
            lines.add(Message.of("doctor.fix.caveat", Message.of("doctor.persist.rewrite", servers)));
            rewritable.forEach(step -> lines.add(Message.verbatim(ShellText.decision(rewriteCommand(step)))));
        }
        return lines;
    }

    private static Message describeEdit(PersistStep step) {
        Server server = step.server();
        // Several changes may be alternatives, such as more memory or eviction.
        Message changes = step.changes().size() == 1
                ? step.changes().getFirst()
                : Message.of("doctor.persist.several", Message.join(Separator.AND, step.changes()));
        if (!hasConfigFile(server)) {
            return Message.of("doctor.persist.start-command", server.where(), changes);
        }
        if (wouldSaveQuotes(server)) {
            return Message.of("doctor.persist.no-rewrite", server.where(), changes);
        }
        return step.waitsForAof()
                ? Message.of("doctor.persist.edit-after-aof", server.where(), changes)
                : Message.of("doctor.persist.edit", server.where(), changes);
    }

    private static boolean hasConfigFile(Server server) {
        return !server.info().is("config_file", "");
    }

    private static boolean wouldSaveQuotes(Server server) {
        return !server.usersAndModules().usersWithQuotes().isEmpty() && server.storesUsersInConfigFile();
    }

    private static String rewriteCommand(PersistStep step) {
        Server server = step.server();
        return (step.waitsForAof() ? waitForAofCommand(server) + " && " : "") + server.cliCommand(REWRITE);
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
