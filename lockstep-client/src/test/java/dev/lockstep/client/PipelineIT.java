package dev.lockstep.client;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import io.lettuce.core.KeyValue;
import io.lettuce.core.LMoveArgs;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.output.KeyValueOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.ProtocolKeyword;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** No call of a pipeline overtakes another, whichever connections they take. */
@Execution(ExecutionMode.SAME_THREAD)
class PipelineIT {

    /** Commands that the client cannot know. */
    @SuppressWarnings("deprecation") // ProtocolKeyword.name(), which every enum has
    private enum Newer implements ProtocolKeyword {
        AWAITJOB,
        GROW;

        @Override
        public byte[] getBytes() {
            return name().getBytes(StandardCharsets.US_ASCII);
        }
    }

    @AutoClose
    private static final LocalDeployment REDIS =
            LocalRedis.standalone().replicas(1).links(true).start();

    @AutoClose
    private final Lockstep cache = Lockstep.connect(REDIS.uri());

    private static StatefulRedisConnection<String, String> pipeline(View<String, String> view) {
        StatefulRedisConnection<String, String> connection = view.connection();
        connection.setAutoFlushCommands(false);
        return connection;
    }

    private static void awaitBlocked(LocalDeployment redis, int clients) {
        await().atMost(Duration.ofSeconds(20))
                .until(() -> String.valueOf(redis.primary().command("INFO", "clients"))
                        .contains("\nblocked_clients:" + clients));
    }

    @Test
    void blockingCommandsKeepTheirPlaceInABatch() {
        List<Object> answers = cache.session().within(Duration.ofSeconds(60)).batch(calls -> {
            for (int i = 0; i < 50; i++) {
                calls.rpush("jobs", "first", "second" + i, "third");
                calls.lpop("jobs");
                calls.blmove("jobs", "taken", LMoveArgs.Builder.leftRight(), 1);
                calls.blpop(1, "taken");
                calls.del("jobs", "taken");
            }
        });
        for (int i = 0; i < 50; i++) {
            assertThat(answers.subList(5 * i, 5 * i + 5))
                    .containsExactly(3L, "first", "second" + i, KeyValue.just("taken", "second" + i), 1L);
        }
    }

    @Test
    void aReadOfAReplicaIsNotOvertakenByALaterWrite() {
        REDIS.clientLink(REDIS.replicas().get(0)).slow(Duration.ofMillis(20));
        await().atMost(Duration.ofSeconds(30)).until(() -> {
            cache.primary().sync().set("once", "here");
            assertThat(cache.replica().batch(calls -> {
                        calls.get("once");
                        calls.del("once");
                        calls.get("once");
                    }))
                    .containsExactly("here", 1L, null);
            return cache.stats().replicaReads() >= 3;
        });
    }

    @Test
    void aPipelineWaitsBehindItsBlockingCommandAndOthersDoNot() throws Exception {
        try (var pipeline = pipeline(cache.primary())) {
            var job = pipeline.async().blpop(0, "queue");
            var left = pipeline.async().llen("queue");
            pipeline.flushCommands();
            awaitBlocked(REDIS, 1);

            cache.primary().sync().rpush("queue", "a", "b", "c");

            assertThat(job.get(20, SECONDS).getValue()).isEqualTo("a");
            assertThat(left.get(20, SECONDS)).isEqualTo(2);
        }
    }

    @Test
    void aCallThatWaitsForItsTurnEndsWithItsOwnTimeAndIsNeverSent() {
        try (var pipeline = pipeline(cache.primary())) {
            var first = pipeline.async().blpop(0, "empty");
            pipeline.setTimeout(Duration.ofMillis(50));
            assertThatThrownBy(() -> pipeline.sync().set("late", "x"))
                    .isInstanceOf(NotSentException.class)
                    .hasMessageContaining("it was still queued behind other calls");

            first.cancel(true);

            pipeline.setTimeout(Duration.ofSeconds(20));
            assertThat(pipeline.sync().get("late")).isNull();
        }
    }

    @Test
    void aClosedConnectionStopsItsConsumer() {
        var consumer = pipeline(cache.primary().within(Duration.ofHours(1)));
        awaitBlocked(REDIS, 0);
        var job = consumer.async().blpop(0, "work");
        var later = consumer.async().set("after work", "x");
        awaitBlocked(REDIS, 1);

        consumer.close();

        assertThatThrownBy(() -> job.get(20, SECONDS)).hasCauseInstanceOf(OutcomeUnknownException.class);
        assertThatThrownBy(() -> later.get(20, SECONDS)).hasCauseInstanceOf(NotSentException.class);
        awaitBlocked(REDIS, 0);
        assertThat(cache.primary().sync().get("after work")).isNull();
    }

    @Test
    void closingEndsTheCallsThatWaitForTheirTurn() {
        var pipeline = pipeline(cache.primary().within(Duration.ofHours(1)));
        pipeline.async().blpop(0, "empty");
        var later = pipeline.async().set("later", "x");

        cache.close();

        assertThatThrownBy(() -> later.get(20, SECONDS)).hasCauseInstanceOf(NotSentException.class);
    }

    @Test
    void anUnknownCommandThatBlocksHoldsUpNobody() throws Exception {
        try (LocalDeployment newer = LocalRedis.standalone()
                        .config("rename-command", "BLPOP AWAITJOB")
                        .start();
                Lockstep client = Lockstep.connect(newer.uri())) {
            client.primary().sync().ping();
            var calls = client.primary().async();
            var job = calls.dispatch(
                    Newer.AWAITJOB,
                    new KeyValueOutput<>(StringCodec.UTF8),
                    new CommandArgs<>(StringCodec.UTF8).addKey("jobs").add(0));
            awaitBlocked(newer, 1);

            calls.rpush("jobs", "job");

            assertThat(job.get(20, SECONDS).getValue()).isEqualTo("job");
        }
    }

    @Test
    void anUnknownCommandThatDoesNotBlockKeepsItsPlace() throws Exception {
        try (LocalDeployment newer = LocalRedis.standalone()
                        .config("rename-command", "INCR GROW")
                        .start();
                Lockstep client = Lockstep.connect(newer.uri())) {
            var calls = client.primary().async();
            List<RedisFuture<String>> seen = new ArrayList<>();
            for (int i = 0; i < 2000; i++) {
                calls.dispatch(
                        Newer.GROW,
                        new IntegerOutput<>(StringCodec.UTF8),
                        new CommandArgs<>(StringCodec.UTF8).addKey("n"));
                seen.add(calls.get("n"));
            }
            for (int i = 0; i < seen.size(); i++) {
                assertThat(seen.get(i).get(20, SECONDS)).isEqualTo("" + (i + 1));
            }
            assertThat(newer.primary().command("INFO", "commandstats"))
                    .asString()
                    .containsPattern("cmdstat_command(\\|info)?:calls=1,");
        }
    }
}
