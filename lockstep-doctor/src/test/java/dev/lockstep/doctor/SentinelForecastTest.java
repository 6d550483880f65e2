package dev.lockstep.doctor;

import static dev.lockstep.doctor.Given.info;
import static dev.lockstep.doctor.Given.settings;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** The advice for a dead primary, by what the sentinels report. Their down-after-milliseconds is 5000, and their quorum 2. */
class SentinelForecastTest {

    private static Given outage() {
        return Given.group().silentPrimary().replica(info("master_link_status", "down"), settings());
    }

    private static Given sentinels(Given given, String quorumError, String flags, String... fields) {
        String[] all = new String[fields.length + 2];
        System.arraycopy(fields, 0, all, 2, fields.length);
        all[0] = "flags";
        all[1] = flags;
        for (int i = 0; i < 3; i++) {
            given.sentinel(quorumError, "10.0.0.1", flags, null, 2, all);
        }
        return given;
    }

    private static void assertWaits(Given given, String advice) {
        assertThat(given.cure("no-primary")).isEqualTo("Wait: " + advice);
        assertThat(given.found())
                .filteredOn(finding -> !finding.awaitsFailover())
                .singleElement()
                .matches(Finding::failoverExpected);
        assertThat(given.found()).noneMatch(finding -> finding.cure().contains("redis-cli"));
    }

    @Test
    void theEstimateIsThatOfTheSentinelThatCompletesTheQuorum() {
        Given given = outage().sentinel("", "flags", "master", "last-ping-sent", "4500")
                .sentinel("", "flags", "master", "last-ping-sent", "2000")
                .sentinel("", "flags", "master", "last-ping-sent", "1100");

        assertWaits(given, "the sentinels will fail over in about 5 s");
        assertThat(given.findings()).containsExactly("ERROR no-primary", "WARN replica-behind");
    }

    @Test
    void aFailoverInProgressIsNeverOverdue() {
        assertWaits(
                sentinels(outage(), "", "s_down,o_down,master,failover_in_progress", "s-down-time", "90000"),
                "the sentinels are failing over now");
    }

    @Test
    void aPromotedReplicaIsNoSplitBrain() {
        Given given = Given.group().silentPrimary().replica(info("role", "master"), settings());

        assertWaits(
                sentinels(given, "", "s_down,o_down,master,failover_in_progress"),
                "10.0.0.2:6379 has been promoted, and the failover is about to finish");
    }

    @Test
    void anOverdueFailoverGetsManualSteps() {
        assertWaits(
                sentinels(outage(), "", "s_down,master", "s-down-time", "15000"), "the sentinels are failing over now");
        Given overdue = sentinels(outage(), "", "s_down,master", "s-down-time", "16000");

        assertThat(overdue.cure("no-primary"))
                .startsWith("The automatic failover is 16 s overdue")
                .contains("# ", "SENTINEL FAILOVER");
        assertThat(overdue.found()).noneMatch(Finding::awaitsFailover);
    }

    @Test
    void withoutAQuorumTheManualStepsComeAtOnce() {
        assertThat(sentinels(outage(), "NOQUORUM", "master,disconnected").cure("no-primary"))
                .startsWith("Automatic failover is not possible")
                .contains("SENTINEL FAILOVER");
    }

    @Test
    void aPrimaryThatOnlyThisHostHasLostIsNotReplaced() {
        Given given = sentinels(outage(), "", "master", "last-ping-sent", "0", "last-ok-ping-reply", "400");

        assertThat(given.cure("no-primary"))
                .startsWith("The sentinels can still reach the primary")
                .doesNotContain("redis-cli");
        assertThat(given.found()).noneMatch(Finding::awaitsFailover);
    }
}
