package dev.lockstep.sync.verify;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.Releases;
import dev.lockstep.sync.internal.transfer.proof.IncrementalProof;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import dev.lockstep.sync.internal.transfer.proof.RepairRequests;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.KeySlot;
import dev.lockstep.topology.internal.NetworkThreads;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Members compare each key once, and leave the nodes of other shares alone. */
@Tag("full")
@Timeout(300)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Execution(ExecutionMode.SAME_THREAD)
class VerifyMembersIT {

    private static final int KEYS = 30;

    // Of the slots 3300 and 15495.
    private static final String LOW = "b";
    private static final String HIGH = "a";

    private LocalDeployment one;
    private LocalDeployment other;
    private Writes source;
    private Writes target;

    @BeforeAll
    void start() {
        one = LocalRedis.cluster().shards(3).replicas(0).start();
        other = LocalRedis.cluster().shards(3).replicas(0).start();
        source = new Writes(one);
        target = new Writes(other);
    }

    @AfterAll
    void stop() {
        source.close();
        target.close();
        one.close();
        other.close();
    }

    @BeforeEach
    void empty() {
        for (LocalDeployment side : List.of(one, other)) {
            for (LocalServer node : side.primaries()) {
                node.command("FLUSHALL");
                node.command("CONFIG", "RESETSTAT");
            }
        }
    }

    private Verify verify() {
        return Verify.between(Deployment.parse(one.uri()), Deployment.parse(other.uri()))
                .patience(Duration.ofMillis(50))
                .named(3 * KEYS);
    }

    @ParameterizedTest
    @ValueSource(strings = {"old:", "new:"})
    void togetherTheyFindEachDifferenceOnce(String atTarget) throws InterruptedException {
        List<String> expected = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            source.run("SET old:missing" + i + " 1");
            target.run("SET " + atTarget + "extra" + i + " 1");
            source.run("SET old:equal" + i + " 1");
            target.run("SET " + atTarget + "equal" + i + " 1");
            expected.addAll(List.of("old:missing" + i, "old:extra" + i));
        }
        List<String> found = new ArrayList<>();
        long compared = 0;
        for (int index = 0; index < 4; index++) {
            Verify verify = atTarget.equals("old:") ? verify() : verify().mapPrefix("old:", atTarget);
            VerifyResult result = verify.member(new Member(index, 4)).run();
            assertThat(result.keys()).isBetween(1L, (long) KEYS);
            compared += result.keys();
            result.differences().forEach(difference -> found.add(difference.key()));
        }
        assertThat(compared).isEqualTo(2 * KEYS);
        assertThat(found).containsExactlyInAnyOrderElementsOf(expected);
    }

    @Test
    void aMemberScansOnlyItsNodes() throws InterruptedException {
        source.run("SET " + HIGH + " 1");
        assertThat(verify().member(new Member(3, 4)).run().differing()).isEqualTo(1);
        for (LocalDeployment side : List.of(one, other)) {
            assertThat(side.primaries())
                    .filteredOn(node ->
                            String.valueOf(node.command("INFO", "commandstats")).contains("cmdstat_scan"))
                    .containsExactly(side.primary(KeySlot.COUNT - 1));
        }
    }

    @Test
    void theFirstMemberComparesTheFunctions() throws InterruptedException {
        Releases.assumeRedis7("6.2 has no functions");
        LocalServer node = other.primary(KeySlot.COUNT - 1);
        node.command("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 1 end)");
        try {
            assertThat(verify().member(new Member(0, 2)).run().functions()).hasSize(1);
            assertThat(verify().member(new Member(1, 2)).run().functions()).isEmpty();
        } finally {
            node.command("FUNCTION", "FLUSH");
        }
    }

    @Test
    void theProofOfAShareSeesTheChangesOfItsSlotsAndNoOthers() throws Exception {
        BitSet upperHalf = new BitSet();
        upperHalf.set(KeySlot.COUNT / 2, KeySlot.COUNT);
        List<VerifyResult> results = new ArrayList<>();
        IncrementalProof proof = ((IncrementalProof) verify().liveProof(results::add)).inSlots(upperHalf);
        KeyChangeNotifier touched = new KeyChangeNotifier();
        source.run("SET " + LOW + " 1");
        try (NetworkThreads threads = NetworkThreads.start(2);
                ServerAccess access = ServerAccess.open(Deployment.parse(other.uri()), threads, "lockstep-target");
                IncrementalProof.Comparison comparison =
                        Objects.requireNonNull(proof.begin(touched, new RepairRequests(), access, step -> {}))) {
            comparison.compareAll();
            target.run("SET " + LOW + " 2");
            touched.onKeyChanged(0, LOW.getBytes(StandardCharsets.US_ASCII));
            assertThat(comparison.verifyRemaining()).isTrue();

            target.run("SET " + HIGH + " 2");
            assertThat(comparison.verifyRemaining()).isFalse();
            comparison.report();
        }
        assertThat(results.get(0).differences()).extracting(Difference::key).containsExactly(HIGH);
    }

    @Test
    void aShareIsNoProofForAWholeCopy() {
        assertThatThrownBy(() -> verify().member(new Member(0, 2)).liveProof(result -> {}))
                .hasMessageContaining("A cut-over must verify all slots");
    }
}
