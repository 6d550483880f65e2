package dev.lockstep.spring;

import static dev.lockstep.spring.Calls.b;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.data.redis.connection.ReactiveRedisConnection;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisPipelineException;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** What a view refuses fails alone on Spring's connections too, with Spring's exceptions. */
@Tag("long")
class RefusedCallsIT {

    @Test
    void aRefusedCallFailsAloneAndReplicaofRuns() {
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            Applications.runner()
                    .withPropertyValues("spring.data.redis.url=" + redis.uri())
                    .run(application -> {
                        var factory = application.getBean(LettuceConnectionFactory.class);
                        try (RedisConnection connection = factory.getConnection()) {
                            calls(connection);
                        }
                        ReactiveRedisConnection reactive = factory.getReactiveConnection();
                        var named = reactive.serverCommands().setClientName("mine");
                        assertThatThrownBy(() -> named.block(Calls.LIMIT))
                                .isInstanceOf(InvalidDataAccessApiUsageException.class);
                    });
        }
    }

    private static void calls(RedisConnection connection) {
        assertThatThrownBy(() -> connection.serverCommands().setClientName(b("mine")))
                .isInstanceOf(InvalidDataAccessApiUsageException.class);
        assertThatThrownBy(() -> connection.execute("WAIT", b("0"), b("10")))
                .isInstanceOf(InvalidDataAccessApiUsageException.class);

        connection.openPipeline();
        connection.stringCommands().incr(b("n"));
        connection.execute("WAIT", b("0"), b("10"));
        connection.stringCommands().incr(b("n"));
        assertThatThrownBy(() -> connection.execute("SELECT", b("1")))
                .isInstanceOf(InvalidDataAccessApiUsageException.class);
        assertThatThrownBy(connection::closePipeline)
                .isInstanceOf(RedisPipelineException.class)
                .hasRootCauseInstanceOf(UnsupportedOperationException.class);
        assertThat(connection.stringCommands().incr(b("n"))).isEqualTo(3);

        connection.serverCommands().replicaOfNoOne();
    }
}
