package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.sync.verify.VerifyResult.Verdict;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Keys that change during a comparison, so that the two sides can match by chance. */
@Tag("long")
class VerifyBusyKeysIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final List<String> COUNTERS =
            IntStream.range(0, 20).mapToObj(i -> "counter:" + i).toList();

    /** What copies the source's writes to the target. */
    enum Feed {
        REPLICAOF,
        SYNC
    }

    @TempDir
    Path spool;

    private final LocalDeployment source = LocalRedis.standalone()
            .links(true)
            .config("repl-diskless-sync-delay", "0")
            .start();
    private final LocalDeployment target =
            LocalRedis.standalone().config("replica-read-only", "no").start();
    private final LocalServer copy = target.primary();
    private final ScheduledExecutorService writer = Executors.newSingleThreadScheduledExecutor();
    private Sync sync;

    @AfterEach
    void stop() throws InterruptedException {
        try (source;
                target) {
            writer.shutdownNow();
            if (sync != null) {
                sync.close();
            }
            assertThat(writer.awaitTermination(BOUND.toSeconds(), TimeUnit.SECONDS))
                    .isTrue();
        }
    }

    /** The feed goes through the source's link, which the writer and the comparison bypass. */
    private void start(Feed feed, int error) throws InterruptedException {
        LocalServer primary = source.primary();
        COUNTERS.forEach(key -> primary.command("SET", key, "0"));
        if (feed == Feed.SYNC) {
            sync = Sync.from(Copying.patient(source))
                    .to(Copying.patient(target))
                    .spool(spool)
                    .start();
            assertThat(sync.awaitInStep(BOUND)).isTrue();
        } else {
            copy.command("REPLICAOF", primary.host(), String.valueOf(primary.port()));
            await().atMost(BOUND)
                    .until(() ->
                            String.valueOf(copy.command("INFO", "replication")).contains("master_link_status:up"));
        }
        COUNTERS.forEach(key -> copy.command("INCRBY", key, String.valueOf(error)));
    }

    /** Runs a statement of Lua for each counter, repeatedly. */
    private void write(long periodMillis, String statement) {
        String script = "for i = 0, 19 do local key = 'counter:' .. i; " + statement + " end";
        var unused = writer.scheduleWithFixedDelay(
                () -> source.primary().command("EVAL", script, "0"), 0, periodMillis, TimeUnit.MILLISECONDS);
    }

    private VerifyResult verify(boolean mayTrack, int patienceSeconds) throws InterruptedException {
        source.primary()
                .command(
                        "ACL",
                        "SETUSER",
                        "reader",
                        "on",
                        ">pw",
                        "~*",
                        "+@all",
                        (mayTrack ? "+" : "-") + "client|tracking");
        Deployment direct = Deployment.parse(
                "redis://reader:pw@127.0.0.1:" + source.primary().directPort() + "?connectTimeout=5s");
        return Verify.between(direct, Copying.patient(target))
                .patience(Duration.ofSeconds(patienceSeconds))
                .run();
    }

    private static void assertNoCounterPasses(VerifyResult result) {
        assertThat(result.differing() + result.unsettled()).isEqualTo(COUNTERS.size());
        assertThat(result.unsettledKeys()).extracting(Difference::key).isSubsetOf(COUNTERS);
    }

    /** The target is one too high and lags by a little more than one write, so it matches most of the time. */
    @ParameterizedTest
    @CsvSource({"REPLICAOF, true", "REPLICAOF, false", "SYNC, true", "SYNC, false"})
    void lagDoesNotHideAnError(Feed feed, boolean mayTrack) throws InterruptedException {
        start(feed, 1);
        source.clientLink(source.primary()).slow(Duration.ofMillis(600));
        write(500, "redis.call('INCR', key)");
        await().atMost(BOUND).until(() -> Long.parseLong(String.valueOf(copy.command("GET", COUNTERS.get(0)))) > 2);

        assertNoCounterPasses(verify(mayTrack, 3));
    }

    @Test
    void aValueThatReturnsDoesNotCountAsUnchanged() throws InterruptedException {
        start(Feed.REPLICAOF, 1);
        source.clientLink(source.primary()).slow(Duration.ofMillis(20));
        write(1, "redis.call('INCRBY', key, redis.call('GET', key) == '0' and 1 or -1)");

        assertNoCounterPasses(verify(/* mayTrack= */ true, 3));
    }

    @ParameterizedTest
    @EnumSource
    void equalCountersNeverDiffer(Feed feed) throws InterruptedException {
        start(feed, 0);
        write(1, "redis.call('INCR', key)");

        assertThat(verify(/* mayTrack= */ true, 3).differences()).isEmpty();
    }

    @Test
    void aTargetThatLagsForLongerThanAKeyMustRestDoesNotDiffer() throws InterruptedException {
        start(Feed.REPLICAOF, 0);
        source.clientLink(source.primary()).slow(Duration.ofMillis(1_500));
        source.primary().command("INCR", COUNTERS.get(0));

        assertThat(verify(/* mayTrack= */ true, 3).differences()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"REPLICAOF, true", "REPLICAOF, false", "SYNC, true", "SYNC, false"})
    void keysThatChangeOnceASecondAreEqual(Feed feed, boolean mayTrack) throws InterruptedException {
        start(feed, 0);
        write(1_000, "redis.call('INCR', key)");

        assertThat(verify(mayTrack, 10).verdict()).isEqualTo(Verdict.EQUAL);
    }
}
