package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** The transactions of one pipeline keep their places, also while they wait for a replica, and share a connection. */
@Tag("long")
class PipelinedTransactionsIT {

    private static final int ROUNDS = 50;

    @Test
    void transactionsAndPlainCallsByTurns() {
        byte[] key = {'n'};
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start()) {
            Applications.runner()
                    .withPropertyValues("spring.data.redis.url=" + redis.uri(), "lockstep.durability.replicas=1")
                    .run(application -> {
                        try (RedisConnection connection = application
                                .getBean(RedisConnectionFactory.class)
                                .getConnection()) {
                            connection.openPipeline();
                            for (int i = 0; i < ROUNDS; i++) {
                                connection.stringCommands().incr(key);
                                connection.multi();
                                connection.stringCommands().incr(key);
                                connection.exec();
                            }
                            List<Object> answers = connection.closePipeline();
                            for (int i = 0; i < 2 * ROUNDS; i += 2) {
                                assertThat(answers.subList(i, i + 2)).containsExactly(i + 1L, List.of(i + 2L));
                            }
                        }
                    });
            assertThat(redis.primary().calls("hello")).as("connections").isBetween(1L, ROUNDS - 1L);
        }
    }
}
