package dev.lockstep.client.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.fail;

import ch.qos.logback.classic.Level;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the seeds from {@code -Dlockstep.seed} (1), as many as {@code -Dlockstep.histories} (2,000) says. */
class SimulationTest {

    private static final Draw DRAW = Draw.of(
            Integer.getInteger("lockstep.fault-kinds", Faults.KINDS.size()), System.getProperty("lockstep.focus", ""));

    private static final Draw THERE_AND_BACK = Draw.of(
            16,
            "no-cluster,no-alone,no-endpoint,no-two-replicas,by-hand,second-fault,slow-replicas,switchover,cut-off,listener");

    @BeforeAll
    static void silence() {
        Search.log(Level.ERROR);
    }

    @AfterAll
    static void restore() {
        Search.log(null);
    }

    private static void keepsEveryPromise(long seed, Draw draw) {
        String broken = Simulation.run(seed, draw);
        if (broken != null) {
            fail("Seed " + seed + " breaks a promise. " + broken + "\nTo repeat it: .ci/simulate 1 " + seed + " " + draw
                    + "\n" + String.join("\n", Simulation.story(seed, draw)));
        }
    }

    /** Goes on after a failure, so that one long run names all seeds that fail. */
    @Tag("long")
    @Test
    void theClientKeepsEveryPromiseInEveryHistory() {
        long first = Long.getLong("lockstep.seed", 1);
        long[] failed = LongStream.range(first, first + Long.getLong("lockstep.histories", 2_000))
                .parallel()
                .filter(SimulationTest::fails)
                .toArray();
        if (failed.length > 0) {
            keepsEveryPromise(failed[0], DRAW);
        }
        assertThat(failed).as("the seeds that failed only once").isEmpty();
    }

    @Tag("long")
    @Test
    void replacedPodsNeitherStopAHealthyPrimaryNorHideAFailover() {
        LongStream.rangeClosed(1, 500).forEach(seed -> keepsEveryPromise(seed, Draw.of(0, ReplacedPods.FOCUS)));
    }

    private static boolean fails(long seed) {
        String broken = Simulation.run(seed, DRAW);
        if (broken != null) {
            System.out.println("Seed " + seed + " fails. " + broken);
        }
        return broken != null;
    }

    /** Each patch in src/test/mistakes names a seed that shows its mistake. */
    @ParameterizedTest
    @MethodSource("seedsOfMistakes")
    void aSeedThatShowsAMistakePassesWithoutIt(long seed, Draw draw) {
        keepsEveryPromise(seed, draw);
    }

    private static List<Arguments> seedsOfMistakes() throws IOException {
        List<Arguments> seeds = new ArrayList<>();
        try (DirectoryStream<Path> patches = Files.newDirectoryStream(Path.of("src/test/mistakes"))) {
            for (Path patch : patches) {
                Matcher head = Pattern.compile("\nSeed: (\\d+)\nFault kinds: (\\d+)\n(?:Focus: (.*)\n)?")
                        .matcher(Files.readString(patch));
                assertThat(head.find())
                        .as("whether %s has the lines 'Seed:' and 'Fault kinds:'", patch)
                        .isTrue();
                seeds.add(Arguments.of(
                        Long.valueOf(head.group(1)),
                        Draw.of(Integer.parseInt(head.group(2)), Objects.requireNonNullElse(head.group(3), ""))));
            }
        }
        return seeds;
    }

    /** A failover leaves the address for reads and the address for writes leading to the same primary. */
    @Test
    void aClientFindsAPrimaryToWhichTwoOfItsSeedsLead() {
        keepsEveryPromise(404623515, Draw.of(16, ""));
    }

    /** The address spreads, and leads to a replica of the primary that a failover has replaced. */
    @Test
    void aReplicaOfAReplacedPrimaryDoesNotLeadBackToIt() {
        keepsEveryPromise(742, Draw.of(16, "no-cluster,endpoint"));
    }

    /** Without a history, a frozen server says where the subscriber has landed only after the failover. */
    @Test
    void aLateLandingDoesNotKeepTheSubscriberAtTheFormerPrimary() {
        keepsEveryPromise(9941, Draw.of(16, "no-cluster,endpoint"));
    }

    /** The primary restarts empty and is then replaced, while the subscriber still remembers its first process. */
    @Test
    void theFormerServerOfASubscriberDoesNotLeadBackToAReplacedPrimary() {
        keepsEveryPromise(73478, Draw.of(16, ""));
    }

    /** The successor refuses the repeated SET, and a second failover leads back to the server that left it unanswered. */
    @Test
    void anUnansweredSetMayFailOnItsFormerServer() {
        keepsEveryPromise(141317734, Draw.of(20, ""));
    }

    /** The later call is on the wire before the client can have read the ASK. */
    @Test
    void aCallMayOvertakeOneThatGotAskIfTheSlotReturnsMeanwhile() {
        keepsEveryPromise(26907, Draw.of(16, ""));
    }

    /** Two failovers pass between two connections to one process, and its full resynchronisation drops the last writes. */
    @Test
    void aPrimaryThatWasPromotedAgainMayHaveLostWhatItExecuted() {
        keepsEveryPromise(898996, Draw.of(16, ""));
    }

    /** The same between a durable write and its INFO, on a connection that stays open. */
    @Test
    void aPrimaryThatWasPromotedAgainConfirmsNoEarlierWrite() {
        keepsEveryPromise(608, THERE_AND_BACK);
    }

    /** Both calls are on the wire before the client can have read the READONLY. */
    @Test
    void aCallMayOvertakeOneThatItsServerRefusedJustBeforeItsPromotion() {
        keepsEveryPromise(9897, THERE_AND_BACK);
    }

    /** The client cannot reach the server, and so cannot end the connection. */
    @Test
    void aWriteThatStaysInTheNetworkMayRunWhenItsServerIsPromotedAgain() {
        keepsEveryPromise(762255, Draw.of(16, ""));
    }

    @Test
    void aReadLeavesASecondSilentPrimaryToo() {
        keepsEveryPromise(174076, Draw.of(18, ""));
    }

    /** Without a history, the client cannot tell that the other read has found a former primary. */
    @Test
    void aNearCacheMayAnswerWithWhatAnEarlierReadIsJustBringing() {
        keepsEveryPromise(727255, Draw.of(16, ""));
    }

    /** The replica imports the slot atomically, and has not learned yet that the slot had left. */
    @Test
    void aReplicaDoesNotServeAMigratedKeyWhileItsSlotReturns() {
        keepsEveryPromise(871518, Draw.of(20, ""));
    }

    /** The slot has moved to the shard's new primary, and the old one still names the former owner. */
    @Test
    void aRedirectOfAReplacedPrimaryKeepsTheOrderOfCalls() {
        keepsEveryPromise(346888, Draw.of(20, ""));
    }

    /** The client cannot reach the server, and so cannot end the connection. */
    @Test
    void aWriteThatStaysInTheNetworkMayFollowALaterCallWhenItsSlotReturns() {
        keepsEveryPromise(632871, Draw.of(20, ""));
    }

    /** Its server is frozen, and answers the handshake only after the next failover. */
    @Test
    void aSubscriberThatConnectedWithoutAPrimaryLeavesAReplacedOne() {
        keepsEveryPromise(358028, Draw.of(20, ""));
    }

    /** The primary never reports the position of a BLPOP. */
    @Test
    void aMultiKeyCommandBeforeTheFirstReplicaReadBlocksOnlyItsKeys() {
        keepsEveryPromise(749530, Draw.of(20, ""));
        keepsEveryPromise(885303, Draw.of(20, ""));
    }

    /** The client has read from a replica, and cannot reach the primary that has lost the value. */
    @Test
    void aNewClientReportsARollbackBeforeItReadsAMovedSlot() {
        keepsEveryPromise(341228, Draw.of(20, ""));
        keepsEveryPromise(122521, Draw.of(20, ""));
    }

    /** Both calls are unanswered on one connection. */
    @Test
    void aRepeatedSetMayFollowALaterWriteAfterARestartBehindAProxy() {
        keepsEveryPromise(372726, Draw.of(20, ""));
    }

    /** The slot has moved, and the key was deleted at its new owner. */
    @Test
    void aLateWriteOnAReplacedPrimaryOverwritesNothingInAnotherShard() {
        keepsEveryPromise(397545, Draw.of(20, ""));
    }

    /** This seed draws no delay for its first call. */
    @Test
    void theFirstCallFollowsTheFirstTopology() {
        keepsEveryPromise(951273, Draw.of(20, ""));
    }

    @Tag("long")
    @Test
    void aSeedRepeatsExactly() {
        for (long seed = 1; seed <= 50; seed++) {
            assertThat(Simulation.story(seed, DRAW)).hasSizeGreaterThan(300).isEqualTo(Simulation.story(seed, DRAW));
        }
    }
}
