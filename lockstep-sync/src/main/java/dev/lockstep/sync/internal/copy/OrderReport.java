package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * How far a copy has come with an {@link Order}. The copy always writes the whole report, so a failover of the target loses nothing
 * of it for long. Immutable.
 *
 * @param count how many lines for the user there have been
 * @param lines the last of them
 * @param stopAskedAt the count of lines when the user was asked to stop the writers; -1 if the user was not asked
 * @param result null until the cut-over is done, or has found that the sides are not equal
 * @param failure why the cut-over has ended without a result; null if it has not
 * @param answer to member 0; null while this member is not ready, and in a report to the operator
 */
record OrderReport(
        String id,
        long count,
        List<String> lines,
        long stopAskedAt,
        @Nullable OrderedCutOver result,
        @Nullable String failure,
        Call.@Nullable Answer answer) {

    private static final int KEPT_LINES = 50;

    static OrderReport taken(String id) {
        return new OrderReport(id, 0, List.of(), -1, null, null, null);
    }

    OrderReport withLine(String line) {
        List<String> kept = new ArrayList<>(lines.subList(lines.size() == KEPT_LINES ? 1 : 0, lines.size()));
        kept.add(line);
        return new OrderReport(id, count + 1, List.copyOf(kept), stopAskedAt, result, failure, answer);
    }

    OrderReport withStopAsked() {
        return new OrderReport(id, count, lines, count, result, failure, answer);
    }

    OrderReport withResult(OrderedCutOver end) {
        return new OrderReport(id, count, lines, stopAskedAt, end, null, answer);
    }

    OrderReport withFailure(String why) {
        return new OrderReport(id, count, lines, stopAskedAt, null, why, answer);
    }

    OrderReport withAnswer(Call.@Nullable Answer next) {
        return new OrderReport(id, count, lines, stopAskedAt, result, failure, next);
    }

    boolean isFinal() {
        return result != null || failure != null;
    }

    /** The kept lines with numbers from {@code first} up to, but without, {@code end}. */
    List<String> linesBetween(long first, long end) {
        long dropped = count - lines.size();
        int to = (int) Math.max(0, Math.min(end, count) - dropped);
        return lines.subList((int) Math.min(to, Math.max(0, first - dropped)), to);
    }

    Properties toFields() {
        Properties fields = new Properties();
        put(fields, "id", id);
        put(fields, "count", count);
        putTexts(fields, "line", lines);
        put(fields, "stop-asked-at", stopAskedAt);
        if (failure != null) {
            put(fields, "failure", failure);
        }
        if (result != null) {
            put(fields, "source", result.source());
            put(fields, "done", result.cutOver().done());
            put(fields, "paused", result.cutOver().paused());
            put(fields, "held", result.cutOver().held());
            put(fields, result.verification());
        } else if (answer != null) {
            put(fields, "answer", answer.number());
            Optional.ofNullable(answer.found()).ifPresent(found -> put(fields, found));
        }
        return fields;
    }

    /** @throws RuntimeException if the fields are not those of {@link #toFields} */
    static OrderReport of(Properties fields) {
        OrderedCutOver result = fields.containsKey("done")
                ? new OrderedCutOver(
                        text(fields, "source"),
                        new CutOver(
                                Boolean.parseBoolean(text(fields, "done")),
                                Duration.parse(text(fields, "paused")),
                                Duration.parse(text(fields, "held"))),
                        verification(fields))
                : null;
        return new OrderReport(
                text(fields, "id"),
                number(fields, "count"),
                texts(fields, "line"),
                number(fields, "stop-asked-at"),
                result,
                fields.getProperty("failure"),
                fields.containsKey("answer")
                        ? new Call.Answer(
                                number(fields, "answer"), fields.containsKey("keys") ? verification(fields) : null)
                        : null);
    }

    private static void put(Properties fields, VerifyResult found) {
        put(fields, "keys", found.keys());
        put(fields, "differing", found.differing());
        put(fields, "unsettled", found.unsettled());
        putDifferences(fields, "difference", found.differences());
        putDifferences(fields, "unsettled-key", found.unsettledKeys());
        putTexts(fields, "function", found.functions());
        putTexts(fields, "doubt", found.doubts());
        put(fields, "elapsed", found.elapsed());
    }

    private static VerifyResult verification(Properties fields) {
        return new VerifyResult(
                number(fields, "keys"),
                number(fields, "differing"),
                number(fields, "unsettled"),
                differences(fields, "difference"),
                differences(fields, "unsettled-key"),
                texts(fields, "function"),
                texts(fields, "doubt"),
                Duration.parse(text(fields, "elapsed")));
    }

    private static void putDifferences(Properties fields, String name, List<Difference> differences) {
        putEach(name, differences, (at, difference) -> {
            put(fields, at, difference.key());
            put(fields, at + ".database", difference.database());
            putEach(at + ".finding", difference.findings(), (of, finding) -> {
                put(fields, of, finding.text());
                put(fields, of + ".kind", finding.kind());
            });
        });
    }

    private static List<Difference> differences(Properties fields, String name) {
        return each(
                fields,
                name,
                at -> new Difference(
                        Integer.parseInt(text(fields, at + ".database")),
                        text(fields, at),
                        each(
                                fields,
                                at + ".finding",
                                of -> new Difference.Finding(
                                        Difference.Kind.valueOf(text(fields, of + ".kind")), text(fields, of)))));
    }

    private static void putTexts(Properties fields, String name, List<String> texts) {
        putEach(name, texts, (at, text) -> put(fields, at, text));
    }

    private static List<String> texts(Properties fields, String name) {
        return each(fields, name, at -> text(fields, at));
    }

    private static <T> void putEach(String name, List<T> items, BiConsumer<String, T> write) {
        for (int i = 0; i < items.size(); i++) {
            write.accept(name + "." + i, items.get(i));
        }
    }

    private static <T> List<T> each(Properties fields, String name, Function<String, T> read) {
        List<T> items = new ArrayList<>();
        while (fields.containsKey(name + "." + items.size())) {
            items.add(read.apply(name + "." + items.size()));
        }
        return items;
    }

    private static void put(Properties fields, String name, Object value) {
        fields.setProperty(name, value.toString());
    }

    private static String text(Properties fields, String name) {
        return fields.getProperty(name, "");
    }

    private static long number(Properties fields, String name) {
        return Long.parseLong(text(fields, name));
    }
}
