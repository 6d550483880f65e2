package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.state.MemberKeys;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.CutOverMarks;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A cut-over that is ordered through the target, and the mark that it leaves. */
class CutOverOrderIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private final List<String> logOfSync = new CopyOnWriteArrayList<>();

    private static Deployment at(LocalDeployment deployment) {
        return Deployment.parse(Copies.slow(deployment.uri()));
    }

    private Sync takingOrders(SyncSettings settings, Verify verify) throws InterruptedException {
        Sync sync = Copies.inStep(settings, BOUND);
        sync.acceptOrders(verify, new CutOverListener() {
            @Override
            public void step(String line) {
                logOfSync.add(line);
            }
        });
        return sync;
    }

    private Sync takingOrders(LocalDeployment source, LocalDeployment target) throws InterruptedException {
        return takingOrders(Copies.slow(source, target, spool), Verify.between(at(source), at(target)));
    }

    private static Instant timeIn(String refusal) {
        return Instant.parse(refusal.substring(refusal.lastIndexOf(' ') + 1));
    }

    private static void unpause(LocalDeployment deployment) {
        deployment.primaries().forEach(primary -> primary.command("CLIENT", "UNPAUSE"));
    }

    @Test
    void theMarkOfAnEarlierReleaseStopsAStart() throws IOException {
        List<String> mark = Files.readAllLines(Path.of("src/test/resources/stored/9335e109/ended.txt"));
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            target.primary().command("HSET", "lockstep:ck:{1bz}:ended", mark.get(0), mark.get(1));

            assertThatThrownBy(() -> Copies.slow(source, target, spool).start().close())
                    .hasMessageContaining("--overwrite-cut-over " + mark.get(1).split(" ", 2)[0]);
        }
    }

    @Tag("long")
    @Test
    void anOrderEndsTheRunningCopyAndItsMarkStopsARestartButNotTheWayBack() throws InterruptedException {
        try (LocalDeployment old = LocalRedis.standalone().start();
                LocalDeployment fresh =
                        LocalRedis.cluster().shards(2).replicas(0).start()) {
            Copies.fill(old, "key:", 300, 10);
            try (Sync sync = takingOrders(old, fresh)) {
                String fullCopies = Copies.fullCopies(old.primaries());
                OrderedCutOver result = CutOverOrder.to(at(fresh)).give();
                assertThat(result.cutOver().done()).isTrue();
                assertThat(result.cutOver().sourceClosed()).isTrue();
                assertThat(result.verification().keys()).isEqualTo(300);
                assertThat(sync.awaitOrderedCutOver(BOUND)).isPresent();
                assertThat(Copies.fullCopies(old.primaries())).isEqualTo(fullCopies);
            }
            assertThat(fresh.primaries().stream()
                            .flatMap(node -> ((List<?>) node.command("KEYS", "lockstep:*")).stream()))
                    .map(String::valueOf)
                    .containsExactly(MetadataKeys.cutOverMarksKey());
            String mark = String.valueOf(((List<?>) fresh.primary(0).command("HVALS", CutOverMarks.KEY)).get(0));
            assertThat(CutOverMarks.replicationIdsOf(mark))
                    .as("by which a running client follows")
                    .singleElement()
                    .satisfies(id -> assertThat(String.valueOf(old.primary().command("INFO", "replication")))
                            .contains("master_replid:" + id));
            assertThatThrownBy(CutOverOrder.to(at(fresh))::give).hasMessageContaining("a cut-over already completed");

            Copies.fill(fresh, "later:", 20, 10);
            Map<String, String> inUse = Contents.of(fresh, 1, 0);
            SyncSettings again = Copies.slow(old, fresh, spool);
            List<Preflight.Finding> obstacles = again.preflight().obstacles();
            assertThat(obstacles).hasSize(1);
            String refusal = obstacles.get(0).toString();
            assertThat(refusal).contains("--overwrite-cut-over");
            assertThatThrownBy(again::start).isInstanceOf(SyncException.class).hasMessage(refusal);
            assertThatThrownBy(again.existing(Existing.WIPE)
                            .overwriteCutOver(timeIn(refusal).minusSeconds(1))::start)
                    .hasMessage(refusal);
            assertThat(Contents.of(fresh, 1, 0)).isEqualTo(inUse);

            unpause(old);
            try (Sync back = takingOrders(
                    Copies.slow(fresh, old, spool).existing(Existing.REPLACE), Verify.between(at(fresh), at(old)))) {
                assertThat(CutOverOrder.to(at(old)).give().cutOver().done()).isTrue();
                assertThat(back.awaitOrderedCutOver(BOUND)).isPresent();
            }
            assertThat(Copies.count(old, "later:")).isEqualTo(20);

            unpause(fresh);
            Copies.fill(old, "last:", 5, 10);
            Copies.inStep(again.overwriteCutOver(timeIn(refusal)), BOUND).close();
            Copies.inStep(again, BOUND).close(); // the mark is gone, so the option is needed only once
            assertThat(Copies.count(fresh, "last:")).isEqualTo(5);
        }
    }

    @Test
    @Tag("long")
    void aDifferenceReachesTheSenderAndTheCopyTakesTheNextOrder() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "a:", 10, 10);
            assertThatThrownBy(CutOverOrder.to(at(target))::give)
                    .hasMessageContaining("No sync is copying to this target");
            try (Sync sync = takingOrders(
                    Copies.slow(source, target, spool).copyName("a").include("a:*"),
                    Verify.between(at(source), at(target)).include("a:*").sharedTarget())) {
                assertThatThrownBy(CutOverOrder.to(at(target))::give)
                        .hasMessageContaining("Specify --copy-name with one of: a");
                CutOverOrder order = CutOverOrder.to(at(target)).copyName("a").leaveSourceOpen(true);
                target.primary().command("SET", "a:3", "wrong");
                OrderedCutOver first = order.give();
                assertThat(first.cutOver().done()).isFalse();
                assertThat(first.verification().differences())
                        .extracting(Difference::key)
                        .containsExactly("a:3");
                assertThat(target.primary().command("EXISTS", MetadataKeys.cutOverMarksKey()))
                        .isEqualTo(0L);

                target.primary().command("DEL", "lockstep:ck:a:{1bz}"); // as the command advises
                await().atMost(BOUND)
                        .until(() -> !"wrong".equals(target.primary().command("GET", "a:3")));
                CutOver end = order.comparePaused(true).give().cutOver();
                assertThat(end.done()).isTrue();
                assertThat(end.held()).isPositive();
                assertThat(sync.awaitOrderedCutOver(BOUND)).isPresent();
            }
            SyncSettings next = Copies.slow(source, target, spool);
            assertThatThrownBy(next::start).as("a copy of all keys").hasMessageContaining("--overwrite-cut-over");
            Copies.inStep(next.copyName("b").include("b:*").failOnEmpty(false), BOUND)
                    .close();
        }
    }

    @Test
    @Tag("long")
    void aSenderThatIsInterruptedOrHangsCallsTheCutOverOff() throws InterruptedException {
        ScheduledExecutorService application = Executors.newSingleThreadScheduledExecutor();
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            LocalServer written = source.primary();
            written.command("SET", "counter", "0");
            try (Sync sync = takingOrders(source, target)) {
                // It never stops, so no cut-over can end by itself.
                application.scheduleWithFixedDelay(
                        () -> written.command("INCR", "counter"), 0, 20, TimeUnit.MILLISECONDS);
                CutOverOrder order = CutOverOrder.to(at(target)).pause(false);
                assertThatThrownBy(order.listener(atFirstLine(() -> {
                            assertThatThrownBy(order::give).hasMessageContaining("Another cut-over request");
                            Thread.currentThread().interrupt();
                        }))::give)
                        .isInstanceOf(InterruptedException.class);
                assertThat(logOfSync).anyMatch(line -> line.contains("the request was withdrawn"));

                Runnable hang = () -> await().atMost(BOUND)
                        .until(() -> logOfSync.stream().anyMatch(line -> line.contains("has crashed, is hung")));
                assertThatThrownBy(order.listener(atFirstLine(hang))::give)
                        .isInstanceOf(SyncException.class)
                        .hasMessageContaining("The cut-over was cancelled")
                        .hasMessageEndingWith("Sync keeps running");
                application.shutdownNow();
                assertThat(sync.awaitOrderedCutOver(Duration.ZERO)).isEmpty();
                Copies.awaitInStep(sync, BOUND);
                assertThat(target.primary().command("EXISTS", MetadataKeys.cutOverMarksKey()))
                        .isEqualTo(0L);
            }
        } finally {
            application.shutdownNow();
        }
    }

    @Test
    @Tag("long")
    void aSenderThatDiesWhileTheCopyLagsCausesNoPause() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.addReplica();
            LocalServer replica = source.replicas().get(0);
            try (Sync sync = takingOrders(source, target)) {
                replica.command("CLIENT", "PAUSE", "600000", "WRITE");
                source.primary().command("SET", "late", "1");
                await().atMost(BOUND).until(() -> sync.progress().lanes().get(0).phase() != SyncProgress.Phase.LIVE);

                Runnable hang = () -> {
                    String request = new MemberKeys(MetadataKeys.UNNAMED, Member.ONLY).cutOverRequestKey();
                    await().atMost(BOUND).until(() -> (Long) target.primary().command("PTTL", request) < 2_000);
                    replica.command("CLIENT", "UNPAUSE");
                    await().atMost(BOUND)
                            .until(() ->
                                    logOfSync.stream().anyMatch(line -> line.matches(".*(has crashed|Pausing).*")));
                };
                assertThatThrownBy(CutOverOrder.to(at(target)).listener(atFirstLine(hang))::give)
                        .hasMessageEndingWith("Sync keeps running");
                assertThat(logOfSync).noneMatch(line -> line.contains("Pausing"));
            }
        }
    }

    @Test
    @Tag("long")
    void aMissingRightIsFoundBeforeThePauseAndTheCopyOutlivesALateFailure() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            Copies.fill(source, "key:", 10, 10);
            try (Sync sync = Copies.inStep(Copies.slow(source, target, spool), BOUND)) {
                sync.acceptOrders(Verify.between(at(source), at(target)), new CutOverListener() {
                    @Override
                    public void step(String line) {
                        logOfSync.add(line);
                        if (line.contains("has all acknowledged")
                                && target.primary().command("GET", "key:1") != null) {
                            // Only the hand-over reads it, after the copier has stopped.
                            target.primary().command("HDEL", MetadataKeys.UNNAMED.checkpointKey(0), "1:sign:record");
                        }
                    }
                });
                CutOverOrder order = CutOverOrder.to(at(target));
                target.primary().command("ACL", "SETUSER", "default", "-command");
                assertThatThrownBy(order.comparePaused(true)::give)
                        .hasMessageContaining("not allowed to run COMMAND INFO");
                assertThat(logOfSync).noneMatch(line -> line.contains("Pausing"));

                target.primary().command("ACL", "SETUSER", "default", "+command");
                assertThatThrownBy(order::give)
                        .hasMessageContaining("The target was emptied")
                        .hasMessageEndingWith("Sync keeps running");
                Releases.endPauseOfRedis6(source);
                source.primary().command("DEL", "key:1");
                await().atMost(BOUND).until(() -> target.primary().command("GET", "key:1") == null);
                assertThat(order.give().cutOver().done()).isTrue();
                assertThat(sync.progress().lanes())
                        .allMatch(shard -> shard.problem().isEmpty());
            }
        }
    }

    private static CutOverListener atFirstLine(Runnable action) {
        AtomicBoolean first = new AtomicBoolean(true);
        return new CutOverListener() {
            @Override
            public void step(String line) {
                if (first.getAndSet(false)) {
                    action.run();
                }
            }
        };
    }

    @Test
    @Tag("full")
    void theSenderSaysThatTheCopyIsSilentBeforeItGivesUp() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().links(true).start()) {
            Copies.fill(source, "key:", 10, 10);
            List<String> lines = new CopyOnWriteArrayList<>();
            CutOverOrder order = CutOverOrder.to(Deployment.parse(
                            Copies.slow("redis://127.0.0.1:" + target.primary().directPort())))
                    .pause(false)
                    .listener(new CutOverListener() {
                        @Override
                        public void step(String line) {
                            lines.add(line);
                            target.clientLink(target.primary()).cut();
                        }
                    });
            try (Sync sync = takingOrders(source, target)) {
                assertThatThrownBy(order::give).hasMessageContaining("has stopped reporting");
                assertThat(lines)
                        .filteredOn(line -> line.contains("has sent no status update for 3 s"))
                        .hasSize(1);
                assertThat(sync.awaitOrderedCutOver(Duration.ZERO)).isEmpty();
            }
        }
    }

    @Test
    @Tag("long")
    void aProcessThatWasCutOffDoesNotOverwriteWhatItsSuccessorHasHandedOver() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().links(true).start()) {
            Copies.fill(source, "key:", 10, 10);
            Deployment direct = Deployment.parse(
                    Copies.slow("redis://127.0.0.1:" + target.primary().directPort()));
            try (Sync cutOff = takingOrders(source, target)) {
                target.clientLink(target.primary()).cut();
                target.primary().command("DEL", MetadataKeys.UNNAMED.leaseOwnerKey()); // as if the lease had run out
                try (Sync successor = takingOrders(
                        Sync.from(at(source)).to(direct).spool(spool), Verify.between(at(source), direct))) {
                    CutOverOrder.to(direct).give();
                    assertThat(successor.awaitOrderedCutOver(BOUND)).isPresent();
                }
                target.primary().command("SET", "key:1", "of the application");
                target.clientLink(target.primary()).heal();
                assertThatThrownBy(() -> cutOff.awaitOrderedCutOver(BOUND))
                        .hasMessageContaining("Cannot sync: a cut-over from");
            }
            assertThat(target.primary().command("GET", "key:1")).isEqualTo("of the application");
        }
    }
}
