package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.internal.server.ClientLine;
import dev.lockstep.sync.internal.source.WriteCounts;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * Names the clients that write to a source. Immutable.
 *
 * @param commands the writing commands that ran while the source changed; none if it does not count them
 * @param clients the lines of {@code CLIENT LIST}; none if the source refuses it
 */
record Writers(List<String> commands, List<String> clients) {

    private static final int MOST_NAMED = 10;

    /** The counters show the commands within these, but a client shows only these. */
    private static final Set<String> WRAPPERS = Set.of("exec", "eval", "evalsha", "fcall");

    /**
     * A line for the user.
     *
     * @param within how long ago the first of the commands may have run
     * @param keys some keys that have changed; they stand in if no client can be named
     */
    String describe(Duration within, List<String> keys) {
        // Beside a command that certainly writes, a poll is more likely to have found nothing.
        List<String> certain =
                commands.stream().filter(name -> !WriteCounts.isPoll(name)).toList();
        List<String> suspects = certain.isEmpty() ? commands : certain;
        List<String> named = clients.stream()
                .map(ClientLine::fields)
                .filter(client -> mayWrite(client, suspects, within))
                .map(Writers::name)
                .toList();
        return "The source has taken writes in the last " + Quiet.seconds(within) + "."
                + list("Clients", named)
                + list(
                        "Commands",
                        suspects.stream()
                                .map(name -> name.replace('|', ' ').toUpperCase(Locale.ROOT))
                                .toList())
                + list("Keys that changed or expired last", named.isEmpty() ? keys : List.of());
    }

    /** A warning of the clients that may only rest between two writes, after a blank; empty if there are none. */
    String stillConnected() {
        List<String> named = clients.stream()
                .map(ClientLine::fields)
                .filter(client -> !WriteCounts.isPoll(client.getOrDefault("cmd", "")))
                .filter(client -> mayWrite(client, List.of(), Duration.ofDays(1)))
                .map(Writers::name)
                .toList();
        return list(
                "Warning: what these clients write later is lost. They have written, and are still connected", named);
    }

    private static boolean mayWrite(Map<String, String> client, List<String> suspects, Duration within) {
        String idle = client.getOrDefault("idle", "");
        boolean rests = idle.matches("\\d{1,18}") && Long.parseLong(idle) > within.toSeconds() + 1;
        boolean blocked = client.getOrDefault("flags", "").contains("b");
        String command = client.getOrDefault("cmd", "");
        if (rests || blocked) {
            return false;
        }
        if (WRAPPERS.contains(command)) { // a copy reads in transactions
            return !(command.equals("exec") && client.getOrDefault("name", "").startsWith("lockstep-"));
        }
        return suspects.isEmpty() ? WriteCounts.isKnownToWrite(command) : suspects.contains(command);
    }

    private static String name(Map<String, String> client) {
        StringBuilder text = new StringBuilder(client.getOrDefault("addr", "a client")).append(" (");
        for (String field : List.of("name", "user")) {
            String value = client.getOrDefault(field, "");
            text.append(value.isEmpty() ? "" : field + " " + value + ", ");
        }
        String command = client.getOrDefault("cmd", "").replace('|', ' ').toUpperCase(Locale.ROOT);
        return text + "last command " + command + ")";
    }

    private static String list(String title, List<String> items) {
        if (items.isEmpty()) {
            return "";
        }
        int more = items.size() - MOST_NAMED;
        return " " + title + ": " + String.join(", ", items.subList(0, Math.min(items.size(), MOST_NAMED)))
                + (more > 0 ? " and " + more + " more." : ".");
    }
}
