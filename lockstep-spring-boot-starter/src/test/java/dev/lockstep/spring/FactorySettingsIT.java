package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.resource.ClientResources;
import java.beans.PropertyDescriptor;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.data.redis.connection.ReactiveRedisConnectionFactory;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.data.redis.connection.RedisStaticMasterReplicaConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.StringRedisTemplate;

/** Each getter of an exchanged factory tells the truth; each setter takes effect, or throws an exception that names it. */
@Tag("long")
@SuppressWarnings("deprecation") // applications still call them
class FactorySettingsIT {

    private static final Set<String> NO_SETTINGS = Set.of(
            "class",
            "connection",
            "clusterConnection",
            "sentinelConnection",
            "reactiveConnection",
            "reactiveClusterConnection");

    private static ApplicationContextRunner withOwnFactory(LocalDeployment redis) {
        return Applications.runner()
                .withBean(
                        LettuceConnectionFactory.class,
                        () -> new LettuceConnectionFactory(
                                redis.primary().host(), redis.primary().port()));
    }

    /** By reflection, so that a getter of a newer Spring Data is tried, too. */
    @Test
    void eachGetterSaysWhatSpringsOwnFactorySays() {
        for (LocalRedis kind : List.of(
                LocalRedis.standalone(),
                LocalRedis.sentinel(),
                LocalRedis.cluster().replicas(0))) {
            try (LocalDeployment redis = kind.password("s3cret").start()) {
                Applications.runner(redis)
                        .withPropertyValues(
                                "spring.data.redis.password=s3cret",
                                "spring.data.redis.client-name=shop",
                                "spring.data.redis.timeout=7s")
                        .run(application -> {
                            var factory = application.getBean(LockstepConnectionFactory.class);
                            for (PropertyDescriptor one :
                                    BeanUtils.getPropertyDescriptors(LettuceConnectionFactory.class)) {
                                if (one.getReadMethod() != null && !NO_SETTINGS.contains(one.getName())) {
                                    assertThat(one.getReadMethod().invoke(factory))
                                            .as(one.getName())
                                            .isEqualTo(one.getReadMethod().invoke(factory.plain()));
                                }
                            }
                            var blocking = new StringRedisTemplate(factory).opsForValue();
                            var reactive = new ReactiveStringRedisTemplate(factory).opsForValue();
                            blocking.set("key", "x");
                            assertThat(reactive.get("key").block()).isEqualTo("x");
                            factory.lockstep().close(); // shows that neither bypasses it
                            assertThatThrownBy(() -> blocking.get("key"))
                                    .hasMessageContaining("Lockstep instance is closed");
                            assertThatThrownBy(() -> reactive.get("key").block())
                                    .hasMessageContaining("Lockstep instance is closed");
                            if (factory.isClusterAware()) {
                                assertThatThrownBy(
                                                ((ReactiveRedisConnectionFactory) factory)
                                                        ::getReactiveClusterConnection)
                                        .hasMessageContaining("plain()");
                            }
                        });
            }
        }
    }

    @Test
    void eachSetterIsKeptOrRefusedByName() {
        Set<String> kept = Set.of(
                "phase",
                "autoStartup",
                "earlyStartup",
                "convertPipelineAndTxResults",
                "eagerInitialization",
                "shareNativeConnection",
                "validateConnection",
                "shutdownTimeout");
        Map<Class<?>, Object> others = Map.of(int.class, 7, long.class, 7L, String.class, "s3cret");
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            withOwnFactory(redis).run(application -> {
                var factory = application.getBean(LockstepConnectionFactory.class);
                for (PropertyDescriptor one : BeanUtils.getPropertyDescriptors(LettuceConnectionFactory.class)) {
                    if (one.getReadMethod() == null || one.getWriteMethod() == null) {
                        continue;
                    }
                    Object before = one.getReadMethod().invoke(factory);
                    Object other = before instanceof Boolean on
                            ? (Object) !on
                            : others.getOrDefault(one.getPropertyType(), application.getBean(ClientResources.class));
                    one.getWriteMethod().invoke(factory, before);

                    Throwable refusal =
                            catchThrowable(() -> one.getWriteMethod().invoke(factory, other));

                    assertThat(one.getReadMethod().invoke(factory))
                            .as(one.getName())
                            .isEqualTo(kept.contains(one.getName()) ? other : before);
                    if (!kept.contains(one.getName())) {
                        assertThat(refusal)
                                .cause()
                                .hasMessageStartingWith(one.getWriteMethod().getName())
                                .hasMessageNotContaining("s3cret");
                    }
                }
                factory.stop();
                factory.getStandaloneConfiguration().setDatabase(4);
                assertThatThrownBy(factory::start).hasMessageContaining("setDatabase");
            });
        }
    }

    @Test
    void aConnectionThatIsNotSharedMaySelectADatabaseForItself() {
        byte[] key = {'k'};
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            withOwnFactory(redis).run(application -> {
                var factory = application.getBean(LockstepConnectionFactory.class);
                factory.setShareNativeConnection(false);
                try (RedisConnection own = factory.getConnection();
                        RedisConnection other = factory.getConnection()) {
                    own.select(3);
                    own.multi();
                    own.stringCommands().incr(key);
                    own.exec();

                    assertThat(own.stringCommands().incr(key)).isEqualTo(2);
                    assertThat(other.stringCommands().get(key)).isNull();
                }
                assertThat(redis.primary().command("INFO", "keyspace"))
                        .asString()
                        .contains("db3:keys=1");
                await().until(() -> !String.valueOf(redis.primary().command("CLIENT", "LIST"))
                        .contains(" db=3 "));
            });
        }
    }

    @Test
    void aListOfNodesMayBeginWithAReplica() {
        try (LocalDeployment redis = LocalRedis.standalone().replicas(1).start()) {
            LocalServer replica = redis.replicas().get(0);
            var nodes = new RedisStaticMasterReplicaConfiguration(replica.host(), replica.port())
                    .node(redis.primary().host(), redis.primary().port());
            Applications.runner()
                    .withBean(LettuceConnectionFactory.class, () -> new LettuceConnectionFactory(nodes))
                    .run(application -> application
                            .getBean(StringRedisTemplate.class)
                            .opsForValue()
                            .set("key", "x"));

            assertThat(redis.primary().command("GET", "key")).isEqualTo("x");
        }
    }
}
