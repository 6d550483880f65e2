package dev.lockstep.watch.internal.alarm;

import static dev.lockstep.watch.internal.alarm.Findings.error;
import static dev.lockstep.watch.internal.alarm.Findings.warning;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Message;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.AlarmView.Delivery;
import dev.lockstep.watch.internal.model.Issue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** What a receiver gets, and when, while it is away or refuses. Nothing is called, and the time is made up. */
class OutboxTest {

    private static final Issue A = error("a", "x:1");
    private static final Issue B = warning("b", "x:1");
    private static final Function<String, @Nullable DeliveryException> TAKES = text -> null;

    private final List<String> taken = new ArrayList<>();
    private final List<Delivery> log = new ArrayList<>();
    private Outbox outbox = of("json", Outbox.Saved.EMPTY);
    private long now = 1_000_000;
    private int calls;

    private Outbox of(String form, Outbox.Saved saved) {
        return new Outbox(form, WebhookReceiver.parse(form + "=http://127.0.0.1:1/", Map.of()), saved, log::add);
    }

    private void restart() {
        outbox = of(
                outbox.name, Json.MAPPER.readValue(Json.MAPPER.writeValueAsBytes(outbox.saved()), Outbox.Saved.class));
    }

    private void holds(Issue... issues) {
        outbox.updateFindings("shop", List.of(issues), List.of(), now);
    }

    private void run(long seconds, Function<String, @Nullable DeliveryException> receiver) {
        for (long end = now + seconds * 1_000; now < end; now += 1_000) {
            for (Outbox.Batch message = outbox.next(now); message != null; message = outbox.next(now)) {
                String text = message.alarms().stream()
                        .map(alarm -> alarm.status() + " " + alarm.finding().code())
                        .collect(Collectors.joining(", "));
                DeliveryException failure = receiver.apply(text);
                calls++;
                if (failure == null) {
                    taken.add(text);
                    outbox.onDelivered(message, now);
                } else {
                    outbox.onFailed(message, failure, now);
                }
            }
        }
    }

    @Test
    void theSummaryOfAKnownBugNamesTheBugAndTheFix() {
        assertThat(Findings.firing("shop", warning("known-bug", "x:1")))
                .extracting(Alarm::summary)
                .containsExactly("[warn] shop: known-bug at x:1: it was seen. It matters. Mend it");
    }

    @Test
    void aReceiverThatWasAwayGetsAllInOrderAlsoAfterARestart() {
        holds(A);
        holds(A, B);
        holds(B);
        run(3_600, text -> DeliveryException.unavailable(Message.verbatim("away"), 0));
        assertThat(outbox.failures()).isOne();
        assertThat(outbox.waiting()).hasSize(3).allMatch(each -> "away".equals(each.problem()));
        restart();
        holds(B);
        run(1, TAKES);
        assertThat(taken).containsExactly("firing a", "firing b", "resolved a");
    }

    @Test
    void aReceiverThatRefusedEverythingGetsAllInOrder() {
        holds(A, B);
        run(600, text -> DeliveryException.refused(Message.verbatim("wrong token")));
        run(31, TAKES);
        assertThat(taken).containsExactly("firing a", "firing b");
    }

    @Test
    void refusedAlarmsBlockNoOtherAndAreNeverResolved() {
        holds(A, error("a", "x:2"), B);
        Function<String, @Nullable DeliveryException> picky =
                text -> text.equals("firing a") ? DeliveryException.refused(Message.verbatim("no")) : null;
        run(60, picky);
        assertThat(taken).containsExactly("firing b");
        holds();
        run(600, picky);
        assertThat(taken).containsExactly("firing b", "resolved b");
        assertThat(outbox.view().waiting()).isZero();
        assertThat(log).filteredOn(each -> each.outcome().equals("failed")).hasSize(2);
    }

    @Test
    void aRefusedAlarmIsTriedWhileItsFindingHolds() {
        holds(A, B);
        run(
                2 * Outbox.MAX_AGE_MILLIS / 1_000,
                text -> text.equals("firing a") ? DeliveryException.refused(Message.verbatim("no")) : null);
        run(301, TAKES);
        assertThat(taken).containsExactly("firing b", "firing a");
    }

    @Test
    void whatWaitsIsBoundedButAFindingThatHoldsStays() {
        for (int i = 0; i < Outbox.MAX_QUEUED; i++) {
            holds(A, B);
            holds(A);
        }
        assertThat(outbox.view().waiting()).isLessThanOrEqualTo(Outbox.MAX_QUEUED);
        now += Outbox.MAX_AGE_MILLIS;
        run(1, TAKES);
        assertThat(taken).containsExactly("firing a");
    }

    @Test
    void aChatGetsFewerThanTwentyMessagesAMinuteAndMissesNothing() {
        outbox = of("wecom", Outbox.Saved.EMPTY);
        List<Issue> issues = new ArrayList<>();
        for (int second = 0; second < 56; second++) {
            issues.add(error("a", "x:" + second));
            holds(issues.toArray(Issue[]::new));
            run(1, TAKES);
        }
        run(4, TAKES);
        assertThat(calls).isLessThan(20);
        assertThat(log).hasSize(56);
    }

    @Test
    void alertmanagerHearsAgainOfWhatHoldsAlsoAfterARestart() {
        outbox = of("alertmanager", Outbox.Saved.EMPTY);
        holds(A);
        run(61, TAKES);
        assertThat(taken).hasSizeGreaterThanOrEqualTo(3).containsOnly("firing a");
        taken.clear();
        restart();
        run(1, TAKES);
        holds(warning("a", "x:1"));
        run(1, TAKES);
        holds();
        run(120, TAKES);
        assertThat(taken).containsExactly("firing a", "resolved a, firing a", "resolved a");
    }

    @Test
    void alertmanagerLearnsOfAnErrorThatEndedWhileItWasAway() {
        outbox = of("alertmanager", Outbox.Saved.EMPTY);
        holds(A);
        holds();
        run(1, TAKES);
        assertThat(taken).last().isEqualTo("resolved a, event a");
    }

    @Test
    void anEndSaysWhyUnlessTheFindingIsGone() {
        holds(A, error("data-lost", "main"));
        outbox.updateFindings("shop", List.of(B), List.of(A), now);
        outbox.retainNames(List.of("another"), now);
        run(1, TAKES);
        assertThat(log)
                .filteredOn(each -> each.status().equals("resolved"))
                .extracting(each -> each.summary().replaceFirst("].*", "]"))
                .containsExactly("[accepted]", "[expired]", "[not watched any more]");
    }
}
