package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Named copies keep out of each other's way when their target fails, and when their sources are not plain ones. */
@Tag("long")
class SharedTargetIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private final Deque<Runnable> closers = new ArrayDeque<>();

    @AfterEach
    void stop() {
        closers.forEach(Runnable::run);
    }

    private LocalDeployment start(LocalRedis plan) {
        LocalDeployment started = plan.config("repl-diskless-sync-delay", "0").start();
        closers.push(started::close);
        return started;
    }

    private LocalDeployment server() {
        return start(LocalRedis.standalone());
    }

    private Sync run(SyncSettings settings) throws InterruptedException {
        Sync sync = Copies.inStep(settings, BOUND);
        closers.push(sync::close);
        return sync;
    }

    private SyncSettings named(String name, LocalDeployment source, LocalDeployment target) {
        return Copies.slow(source, target, spool).copyName(name);
    }

    private SyncSettings prefixed(String name, LocalDeployment source, LocalDeployment target) {
        return named(name, source, target).mapPrefix("", name + ":");
    }

    private static Map<String, String> data(LocalDeployment of, int databases) {
        Map<String, String> data = new TreeMap<>(Contents.of(of, databases, 0));
        data.keySet().removeIf(key -> key.startsWith("0 " + MetadataKeys.PREFIX) || key.equals("functions"));
        return data;
    }

    private static void awaitBoth(LocalDeployment one, LocalDeployment two, LocalDeployment target) {
        Awaitility.await().atMost(BOUND).ignoreExceptions().untilAsserted(() -> {
            Map<String, String> expected = new TreeMap<>();
            data(one, 1).forEach((key, value) -> expected.put(key.replaceFirst(" ", " a:"), value));
            data(two, 1).forEach((key, value) -> expected.put(key.replaceFirst(" ", " b:"), value));
            assertThat(data(target, 1)).isEqualTo(expected);
        });
    }

    @Test
    void copiesCanBeStartedAgainAfterTheTargetCameBackEmpty() throws InterruptedException {
        LocalDeployment one = server();
        LocalDeployment two = server();
        LocalDeployment target = server();
        two.primary().command("ACL", "SETUSER", "default", "-psync");
        Copies.fill(one, "key:", 10, 5);
        Copies.fill(two, "key:", 10, 7);
        try (Sync first = Copies.inStep(prefixed("a", one, target), BOUND);
                Sync second = Copies.inStep(prefixed("b", two, target), BOUND)) {
            // The first copy learns of the second when it connects, or within two seconds.
            target.primary().command("CLIENT", "KILL", "TYPE", "NORMAL");
            one.primary().command("INCR", "later");
            awaitBoth(one, two, target);
            target.primary().restartEmpty();
            awaitBoth(one, two, target);
            Copies.awaitInStep(first, BOUND);
            Copies.awaitInStep(second, BOUND);
        }
        one.primary().command("INCR", "later");
        two.primary().command("INCR", "later");
        run(prefixed("a", one, target));
        run(prefixed("b", two, target));
        awaitBoth(one, two, target);
    }

    @Test
    void aCopyKnowsTheServerThatItHasReturnedTo() throws InterruptedException {
        LocalDeployment source = server();
        LocalDeployment target = server();
        source.primary().command("SET", "key", "1");
        Sync sync = run(prefixed("a", source, target));
        target.primary().restartEmpty();
        Awaitility.await().atMost(BOUND).until(() -> Copies.count(target, "a:") == 1);
        // The application of a copy that was cut over writes at once.
        target.primary().command("EVAL", "redis.call('FLUSHALL') redis.call('SET', 'b:key', 1)", "0");
        Awaitility.await().atMost(BOUND).until(() -> Copies.count(target, "a:") == 1);
        Copies.awaitInStep(sync, BOUND);
        assertThat(Copies.count(target, "b:")).isOne();
    }

    @Test
    void aCopyOfAClusterAndAnotherOutlastAFailoverOfTheirRecords() throws InterruptedException {
        LocalDeployment one = start(LocalRedis.cluster().shards(2).replicas(0));
        LocalDeployment two = server();
        LocalDeployment target =
                start(LocalRedis.sentinel().replicas(1).sentinels(1).quorum(1));
        Copies.fill(one, "key:", 50, 5);
        Copies.fill(two, "key:", 50, 7);
        run(prefixed("b", two, target));
        run(prefixed("a", one, target));
        one.primary(0).command("FLUSHALL");
        awaitBoth(one, two, target);
        target.primary().kill();
        Copies.fill(one, "later:", 20, 5);
        two.primary().command("APPEND", "key:1", "more");
        awaitBoth(one, two, target);
    }

    @Test
    void copiesThatOnlyTheirDatabasesKeepApartFlushAndMoveTheirOwnKeys() throws InterruptedException {
        LocalDeployment one = server();
        LocalDeployment two = server();
        LocalDeployment target = server();
        run(named("a", one, target).databases(Set.of(0, 2)));
        run(named("b", two, target).databases(Set.of(0)).mapDatabase(0, 1));
        two.primary().command("MSET", "moved", "b", "copied", "b", "gone", "b");
        two.primary().command("MOVE", "gone", "2");
        Awaitility.await().atMost(BOUND).until(() -> data(target, 3).keySet(), Set.of("1 moved", "1 copied")::equals);
        Map<String, String> others = data(target, 3);
        for (String flush : new String[] {"FLUSHDB", "FLUSHALL"}) {
            one.primary().command("MSET", "moved", "a", "copied", "a", "old", "a");
            one.primary().command("MOVE", "moved", "1");
            one.primary().command("COPY", "copied", "copied", "DB", "1", "REPLACE");
            one.primary().command("COPY", "copied", "copied", "DB", "2", "REPLACE");
            one.primary().command(flush);
            one.primary().command("SET", flush, "a");
            Map<String, String> expected = data(one, 3);
            expected.keySet().removeIf(key -> key.startsWith("1 "));
            expected.putAll(others);
            Awaitility.await().atMost(BOUND).until(() -> data(target, 3), expected::equals);
        }
        assertThat(String.valueOf(target.primary().command("HKEYS", MetadataKeys.UNNAMED.recordsKey())))
                .contains("copy:a", "copy:b");
        assertThat(Copies.count(target, MetadataKeys.named("b").recordsKey())).isOne();
    }

    @Test
    void aCopyOfASharedTargetLeavesOutTheValuesThatAreBuiltThere() throws InterruptedException {
        LocalDeployment first = server();
        LocalDeployment middle = server();
        LocalDeployment last = server();
        first.primary().command("SET", "key", "1");
        run(prefixed("a", first, middle));
        // Each of the two servers has a copy 'b', which builds a large value in database 1.
        String part = MetadataKeys.named("b").largeValueTempKey(0);
        String set = "redis.call('SELECT', 1) redis.call('SET', KEYS[1], ARGV[1])";
        last.primary().command("EVAL", set, "1", part, "of the last");
        middle.primary().command("EVAL", set, "1", part, "in the snapshot");
        run(named("c", middle, last).exclude("b:*"));
        middle.primary().command("EVAL", set, "1", part, "in the stream");
        first.primary().command("SET", "later", "1");
        Awaitility.await().atMost(BOUND).until(() -> Copies.count(last, "a:") == 2);
        assertThat(Copies.count(last, MetadataKeys.named("a").prefix())).isZero();
        assertThat(last.primary()
                        .command("EVAL", "redis.call('SELECT', 1) return redis.call('GET', KEYS[1])", "1", part))
                .hasToString("of the last");
        assertThatThrownBy(() -> named("back", middle, first).start().close())
                .hasMessageContaining("(prefix lockstep:ck:a:) from the source");
    }

    @Test
    void aCopyOfASharedClusterGetsWhatWasComputedAcrossItsSlots() throws InterruptedException {
        LocalDeployment first = server();
        LocalDeployment middle = start(LocalRedis.cluster().shards(1).replicas(0));
        LocalDeployment last = server();
        first.primary().command("SADD", "set", "member");
        run(prefixed("a", first, middle));
        run(named("c", middle, last));
        first.primary().command("SUNIONSTORE", "union", "set");
        Awaitility.await().atMost(BOUND).until(() -> data(last, 1).keySet(), Set.of("0 a:set", "0 a:union")::equals);
    }

    @Test
    void aCopyIsCutOverWhileAnotherWritesHeavily() throws InterruptedException {
        LocalDeployment one = server();
        LocalDeployment two = server();
        LocalDeployment target = server();
        Copies.fill(one, "key:", 500, 5);
        Sync first = run(prefixed("a", one, target));
        run(prefixed("b", two, target));
        AtomicBoolean writes = new AtomicBoolean(true);
        CompletableFuture<Void> load = CompletableFuture.runAsync(() -> {
            while (writes.get()) {
                two.primary().command("EVAL", "for i = 1, 200 do redis.call('INCR', 'key:' .. i) end", "0");
            }
        });
        try {
            Proof proof = Verify.between(
                            Deployment.parse(one.uri() + Copies.SLOW), Deployment.parse(target.uri() + Copies.SLOW))
                    .sharedTarget()
                    .mapPrefix("", "a:")
                    .liveProof(result -> {});
            assertThat(first.cutOver(BOUND, proof, step -> {}).done()).isTrue();
        } finally {
            writes.set(false);
            load.join();
        }
        awaitBoth(one, two, target);
    }

    @Test
    void aCopyThatDoesNotBeginLeavesNoKey() {
        LocalDeployment target = server();
        target.primary().command("SET", "a:key", "1");
        assertThatThrownBy(() -> prefixed("a", server(), target)
                        .existing(Existing.FAIL)
                        .start()
                        .close())
                .hasMessageContaining("The target already has");
        assertThat(Copies.count(target, MetadataKeys.PREFIX)).isZero();
    }

    @Test
    void aLibraryThatWasDeletedAtTheTargetBelongsToTheCopyThatBringsItNext() throws InterruptedException {
        LocalDeployment one = server();
        assumeTrue(Releases.knows(one, "FUNCTION"));
        LocalDeployment two = server();
        LocalDeployment target = server();
        String code = "#!lua name=common\nredis.register_function('f', function() return %d end)";
        one.primary().command("FUNCTION", "LOAD", code.replace("%d", "1"));
        Sync first = run(prefixed("a", one, target));
        run(prefixed("b", two, target));
        target.primary().command("FUNCTION", "DELETE", "common");
        two.primary().command("FUNCTION", "LOAD", code.replace("%d", "2"));
        two.primary().command("SET", "after", "1");
        Awaitility.await().atMost(BOUND).until(() -> Copies.count(target, "b:") == 1);
        one.primary().command("FUNCTION", "LOAD", "REPLACE", code.replace("%d", "3"));
        one.primary().command("SET", "after", "1");
        assertThatThrownBy(() -> Awaitility.await().atMost(BOUND).until(() -> {
                    first.await(
                            Duration.ofMillis(20),
                            progress -> assertThat(Copies.count(target, "a:")).isZero());
                    return true;
                }))
                .hasMessageContaining("function library 'common' on the target differs");
        assertThat(target.primary().command("FCALL", "f", "0")).hasToString("2");
    }
}
