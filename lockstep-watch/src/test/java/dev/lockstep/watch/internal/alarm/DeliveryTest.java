package dev.lockstep.watch.internal.alarm;

import static dev.lockstep.watch.internal.alarm.Findings.error;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.watch.Watching;
import dev.lockstep.watch.internal.model.AlarmView;
import dev.lockstep.watch.internal.model.Issue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Alarms on their way, with threads, a file and receivers on loopback. */
class DeliveryTest {

    private static final List<Issue> NONE = List.of();
    private static final List<Issue> FULL = List.of(error("memory-full", "a:1"));

    private final Clock clock = Clock.systemUTC();

    @TempDir
    Path folder;

    private AlarmDispatcher start(Path history, AlarmReceiver... receivers) {
        return new AlarmDispatcher(List.of(receivers), List.of("shop"), Severity.WARN, history, clock);
    }

    private void tell(AlarmDispatcher alarms, List<Issue> before, List<Issue> after) {
        alarms.updateFindings("shop", before, after, NONE, clock.millis());
    }

    private static void until(Callable<Boolean> condition) {
        await().atMost(Watching.PATIENCE).pollInterval(Duration.ofMillis(20)).until(condition);
    }

    /** The folder as a kill would leave it. */
    private Path crashed() throws IOException {
        Path copy = Files.createDirectory(folder.resolve("crashed"));
        Files.copy(folder.resolve("alarms.json"), copy.resolve("alarms.json"));
        return copy;
    }

    @Test
    void aRefusedAlarmBlocksNoOtherReceiverAndOutlastsACrash() throws IOException {
        try (StandIn robot = new StandIn("200 {\"errcode\":310000,\"errmsg\":\"sign not match\"}");
                StandIn plain = new StandIn("204 ")) {
            AlarmReceiver[] receivers = {
                WebhookReceiver.parse("dingtalk=" + robot.url("/?access_token=t0ps3cret"), Map.of()),
                WebhookReceiver.plain(plain.url("/t0ps3cret"))
            };
            Path file = folder.resolve("alarms.json");
            Path crashed;
            try (AlarmDispatcher alarms = start(folder, receivers)) {
                tell(alarms, NONE, FULL);
                until(() -> Files.exists(file)
                        && Files.readString(file).contains("sign not match")
                        && Files.readString(file).contains("\"sent\""));
                assertThat(alarms.failedCount()).isOne();
                assertThat(alarms.view().alarms())
                        .extracting(AlarmView.Delivery::outcome)
                        .containsExactlyInAnyOrder("sent", "waiting");
                crashed = crashed();
            }
            assertThat(file).content().doesNotContain("t0ps3cret");
            robot.calls.clear();
            robot.answer = call -> "200 {\"errcode\":0}";
            try (AlarmDispatcher alarms = start(crashed, receivers)) {
                tell(alarms, NONE, NONE); // the history had not been saved, and the first examination is still to come
                tell(alarms, NONE, FULL);
                until(() -> alarms.view().alarms().stream()
                        .allMatch(each -> each.outcome().equals("sent")));
                assertThat(alarms.view().alarms()).hasSize(2);
            }
            assertThat(robot.all("/text/content")).singleElement().asString().contains("memory-full");
            assertThat(plain.all("/status")).containsExactly("firing");
        }
    }

    @Test
    void aCommandRunsOnceAlsoIfItFailsOrWatchCrashesMeanwhile() throws IOException {
        AlarmReceiver command = new AlarmReceiver.Command("cd '" + folder
                + "'; echo $LOCKSTEP_ALARM_STATUS >> ran; mkdir crashed 2>&- && cp alarms.json crashed; exit 3");
        try (AlarmDispatcher alarms = start(folder, command)) {
            tell(alarms, NONE, FULL);
            until(() -> alarms.failedCount() == 1);
        }
        try (AlarmDispatcher alarms = start(folder.resolve("crashed"), command)) {
            tell(alarms, FULL, NONE);
            until(() -> alarms.failedCount() == 1);
        }
        assertThat(Files.readAllLines(folder.resolve("ran"))).containsExactly("firing", "resolved");
    }

    @Test
    void afterAnUpgradeTheUrlHearsNothingTwiceAndANewServiceHearsWhatHolds() {
        try (StandIn slack = new StandIn("200 ok");
                StandIn plain = new StandIn("200 ");
                AlarmDispatcher alarms = start(
                        folder,
                        WebhookReceiver.parse("slack=" + slack.url("/"), Map.of()),
                        WebhookReceiver.plain(plain.url("/")))) {
            tell(alarms, FULL, FULL);
            until(() -> !slack.calls.isEmpty());
            alarms.onEvent("shop", Findings.failover(0), Message.verbatim("main"), clock.millis());
            until(() -> !plain.calls.isEmpty());
            assertThat(plain.all("/finding/code")).containsExactly("failover");
            assertThat(slack.all("/text")).singleElement().asString().contains("memory-full");
        }
    }

    @Test
    void aDamagedFileIsSetAsideAndWhatHoldsIsSentAgain() throws IOException {
        Files.writeString(folder.resolve("alarms.json"), "{\"format\":1}");
        try (StandIn plain = new StandIn("200 ");
                AlarmDispatcher alarms = start(folder, WebhookReceiver.plain(plain.url("/")))) {
            tell(alarms, FULL, FULL);
            until(() -> !plain.calls.isEmpty());
            assertThat(folder.resolve("alarms.json.damaged")).exists();
        }
    }
}
