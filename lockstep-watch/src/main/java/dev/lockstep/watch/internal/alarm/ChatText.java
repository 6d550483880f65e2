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
 * Words alarms as one message for a chat. It has no fix to paste, because a chat may change the signs of a command.
 *
 * @param mostBytes the longest text that the service takes
 * @param escape keeps a name or a server's words from becoming a mention or markup
 */
record ChatText(int mostBytes, UnaryOperator<String> escape) {

    /** A robot may be set to take only messages with a keyword. This one is in all. */
    private static final String KEYWORD = "Lockstep";

    private static final long LATE_MILLIS = 60_000;
    private static final int PLACES_NAMED = 3;

    /** How many of the first alarms one message can tell. */
    int fit(List<Alarm> alarms, long now) {
        int count = alarms.size();
        while (count > 1 && !fits(text(alarms.subList(0, count), now))) {
            count = count * 3 / 4;
        }
        return count;
    }

    String of(List<Alarm> alarms, long now) {
        return cut(text(alarms, now), mostBytes);
    }

    private String text(List<Alarm> alarms, long now) {
        String whole = joined(alarms.stream().map(alarm -> line(alarm, now)).toList());
        return fits(whole) ? whole : joined(digest(alarms, now));
    }

    private boolean fits(String text) {
        return text.getBytes(UTF_8).length <= mostBytes;
    }

    private String joined(List<String> lines) {
        return KEYWORD + (lines.size() == 1 ? " " : "\n") + escape.apply(String.join("\n", lines));
    }

    private static String line(Alarm alarm, long now) {
        boolean late = now - alarm.at().toEpochMilli() >= LATE_MILLIS;
        return alarm.summary() + (late ? " (raised at " + alarm.at().truncatedTo(ChronoUnit.SECONDS) + ")" : "");
    }

    /** One line for alarms of one kind. Kinds are in the order of their last alarms, so what comes and goes ends as it is now. */
    private static List<String> digest(List<Alarm> alarms, long now) {
        Map<List<String>, List<Alarm>> kinds = new LinkedHashMap<>();
        for (Alarm alarm : alarms) {
            String word = alarm.summary().substring(0, alarm.summary().indexOf(']') + 1);
            List<String> kind = List.of(word, alarm.name(), alarm.finding().code());
            List<Alarm> same = Objects.requireNonNullElseGet(kinds.remove(kind), ArrayList::new);
            same.add(alarm);
            kinds.put(kind, same);
        }
        List<String> lines = new ArrayList<>();
        kinds.forEach((kind, same) ->
                lines.add(line(same.get(same.size() - 1), now) + others(same.subList(0, same.size() - 1))));
        return lines;
    }

    private static String others(List<Alarm> alarms) {
        if (alarms.isEmpty()) {
            return "";
        }
        List<String> places =
                alarms.stream().map(alarm -> alarm.finding().where()).distinct().toList();
        return " (and " + alarms.size() + " more like it, at "
                + places.stream().limit(PLACES_NAMED).collect(Collectors.joining(", "))
                + (places.size() > PLACES_NAMED ? " and elsewhere" : "") + "; see the page of watch)";
    }

    /** At most so many bytes of UTF-8, and no half of a character. */
    static String cut(String text, int mostBytes) {
        if (text.getBytes(UTF_8).length <= mostBytes) {
            return text;
        }
        CharBuffer rest = CharBuffer.wrap(text);
        UTF_8.newEncoder()
                .onMalformedInput(CodingErrorAction.REPLACE)
                .encode(rest, ByteBuffer.allocate(mostBytes - 3), true);
        return text.substring(0, rest.position()) + "...";
    }
}
