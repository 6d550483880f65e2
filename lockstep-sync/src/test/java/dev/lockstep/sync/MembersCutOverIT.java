package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotTags;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** One order cuts all members over, or none. */
@Timeout(180)
class MembersCutOverIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final String OF_LAST_MEMBER = "{" + SlotTags.of(16_000) + "}key";

    @TempDir
    Path spool;

    private static Deployment at(LocalDeployment deployment) {
        return Deployment.parse(Copies.slow(deployment.uri()));
    }

    private static CutOverListener telling(Consumer<String> lines) {
        return new CutOverListener() {
            @Override
            public void step(String line) {
                lines.accept(line);
            }
        };
    }

    private static void takeOrders(Sync sync, LocalDeployment source, LocalDeployment target, Consumer<String> lines) {
        sync.acceptOrders(Verify.between(at(source), at(target)), telling(lines));
    }

    private static void assertHandedOver(Members all, LocalDeployment source, LocalDeployment target)
            throws InterruptedException {
        for (Sync sync : all.each()) {
            assertThat(sync.awaitOrderedCutOver(BOUND)).isPresent();
        }
        all.close();
        Map<String, String> handedOver = Contents.of(target, 1, 0);
        handedOver.remove("0 " + MetadataKeys.cutOverMarksKey());
        assertThat(handedOver).isEqualTo(Contents.of(source, 1, 0));
        assertThat(target.primaries().stream().flatMap(node -> ((List<?>) node.command("KEYS", "lockstep:*")).stream()))
                .map(String::valueOf)
                .containsExactly(MetadataKeys.cutOverMarksKey());
    }

    @Tag("long")
    @Test
    void aDifferenceOrAMissingMemberCallsItOffAndThenOnePauseCoversAll() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 300, 10);
            source.primary(16_000).command("SET", OF_LAST_MEMBER, "right");
            SyncSettings settings = Copies.slow(source, target, spool);
            CutOverOrder order = CutOverOrder.to(at(target));
            try (Members all = new Members(settings, 3)) {
                all.each().forEach(sync -> takeOrders(sync, source, target, line -> {}));
                assertThatThrownBy(() -> all.get(0).cutOver(BOUND, () -> true, line -> {}))
                        .hasMessageContaining("The sync process with --member 0/3 cannot cut over on its own");
                target.primary().command("SET", OF_LAST_MEMBER, "wrong");
                OrderedCutOver unequal = order.give();
                assertThat(unequal.cutOver().done()).isFalse();
                assertThat(unequal.verification().differences())
                        .extracting(Difference::key)
                        .containsExactly(OF_LAST_MEMBER);
                Releases.endPauseOfRedis6(source);
                source.primary(16_000).command("SET", OF_LAST_MEMBER, "again");

                all.get(1).close();
                assertThatThrownBy(order::give).hasMessageContaining("--member 1/3 is not running");
                all.each().set(1, settings.member(new Member(1, 3)).start());
                takeOrders(all.get(1), source, target, line -> {});

                List<String> lines = new CopyOnWriteArrayList<>();
                OrderedCutOver result = order.listener(telling(lines::add)).give();
                assertThat(result.cutOver().done()).isTrue();
                assertThat(result.verification().keys()).isEqualTo(301);
                assertThat(lines).filteredOn(line -> line.contains("Pausing")).hasSize(1);
                assertHandedOver(all, source, target);
            }
            assertThatThrownBy(settings.member(new Member(2, 3))::start).hasMessageContaining("--overwrite-cut-over");
        }
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({
        "PSYNC,true,false",
        "PSYNC,false,false",
        "PSYNC,true,true",
        "KEY_BY_KEY,true,false",
        "KEY_BY_KEY,false,false"
    })
    void eachKindEndsEqualUnderLoadAlsoWithAMemberWithoutSlots(Way way, boolean pauses, boolean comparesPaused)
            throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.cluster().replicas(0).start()) {
            Copies.fill(source, "key:", 3_000, 10);
            AtomicBoolean writes = new AtomicBoolean(true);
            Thread writer = new Thread(() -> {
                try {
                    for (int i = 0; writes.get(); i++) {
                        source.primary(16_000).command("INCR", OF_LAST_MEMBER + i % 50);
                    }
                } catch (RuntimeException paused) {
                    // The application would switch now.
                }
            });
            try (Members all = new Members(Copies.slow(source, target, spool).way(way), 4)) {
                all.each().forEach(sync -> takeOrders(sync, source, target, line -> {}));
                writer.start();
                OrderedCutOver result = CutOverOrder.to(at(target))
                        .pause(pauses)
                        .comparePaused(comparesPaused)
                        .listener(new CutOverListener() {
                            @Override
                            public void stopTheWriters() {
                                writes.set(false);
                            }
                        })
                        .give();
                assertThat(result.cutOver().done()).isTrue();
                assertHandedOver(all, source, target);
            } finally {
                writes.set(false);
                source.primaries().forEach(primary -> primary.command("CLIENT", "UNPAUSE"));
                writer.join();
            }
        }
    }

    @Tag("full")
    @Test
    void aMemberThatStartedAfterAFailoverOfTheSourceTakesPart() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(1).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 300, 10);
            SyncSettings settings = Copies.slow(source, target, spool);
            try (Members all = new Members(settings, 3)) {
                all.get(2).close();
                LocalServer next = source.replicas(source.primary(16_000)).get(0);
                next.command("CLUSTER", "FAILOVER");
                await().atMost(BOUND)
                        .until(() -> source.dataNodes().stream()
                                .allMatch(node -> String.valueOf(node.command("CLUSTER", "NODES"))
                                        .lines()
                                        .anyMatch(line ->
                                                line.contains(":" + next.port() + "@") && line.contains("master"))));
                all.each().set(2, settings.member(new Member(2, 3)).start());
                all.awaitInStep();
                all.each().forEach(sync -> takeOrders(sync, source, target, line -> {}));
                assertThat(CutOverOrder.to(at(target)).give().cutOver().done()).isTrue();
                assertHandedOver(all, source, target);
            }
        }
    }

    @Tag("full")
    @Test
    void aMemberThatStopsInThePauseCallsItOffAndTheOthersGoOn() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 300, 10);
            SyncSettings settings = Copies.slow(source, target, spool);
            try (Members all = new Members(settings, 3)) {
                Sync last = all.get(2);
                takeOrders(all.get(0), source, target, line -> {
                    if (line.startsWith("Pausing")) {
                        last.close();
                    }
                });
                takeOrders(all.get(1), source, target, line -> {});
                takeOrders(last, source, target, line -> {});
                assertThatThrownBy(CutOverOrder.to(at(target))::give)
                        .hasMessageContaining("cancelled because of sync process 2/3");
                all.each().set(2, settings.member(new Member(2, 3)).start());
                Copies.fill(source, "later:", 300, 10);
                SyncIT.assertEqual(source, target);
                all.awaitInStep();
            }
        }
    }
}
