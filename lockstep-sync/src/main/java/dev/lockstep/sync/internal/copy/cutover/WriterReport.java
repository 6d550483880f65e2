package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.sync.internal.transfer.server.ClientLine;
import dev.lockstep.sync.internal.transfer.source.WriteDetector;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * Describes the clients that still write to a source, for an operator who must stop them before a cut-over. Immutable.
 *
 * @param commands the write commands that ran while the source changed; empty if it has no command statistics
 * @param clients the lines of {@code CLIENT LIST}; empty if the source refuses it
 */
record WriterReport(List<String> commands, List<String> clients) {

    private static final int MAX_LISTED = 10;

    /** Command statistics count the commands inside these, but CLIENT LIST shows only the wrapper. */
    private static final Set<String> WRAPPER_COMMANDS = Set.of("exec", "eval", "evalsha", "fcall");

    /**
     * A line for the user.
     *
     * @param window how long ago the first of the commands may have run
     * @param keys some keys that have changed; they stand in if no client can be named
     */
    String describe(Duration window, List<String> keys) {
        // Prefer commands that always write. A polling command, such as a pop, may have found nothing.
        List<String> definiteWrites = commands.stream()
                .filter(name -> !WriteDetector.isConsumingCommand(name))
                .toList();
        List<String> suspectCommands = definiteWrites.isEmpty() ? commands : definiteWrites;
        List<String> clientLabels = clients.stream()
                .map(ClientLine::fields)
                .filter(client -> mayWrite(client, suspectCommands, window))
                .map(WriterReport::describeClient)
                .toList();
        List<String> commandLabels =
                suspectCommands.stream().map(WriterReport::describeCommand).toList();
        return "The source has received writes in the last " + QuietPeriodTracker.formatSeconds(window) + "."
                + formatList("Clients", clientLabels)
                + formatList("Commands", commandLabels)
                + formatList("Most recently changed or expired keys", clientLabels.isEmpty() ? keys : List.of());
    }

    /** Warns of connected clients that may only be idle between two writes. Starts with a space; empty if there are none. */
    String connectedWritersWarning() {
        List<String> clientLabels = clients.stream()
                .map(ClientLine::fields)
                .filter(client -> !WriteDetector.isConsumingCommand(client.getOrDefault("cmd", "")))
                .filter(client -> mayWrite(client, /* suspectCommands= */ List.of(), /* window= */ Duration.ofDays(1)))
                .map(WriterReport::describeClient)
                .toList();
        return formatList(
                "Warning: any further writes to the source will be lost. Clients that wrote to it and are still"
                        + " connected",
                clientLabels);
    }

    /**
     * Whether a client, given by its fields in CLIENT LIST, was active within the window, and its last command may have written. A client
     * that is blocked, as in BLPOP, is not writing. An empty list of commands stands for all known writes.
     */
    private static boolean mayWrite(Map<String, String> client, List<String> suspectCommands, Duration window) {
        String idleSeconds = client.getOrDefault("idle", "");
        boolean isIdle = idleSeconds.matches("\\d{1,18}") && Long.parseLong(idleSeconds) > window.toSeconds() + 1;
        boolean blocked = client.getOrDefault("flags", "").contains("b");
        String command = client.getOrDefault("cmd", "");
        if (isIdle || blocked) {
            return false;
        }
        if (WRAPPER_COMMANDS.contains(command)) { // ignore Lockstep's own read-only transactions
            return !(command.equals("exec") && client.getOrDefault("name", "").startsWith("lockstep-"));
        }
        return suspectCommands.isEmpty() ? WriteDetector.isKnownToWrite(command) : suspectCommands.contains(command);
    }

    private static String describeClient(Map<String, String> client) {
        StringBuilder text = new StringBuilder(client.getOrDefault("addr", "a client")).append(" (");
        for (String field : List.of("name", "user")) {
            String value = client.getOrDefault(field, "");
            text.append(value.isEmpty() ? "" : field + " " + value + ", ");
        }
        return text + "last command " + describeCommand(client.getOrDefault("cmd", "")) + ")";
    }

    private static String describeCommand(String name) {
        return name.replace('|', ' ').toUpperCase(Locale.ROOT);
    }

    private static String formatList(String title, List<String> items) {
        if (items.isEmpty()) {
            return "";
        }
        int more = items.size() - MAX_LISTED;
        return " " + title + ": " + String.join(", ", items.subList(0, Math.min(items.size(), MAX_LISTED)))
                + (more > 0 ? " and " + more + " more." : ".");
    }
}
