package dev.lockstep.watch.internal.alarm;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * Formats alarms as one chat message. It omits the suggested fix commands, because a chat service may alter their characters.
 *
 * @param maxBytes the service's size limit
 * @param escape keeps names and server messages from becoming mentions or markup
 */
record ChatFormatter(int maxBytes, UnaryOperator<String> escape) {

    /** Starts every message, because a chat bot may be configured to accept only messages with a keyword. */
    private static final String KEYWORD = "Lockstep";

    private static final long LATE_MILLIS = 60_000;
    private static final int MAX_LOCATIONS = 3;

    /** How many of the first alarms fit into one message. */
    int batchSize(List<Alarm> alarms, long nowMillis) {
        int count = alarms.size();
        while (count > 1 && !fits(text(alarms.subList(0, count), nowMillis))) {
            count = count * 3 / 4;
        }
        return count;
    }

    String format(List<Alarm> alarms, long nowMillis) {
        return truncate(text(alarms, nowMillis), maxBytes);
    }

    private String text(List<Alarm> alarms, long nowMillis) {
        String whole =
                joined(alarms.stream().map(alarm -> line(alarm, nowMillis)).toList());
        return fits(whole) ? whole : joined(digest(alarms, nowMillis));
    }

    private boolean fits(String text) {
        return text.getBytes(UTF_8).length <= maxBytes;
    }

    private String joined(List<String> lines) {
        return KEYWORD + (lines.size() == 1 ? " " : "\n") + escape.apply(String.join("\n", lines));
    }

    private static String line(Alarm alarm, long nowMillis) {
        boolean late = nowMillis - alarm.at().toEpochMilli() >= LATE_MILLIS;
        return alarm.summary() + (late ? " (raised at " + alarm.at().truncatedTo(ChronoUnit.SECONDS) + ")" : "");
    }

    /**
     * One line per group of alarms with the same label, name and code. Groups are ordered by their latest alarm, so a flapping finding ends
     * with its current state.
     */
    private static List<String> digest(List<Alarm> alarms, long nowMillis) {
        Map<List<String>, List<Alarm>> groups = new LinkedHashMap<>();
        for (Alarm alarm : alarms) {
            List<String> kind =
                    List.of(alarm.label(), alarm.name(), alarm.finding().code());
            List<Alarm> group = Objects.requireNonNullElseGet(groups.remove(kind), ArrayList::new);
            group.add(alarm);
            groups.put(kind, group);
        }
        List<String> lines = new ArrayList<>();
        groups.forEach((_, group) ->
                lines.add(line(group.getLast(), nowMillis) + summarizeOthers(group.subList(0, group.size() - 1))));
        return lines;
    }

    private static String summarizeOthers(List<Alarm> alarms) {
        if (alarms.isEmpty()) {
            return "";
        }
        List<String> locations =
                alarms.stream().map(alarm -> alarm.finding().where()).distinct().toList();
        return " (and " + alarms.size() + " more like this, at "
                + locations.stream().limit(MAX_LOCATIONS).collect(Collectors.joining(", "))
                + (locations.size() > MAX_LOCATIONS ? " and elsewhere" : "") + "; see the lockstep watch web page)";
    }

    /** At most so many bytes of UTF-8, and no half of a character. */
    static String truncate(String text, int maxBytes) {
        if (text.getBytes(UTF_8).length <= maxBytes) {
            return text;
        }
        CharBuffer rest = CharBuffer.wrap(text);
        UTF_8.newEncoder()
                .onMalformedInput(CodingErrorAction.REPLACE)
                .encode(rest, ByteBuffer.allocate(maxBytes - 3), true);
        return text.substring(0, rest.position()) + "...";
    }
}
