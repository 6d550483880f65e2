package dev.lockstep.watch.internal.alarm;

import static dev.lockstep.watch.Watching.codes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.Watching;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.monitor.CopyRules;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AlarmDispatcherTest {

    private final CopyRules rules = new CopyRules("<i>standby</i>", Duration.ofSeconds(10));

    private static CopyState behind(long millis) {
        return new CopyState(1, "from", "to", "live", null, 1L, null, 1L, millis, null, null, null, null);
    }

    private List<Issue> lastingLag() {
        assertThat(rules.evaluate(behind(11_000), List.of(), 0)).isEmpty();
        return rules.evaluate(behind(12_000), List.of(), CopyRules.DEBOUNCE_MILLIS);
    }

    @Test
    void aFindingRaisesOneAlarmHoweverItsFiguresChange() {
        List<Issue> first = lastingLag();
        List<Issue> later = rules.evaluate(behind(99_000), first, 60_000);
        assertThat(Alarm.forChanges("x", List.of(), first, List.of(), Severity.WARN, 0))
                .extracting(Alarm::status)
                .containsExactly("firing");
        assertThat(Alarm.forChanges("x", List.of(), first, List.of(), Severity.ERROR, 0))
                .isEmpty();
        assertThat(Alarm.forChanges("x", first, later, List.of(), Severity.WARN, 0))
                .isEmpty();
        assertThat(later.get(0).since()).isEqualTo(first.get(0).since());
        List<Issue> mended = rules.evaluate(behind(0), later, 61_000);
        assertThat(Alarm.forChanges("x", later, mended, List.of(), Severity.WARN, 0))
                .extracting(Alarm::status)
                .containsExactly("resolved");
    }

    @Test
    void aWarningThatBecomesAnErrorIsNotResolved() {
        Issue warning = lastingLag().get(0);
        Issue error = new Issue(
                warning.code(),
                "error",
                warning.where(),
                null,
                null,
                "",
                "",
                "",
                warning.since(),
                false,
                null,
                null,
                null,
                null);
        assertThat(Alarm.forChanges("x", List.of(warning), List.of(error), List.of(), Severity.WARN, 0))
                .extracting(Alarm::status)
                .containsExactly("firing");
        assertThat(Alarm.forChanges("x", List.of(error), List.of(warning), List.of(), Severity.ERROR, 0))
                .extracting(Alarm::status)
                .containsExactly("resolved");
    }

    @Test
    void aBlockedFailoverFiresOnceMoreHoweverTheForecastWavers() {
        Message wait = Message.of("doctor.failover.wait", Message.of("doctor.failover.sentinel.in-progress"));
        Message unclear = Message.of("doctor.failover.sentinel.undetected");
        Message blocked = Message.of("doctor.failover.overdue", 15);
        Message both = Message.join(Message.Separator.LINE, wait, blocked);
        List<Issue> before = List.of();
        List<Integer> alarmCounts = new ArrayList<>();
        for (Message fix : List.of(wait, unclear, blocked, unclear, wait, blocked, both, both)) {
            Finding.Text text = new Finding.Text(Message.verbatim("a:1"), Message.verbatim("down"), Message.EMPTY, fix);
            List<Issue> after =
                    List.of(Issue.of(Finding.of("no-primary", Severity.ERROR, "main", "a:1", text), Instant.EPOCH));
            alarmCounts.add(Alarm.forChanges("x", before, after, List.of(), Severity.WARN, 0)
                    .size());
            before = Alarm.nextBaseline(before, after);
        }
        assertThat(alarmCounts).containsExactly(1, 0, 1, 0, 0, 0, 0, 0);
    }

    @Test
    void aCopyThatFallsSilentIsNotMended() {
        List<Issue> silent = rules.evaluateUnreachable("url", Message.verbatim("why"), lastingLag(), 6_000);
        assertThat(codes(silent)).containsExactly("copy-behind");
        assertThat(codes(rules.evaluateUnreachable("url", Message.verbatim("why"), silent, 11_000)))
                .containsExactly("copy-unreachable", "copy-behind");
    }

    @Test
    void aCommandThatHangsAndReadsNothingOfALongAlarmCanBeEnded(@TempDir Path folder) {
        Issue issue = new Issue(
                "code",
                "warn",
                "where",
                null,
                null,
                "x".repeat(200_000),
                "",
                "",
                Instant.EPOCH,
                false,
                null,
                null,
                null,
                null);
        Alarm alarm = Alarm.forChanges("x", List.of(), List.of(issue), List.of(), Severity.WARN, 0)
                .get(0);
        Path begun = folder.resolve("begun");
        var command = new AlarmReceiver.Command("(head -c 1; touch '" + begun + "'; exec sleep 60); true");
        Thread thread = new Thread(() -> assertThatThrownBy(() -> command.deliver(List.of(alarm), 0)));
        thread.start();
        await().atMost(Watching.PATIENCE).until(() -> Files.exists(begun));
        thread.interrupt();
        await().atMost(Duration.ofSeconds(20)).until(() -> !thread.isAlive());
    }
}
