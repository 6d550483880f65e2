package dev.lockstep.doctor;

import static dev.lockstep.doctor.Given.info;
import static dev.lockstep.doctor.Given.settings;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.internal.ShellText;
import java.util.List;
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
        assertThat(given.cure("no-primary"))
                .isEqualTo("Wait. " + advice + ". Do not restart the failed primary before the failover ends:"
                        + " without an AOF, it would roll back its replicas");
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

        assertWaits(given, "The sentinels will fail over in about 5 s");
        assertThat(given.findings()).containsExactly("ERROR no-primary", "WARN replica-behind");
    }

    @Test
    void aFailoverIsImpossibleIfTooFewSentinelsMayVote() {
        String flags = "master,disconnected";

        assertThat(sentinels(outage(), "", flags).nonVoting(2).cure("no-primary"))
                .startsWith("Wait. ");
        assertThat(sentinels(outage(), "", flags).nonVoting(3).cure("no-primary"))
                .startsWith("Automatic failover is not possible: too few sentinels are allowed to vote");
    }

    @Test
    void sentinelsThatAgreeButDoNotFailOverAreWaitingToRetry() {
        Given given = Given.group()
                .silentPrimary()
                .replica(info("master_link_status", "down", "master_link_down_since_seconds", "-1"), settings());

        assertThat(sentinels(given, "", "s_down,o_down,master", "s-down-time", "9000", "o-down-time", "9000")
                        .cure("no-primary")
                        .lines()
                        .findFirst()
                        .orElseThrow())
                .contains(
                        "is 9 s overdue",
                        "wait at most 360 s between attempts",
                        "Back up the failed primary's data files");
    }

    @Test
    void replicasThatWereDisconnectedLongBeforeAreNotPromoted() {
        Given given = Given.group()
                .silentPrimary()
                .replica(info("master_link_status", "down", "master_link_down_since_seconds", "60"), settings());

        assertThat(sentinels(given, "", "s_down,master", "s-down-time", "1000").cure("no-primary"))
                .startsWith("Automatic failover is not possible: the replicas have been disconnected for too long");
    }

    @Test
    void aPrimaryThatReportsTheRoleOfAReplicaIsReplacedAfterAGracePeriod() {
        assertWaits(
                sentinels(outage(), "", "master", "role-reported", "slave", "role-reported-time", "3000"),
                "The sentinels will fail over in about 24 s");
    }

    @Test
    void aQuorumAboveTheReachableSentinelsIsNamed() {
        Given given = outage().sentinel("", "flags", "master,disconnected", "quorum", "3")
                .sentinel("", "flags", "master,disconnected", "quorum", "3");

        assertThat(given.cure("no-primary"))
                .contains("2 of 3 sentinels are reachable", "Start any sentinels that are down");
    }

    @Test
    void aFailoverIsLateByTheTimeSinceTheQuorumAgreed() {
        String flags = "s_down,o_down,master,failover_in_progress";
        assertWaits(
                sentinels(outage(), "", flags, "s-down-time", "90000", "o-down-time", "900"),
                "The sentinels are failing over now");

        assertThat(sentinels(outage(), "", flags, "s-down-time", "90000", "o-down-time", "80000")
                        .cure("no-primary"))
                .startsWith("The automatic failover is 80 s overdue");
    }

    @Test
    void theLeaderThatStillReconfiguresReplicasIsNoFindingOfItsOwn() {
        String flags = "s_down,o_down,master,failover_in_progress";
        Given finishing =
                Given.group().primary(info(), settings()).replica(info("master_link_status", "down"), settings());
        Given doubting = Given.group().primary(info(), settings());

        assertThat(sentinels(finishing, "", flags, "runid", "of the former primary")
                        .found())
                .isNotEmpty()
                .allMatch(Finding::awaitsFailover)
                .noneMatch(finding -> finding.code().equals("sentinel-doubts"));
        assertThat(sentinels(doubting, "", flags, "runid", "r").found())
                .isNotEmpty()
                .noneMatch(Finding::awaitsFailover);
    }

    @Test
    void duringAnOutageNoPastedSettingPromotesAReplica() {
        Fields excluded = settings("replica-priority", "0");
        String command = "redis-cli -h 10.0.0.2 -p 6379 CONFIG SET replica-priority 100";

        assertThat(Given.group()
                        .primary(info(), settings())
                        .replica(info(), excluded)
                        .cure("nobody-may-take-over")
                        .lines())
                .contains(command);
        assertThat(Given.group()
                        .silentPrimary()
                        .replica(info(), excluded)
                        .cure("nobody-may-take-over")
                        .lines())
                .contains("# " + command)
                .anyMatch(line -> line.startsWith(
                        "Set replica-priority to 100 on at least one replica. Warning: a primary is considered down"))
                .noneMatch(ShellText::isCommand);
    }

    @Test
    void theRisksOfARestartAndOfAnEmptyReplicaAreNamed() {
        Given given = Given.group()
                .silentPrimary()
                .replica(info("master_link_status", "down", "master_link_down_since_seconds", "-1"), settings());
        String fix = sentinels(given, "NOQUORUM", "master,disconnected").cure("no-primary");

        assertThat(fix.lines().findFirst())
                .get()
                .asString()
                .contains("the sentinels have no quorum", "only if it has the AOF enabled");
        assertThat(fix).contains("has not synced since it started, and has only 0 keys");
    }

    @Test
    void aReplicaThatWasDisconnectedBeforeTheOutageIsShown() {
        for (String seconds : List.of("3", "60")) {
            Given given = Given.group()
                    .silentPrimary()
                    .replica(info("master_link_status", "down", "master_link_down_since_seconds", seconds), settings());

            assertThat(sentinels(given, "", "master,disconnected", "last-ok-ping-reply", "3400")
                            .found())
                    .filteredOn(finding -> finding.code().equals("replica-behind"))
                    .singleElement()
                    .returns(seconds.equals("3"), Finding::awaitsFailover);
        }
    }

    @Test
    void noPastedSettingReplacesAPrimaryThatOnlyTheSentinelsHaveLost() {
        Given given = Given.group().primary(info(), settings()).replica(info(), settings("replica-priority", "0"));

        assertThat(sentinels(given, "", "s_down,o_down,master")
                        .cure("nobody-may-take-over")
                        .lines())
                .anyMatch(ShellText::isDecision)
                .noneMatch(ShellText::isCommand);
    }

    @Test
    void thePromotionOfAnEmptyReplicaIsNotSimplyAwaited() {
        Given before = Given.group()
                .silentPrimary()
                .replica(info("master_link_status", "down", "master_link_down_since_seconds", "-1"), settings());
        Given after = Given.group().primary(info("slave0", ""), settings()).silentReplica("connection refused");

        assertThat(sentinels(before, "", "master,disconnected").cure("no-primary"))
                .doesNotContain("Wait", "redis-cli")
                .contains("Back up the failed primary's data files");
        assertThat(after.cure("replica-down").lines().findFirst())
                .get()
                .asString()
                .contains("Back up the replica's data files before you start it");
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
                sentinels(outage(), "", "s_down,master", "s-down-time", "15000"), "The sentinels are failing over now");
        Given overdue = sentinels(outage(), "", "s_down,master", "s-down-time", "16000");

        assertThat(overdue.cure("no-primary"))
                .startsWith("The automatic failover is 16 s overdue")
                .contains("# ", "SENTINEL FAILOVER");
        assertThat(overdue.found()).noneMatch(Finding::failoverExpected);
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
                .startsWith("The sentinels have not agreed that the primary is down")
                .doesNotContain("redis-cli");
        assertThat(given.found()).noneMatch(Finding::awaitsFailover);
    }
}
