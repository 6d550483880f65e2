package dev.lockstep.watch.internal.alarm;

import static dev.lockstep.watch.internal.alarm.Findings.error;
import static dev.lockstep.watch.internal.alarm.Findings.warning;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Event;
import dev.lockstep.watch.internal.model.Issue;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What the services hear of a failover, and at which second. The state is saved and read again at each turn. */
class FailoverAlarmGrouperTest {

    private static final Issue NO_PRIMARY = error("no-primary", "old:1");
    private static final Issue BEHIND = warning("replica-behind", "new:1");
    private static final Issue FORMER = warning("replica-down", "old:1");

    private final List<String> heard = new ArrayList<>();
    private FailoverAlarmGrouper folding = new FailoverAlarmGrouper(FailoverAlarmGrouper.Saved.EMPTY);
    private List<Issue> known = List.of();
    private long now;

    private void until(int second, Issue... issues) {
        for (; now < second * 1_000L; now += 1_000) {
            FailoverAlarmGrouper.Result turn = folding.update(List.of(issues), List.of(), now);
            turn.events().forEach(this::hear);
            tell(Stream.concat(turn.active().stream(), turn.endedUnexplained().stream())
                    .toList());
            tell(turn.active());
            folding = new FailoverAlarmGrouper(Json.MAPPER.readValue(
                    Json.MAPPER.writeValueAsBytes(folding.saved()), FailoverAlarmGrouper.Saved.class));
        }
    }

    private void tell(List<Issue> issues) {
        Alarm.forChanges("shop", known, issues, List.of(), Severity.NOTE, now).forEach(this::hear);
        known = issues;
    }

    private void hear(Alarm alarm) {
        heard.add(now / 1_000 + " " + alarm.status() + " " + alarm.finding().code());
    }

    private void happens(Event event) {
        folding.add(event, requireNonNull(EventAlarm.of("shop", event, Message.verbatim("main"), now)), now);
    }

    @Test
    void aQuickFailoverIsOneMessageAlsoIfItsEventComesLate() {
        until(3, NO_PRIMARY, BEHIND);
        until(4, NO_PRIMARY, BEHIND, warning("sentinel-doubts", "s:1"), error("writes-refused", "new:1"));
        until(6, FORMER, warning("replica-down", "third:1"));
        until(14, FORMER);
        happens(Findings.failover(4_000));
        until(100, FORMER);
        until(110, warning("replica-behind", "old:1"));
        until(1_000);
        assertThat(heard).containsExactly("14 event failover");
    }

    @Test
    void itsMessageNamesBothPrimariesAndTheCost() {
        assertThat(requireNonNull(EventAlarm.of("shop", Findings.failover(0), Message.verbatim("slots 0-9"), 0))
                        .summary())
                .isEqualTo(
                        "[error] shop: failover at slots 0-9: new:1 was promoted to primary after old:1 stopped responding."
                                + " The outage lasted 4.2 s. At least 77 bytes of writes were lost;"
                                + " writes made before 1970-01-01T00:00:00Z were preserved");
    }

    @Test
    void aSlowFailoverIsToldAsAnOutageFirstAndAFormerPrimaryThatStaysDeadLast() {
        until(31, NO_PRIMARY, BEHIND);
        happens(Findings.failover(now));
        until(32, NO_PRIMARY, BEHIND);
        until(1_000, FORMER);
        assertThat(heard)
                .containsExactly(
                        "10 firing no-primary",
                        "32 event failover",
                        "32 resolved no-primary",
                        "331 firing replica-down");
    }

    @Test
    void aFailoverHidesNeitherLostDataNorAnotherReplicaNorTheNextOutage() {
        happens(Findings.failover(0));
        until(20, error("data-lost", "main"), warning("replica-down", "third:1"));
        until(40, error("no-primary", "new:1"));
        assertThat(heard).contains("0 firing data-lost", "12 firing replica-down", "30 firing no-primary");
    }

    @Test
    void anOutageThatEndsWithoutAFailoverIsTold() {
        until(6, NO_PRIMARY);
        happens(Event.of(now, Event.OUTAGE, "main", "old:1").withOutageMillis(6_000));
        until(100);
        until(106, NO_PRIMARY);
        until(200);
        assertThat(heard).containsExactly("6 event outage", "118 firing no-primary", "118 resolved no-primary");
    }

    @Test
    void aClusterIsDownOnceHoweverManyNodesSaySo() {
        until(15, error("cluster-down", "a:1"), error("cluster-down", "b:1"));
        until(30, error("cluster-down", "b:1"), error("cluster-down", "c:1"));
        assertThat(heard).containsExactly("10 firing cluster-down");
    }

    @Test
    void refusedWritesDoNotWaitWithoutAnOutage() {
        until(1, error("writes-refused", "old:1"));
        assertThat(heard).containsExactly("0 firing writes-refused");
    }
}
