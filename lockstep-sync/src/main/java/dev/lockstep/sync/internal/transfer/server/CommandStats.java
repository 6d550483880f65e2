package dev.lockstep.sync.internal.transfer.server;

import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;

/** Reads the text of {@code INFO commandstats}. */
public final class CommandStats {

    private static final Pattern LINE =
            Pattern.compile("(?m)^cmdstat_([^:\\r\\n]+):calls=(\\d{1,18})(?:,usec=(\\d{1,18}))?");

    private CommandStats() {}

    /** How often the server has run each command, by names such as {@code xack} or {@code xgroup|create}. */
    public static Map<String, Long> calls(String info) {
        return parse(info, 2);
    }

    /** For how many microseconds the server has run each command, by the same names. */
    public static Map<String, Long> micros(String info) {
        return parse(info, 3);
    }

    private static Map<String, Long> parse(String info, int group) {
        Map<String, Long> valueByCommand = new HashMap<>();
        LINE.matcher(info)
                .results()
                .filter(line -> line.group(group) != null)
                .forEach(line ->
                        valueByCommand.put(line.group(1).toLowerCase(Locale.ROOT), Long.valueOf(line.group(group))));
        return valueByCommand;
    }
}
