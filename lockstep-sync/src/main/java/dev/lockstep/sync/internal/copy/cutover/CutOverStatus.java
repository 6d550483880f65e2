package dev.lockstep.sync.internal.copy.cutover;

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
 * The progress and outcome of a cut-over. The process that executes a {@link CutOverRequest} stores this in the target for the requester:
 * the operator's command or, for a follower, the leader. It is always written in full, so a failover of the target loses nothing for long.
 *
 * @param totalLines how many progress messages there have been
 * @param recentLines the most recent messages
 * @param stopPromptLine the value of {@code totalLines} when the operator was asked to stop the writers, or {@link #NO_PROMPT}
 * @param result the outcome with the comparison of source and target; null until the cut-over is done, or has found a difference
 * @param failure why the cut-over ended without a result; otherwise null
 * @param ack a follower's acknowledgement of the leader's latest instruction; null while the follower is not ready, and in a status for the
 *     operator
 */
record CutOverStatus(
        String requestId,
        long totalLines,
        List<String> recentLines,
        long stopPromptLine,
        @Nullable OrderedCutOver result,
        @Nullable String failure,
        MemberInstruction.@Nullable Ack ack) {

    private static final long NO_PROMPT = -1;
    private static final int MAX_RECENT_LINES = 50;
    private static final String ACK_PROPERTY = "answer";

    static CutOverStatus accepted(String requestId) {
        return new CutOverStatus(requestId, 0, List.of(), NO_PROMPT, null, null, null);
    }

    CutOverStatus withLine(String line) {
        List<String> kept = new ArrayList<>(
                recentLines.subList(recentLines.size() == MAX_RECENT_LINES ? 1 : 0, recentLines.size()));
        kept.add(line);
        return new CutOverStatus(requestId, totalLines + 1, List.copyOf(kept), stopPromptLine, result, failure, ack);
    }

    CutOverStatus withStopPrompt() {
        return new CutOverStatus(requestId, totalLines, recentLines, totalLines, result, failure, ack);
    }

    CutOverStatus withResult(OrderedCutOver outcome) {
        return new CutOverStatus(requestId, totalLines, recentLines, stopPromptLine, outcome, null, ack);
    }

    CutOverStatus withFailure(String reason) {
        return new CutOverStatus(requestId, totalLines, recentLines, stopPromptLine, null, reason, ack);
    }

    CutOverStatus withAck(MemberInstruction.@Nullable Ack next) {
        return new CutOverStatus(requestId, totalLines, recentLines, stopPromptLine, result, failure, next);
    }

    boolean hasStopPrompt() {
        return stopPromptLine > NO_PROMPT;
    }

    boolean isFinal() {
        return result != null || failure != null;
    }

    /** The retained lines numbered from {@code first} (inclusive) to {@code end} (exclusive). */
    List<String> linesBetween(long first, long end) {
        long dropped = totalLines - recentLines.size();
        int to = Math.clamp(end - dropped, 0, recentLines.size());
        return recentLines.subList(Math.clamp(first - dropped, 0, to), to);
    }

    /** The property names are a stored format. A list becomes numbered properties, such as line.0 and line.1, or difference.0.finding.1. */
    Properties toProperties() {
        Properties fields = new Properties();
        put(fields, "id", requestId);
        put(fields, "count", totalLines);
        putTexts(fields, "line", recentLines);
        put(fields, "stop-asked-at", stopPromptLine);
        if (failure != null) {
            put(fields, "failure", failure);
        }
        if (result != null) {
            put(fields, "source", result.source());
            put(fields, "done", result.cutOver().done());
            put(fields, "paused", result.cutOver().paused());
            put(fields, "held", result.cutOver().held());
            put(fields, "closed", result.cutOver().sourceClosed());
            putTexts(fields, "open-after-restart", result.cutOver().openAfterRestart());
            putVerification(fields, result.verification());
        } else if (ack != null) {
            put(fields, ACK_PROPERTY, ack.sequence());
            Optional.ofNullable(ack.verification()).ifPresent(verification -> putVerification(fields, verification));
        }
        return fields;
    }

    /** @throws RuntimeException if the fields are not those of {@link #toProperties} */
    static CutOverStatus fromProperties(Properties fields) {
        return new CutOverStatus(
                getText(fields, "id"),
                getLong(fields, "count"),
                getTexts(fields, "line"),
                getLong(fields, "stop-asked-at"),
                getResult(fields),
                fields.getProperty("failure"),
                getAck(fields));
    }

    private static @Nullable OrderedCutOver getResult(Properties fields) {
        if (!fields.containsKey("done")) {
            return null;
        }
        CutOver cutOver = new CutOver(
                Boolean.parseBoolean(getText(fields, "done")),
                Duration.parse(getText(fields, "paused")),
                Duration.parse(getText(fields, "held")),
                Boolean.parseBoolean(getText(fields, "closed")),
                getTexts(fields, "open-after-restart"));
        return new OrderedCutOver(getText(fields, "source"), cutOver, getVerification(fields));
    }

    private static MemberInstruction.@Nullable Ack getAck(Properties fields) {
        if (!fields.containsKey(ACK_PROPERTY)) {
            return null;
        }
        return new MemberInstruction.Ack(
                getLong(fields, ACK_PROPERTY), fields.containsKey("keys") ? getVerification(fields) : null);
    }

    /** Stores a comparison's result. "Unsettled" keys could not be judged, and "doubts" are reasons why keys may have been overlooked. */
    private static void putVerification(Properties fields, VerifyResult verification) {
        put(fields, "keys", verification.keys());
        put(fields, "differing", verification.differing());
        put(fields, "unsettled", verification.unsettled());
        putDifferences(fields, "difference", verification.differences());
        putDifferences(fields, "unsettled-key", verification.unsettledKeys());
        putTexts(fields, "function", verification.functions());
        putTexts(fields, "doubt", verification.doubts());
        put(fields, "elapsed", verification.elapsed());
    }

    private static VerifyResult getVerification(Properties fields) {
        return new VerifyResult(
                getLong(fields, "keys"),
                getLong(fields, "differing"),
                getLong(fields, "unsettled"),
                getDifferences(fields, "difference"),
                getDifferences(fields, "unsettled-key"),
                getTexts(fields, "function"),
                getTexts(fields, "doubt"),
                Duration.parse(getText(fields, "elapsed")));
    }

    private static void putDifferences(Properties fields, String name, List<Difference> differences) {
        putList(name, differences, (itemKey, difference) -> {
            put(fields, itemKey, difference.key());
            put(fields, itemKey + ".database", difference.database());
            putList(itemKey + ".finding", difference.findings(), (findingKey, finding) -> {
                put(fields, findingKey, finding.text());
                put(fields, findingKey + ".kind", finding.kind());
            });
        });
    }

    private static List<Difference> getDifferences(Properties fields, String name) {
        return getList(
                fields,
                name,
                itemKey -> new Difference(
                        Integer.parseInt(getText(fields, itemKey + ".database")),
                        getText(fields, itemKey),
                        getList(
                                fields,
                                itemKey + ".finding",
                                findingKey -> new Difference.Finding(
                                        Difference.Kind.valueOf(getText(fields, findingKey + ".kind")),
                                        getText(fields, findingKey)))));
    }

    private static void putTexts(Properties fields, String name, List<String> texts) {
        putList(name, texts, (itemKey, text) -> put(fields, itemKey, text));
    }

    private static List<String> getTexts(Properties fields, String name) {
        return getList(fields, name, itemKey -> getText(fields, itemKey));
    }

    private static <T> void putList(String name, List<T> items, BiConsumer<String, T> write) {
        for (int i = 0; i < items.size(); i++) {
            write.accept(name + "." + i, items.get(i));
        }
    }

    private static <T> List<T> getList(Properties fields, String name, Function<String, T> read) {
        List<T> items = new ArrayList<>();
        while (fields.containsKey(name + "." + items.size())) {
            items.add(read.apply(name + "." + items.size()));
        }
        return items;
    }

    private static void put(Properties fields, String name, Object value) {
        fields.setProperty(name, value.toString());
    }

    private static String getText(Properties fields, String name) {
        return fields.getProperty(name, "");
    }

    private static long getLong(Properties fields, String name) {
        return Long.parseLong(getText(fields, name));
    }
}
