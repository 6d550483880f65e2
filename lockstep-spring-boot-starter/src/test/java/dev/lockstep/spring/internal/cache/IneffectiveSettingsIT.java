package dev.lockstep.spring.internal.cache;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.Applications;
import dev.lockstep.spring.internal.cache.ordinary.LockstepCache;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CachingConfigurer;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.cache.interceptor.AbstractCacheResolver;
import org.springframework.cache.interceptor.CacheAspectSupport;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.connection.RedisConnectionFactory;

/** Properties of caches take effect, or the log says why they do not. */
@Execution(ExecutionMode.SAME_THREAD)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(OutputCaptureExtension.class)
@Isolated("It captures the output of the JVM")
class IneffectiveSettingsIT {

    private static final String NEAR = "lockstep.near-cache.idle.entries=10";
    private static final String WARNING = "ignored lockstep.near-cache.idle:";

    private LocalDeployment servers;

    @BeforeAll
    void start() {
        servers = LocalRedis.standalone().start();
    }

    @AfterAll
    void stop() {
        servers.close();
    }

    @ParameterizedTest
    @CsvSource({
        "spring.cache.type=simple, Set spring.cache.type=redis",
        "lockstep.caching.enabled=false, lockstep.caching.enabled is false"
    })
    void anotherPropertyIsNamed(String property, String advice, CapturedOutput output) {
        CachesIT.shop(servers, NEAR, "lockstep.caching.onFailure=fail", property)
                .run(application ->
                        assertThat(output).contains(WARNING, "ignored lockstep.caching.on-failure:", advice));
    }

    @Test
    void aManagerWithoutRedisIsNamed(CapturedOutput output) {
        CachesIT.shop(servers, NEAR)
                .withBean("mine", ConcurrentMapCacheManager.class, () -> new ConcurrentMapCacheManager() {})
                .run(application -> assertThat(output)
                        .contains(
                                WARNING,
                                "the cache manager bean mine is a ConcurrentMapCacheManager",
                                "not a RedisCacheManager. Remove the bean"));
    }

    @Test
    void theManagerOfAConfigurerIsExtended(CapturedOutput output) {
        CachesIT.shop(servers, NEAR).withBean(Configurer.class).run(application -> {
            CacheManager manager = ((AbstractCacheResolver)
                            application.getBean(CacheAspectSupport.class).getCacheResolver())
                    .getCacheManager();
            assertThat(manager).isExactlyInstanceOf(RedisCacheManager.class);
            assertThat(((LockstepCache) manager.getCache("idle")).hasNearCache())
                    .isTrue();
            assertThat(output).contains("cache idle: near cache of 10 entries").doesNotContain(WARNING);
        });
    }

    @Test
    void missingCachesAreNamed(CapturedOutput output) {
        Applications.runner(servers)
                .withConfiguration(AutoConfigurations.of(LockstepCacheAutoConfiguration.class))
                .withPropertyValues(NEAR)
                .run(application -> assertThat(output).contains(WARNING, "@EnableCaching"));
    }

    @Test
    void cachesThatAPostProcessorNeedsAreExchanged(CapturedOutput output) {
        CachesIT.shop(servers, NEAR).withBean(Early.class).run(application -> {
            assertThat(application.getBean(Early.class).caches()).isInstanceOf(LockstepCaches.class);
            assertThat(output).doesNotContain(WARNING);
        });
    }

    @Test
    void anOrdinaryStartHasNoWarning(CapturedOutput output) {
        CachesIT.shop(servers, NEAR).run(application -> {
            assertThat(application).hasNotFailed();
            assertThat(output).doesNotContain(WARNING, "is not eligible for getting processed");
        });
    }

    record Early(CacheManager caches) implements BeanPostProcessor {}

    record Configurer(RedisConnectionFactory factory) implements CachingConfigurer {

        @Override
        public CacheManager cacheManager() {
            return RedisCacheManager.create(factory);
        }
    }
}
