package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.internal.cache.LockstepCacheAutoConfiguration;
import dev.lockstep.spring.internal.session.RequestSession;
import dev.lockstep.spring.internal.session.SessionFactories;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.cache.autoconfigure.CacheAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;

/** A user's next request, on another process that keeps a cache's values, sees what the previous one put there. */
@Tag("long")
class CachedSessionIT {

    @Test
    void whatAnotherProcessPutIsSeenThoughTheNewsIsHeldUp() {
        try (LocalDeployment servers = LocalRedis.sentinel().links(true).start()) {
            pod(servers)
                    .run(writer -> pod(servers).run(reader -> {
                        cache(writer).put("apple", "old");
                        factory(reader).lockstep().primary().sync().ping(); // opens the connection for its commands
                        List<LinkConnection> others =
                                servers.clientLink(servers.primary()).connections();
                        SimpleMeterRegistry meters = new SimpleMeterRegistry();
                        reader.getBeansOfType(MeterBinder.class).values().forEach(binder -> binder.bindTo(meters));
                        await().atMost(Duration.ofSeconds(20)).until(() -> {
                            cache(reader).get("apple");
                            return nearHits(meters) > 0;
                        });
                        List<LinkConnection> news = new ArrayList<>(
                                servers.clientLink(servers.primary()).connections());
                        news.removeAll(others);
                        news.forEach(LinkConnection::holdReplies);
                        try {
                            RequestSession first = request(factory(writer), null);
                            first.bindToThread();
                            cache(writer).put("apple", "new");
                            RequestSession.unbindFromThread();
                            assertThat(cache(reader).get("apple", String.class))
                                    .as("what others see, who are promised no more than the lease")
                                    .isEqualTo("old");

                            request(factory(reader), null).bindToThread();
                            StringRedisTemplate template = reader.getBean(StringRedisTemplate.class);
                            double hits = nearHits(meters);
                            for (int i = 0; i < 3; i++) {
                                template.opsForValue().increment("visits");
                                template.opsForValue().get("visits");
                                cache(reader).get("apple");
                            }
                            assertThat(nearHits(meters))
                                    .as("after calls for another key")
                                    .isEqualTo(hits + 3);

                            double misses = nearReads(meters, "miss");
                            factory(reader).session().primary().sync().exists("prices::apple");
                            assertThat(cache(reader).get("apple", String.class))
                                    .as("after a read of the key")
                                    .isEqualTo("new");

                            request(factory(reader), first.token()).bindToThread();
                            template.opsForValue().increment("visits");
                            assertThat(cache(reader).get("apple", String.class)).isEqualTo("new");
                            assertThat(nearReads(meters, "miss")).isEqualTo(misses + 2);
                        } finally {
                            RequestSession.unbindFromThread();
                            news.forEach(LinkConnection::release);
                        }
                    }));
        }
    }

    private static double nearHits(SimpleMeterRegistry meters) {
        return nearReads(meters, "hit");
    }

    private static double nearReads(SimpleMeterRegistry meters, String result) {
        return meters.get("lockstep.near.cache.reads")
                .tag("result", result)
                .functionCounter()
                .count();
    }

    private static ApplicationContextRunner pod(LocalDeployment servers) {
        return Applications.runner(servers)
                .withConfiguration(
                        AutoConfigurations.of(CacheAutoConfiguration.class, LockstepCacheAutoConfiguration.class))
                .withUserConfiguration(Caching.class)
                .withPropertyValues(
                        "lockstep.session.propagation=header",
                        "lockstep.near-cache.prices.lease=1m",
                        "lockstep.caching.on-failure=fail");
    }

    private static Cache cache(ApplicationContext pod) {
        return pod.getBean(CacheManager.class).getCache("prices");
    }

    private static RequestSession request(LockstepConnectionFactory only, String token) {
        return new RequestSession(() -> new SessionFactories(only.tokenMatcher(), List.of()), token);
    }

    private static LockstepConnectionFactory factory(ApplicationContext pod) {
        return (LockstepConnectionFactory) pod.getBean(RedisConnectionFactory.class);
    }

    /** An application with caches. */
    @Configuration(proxyBeanMethods = false)
    @EnableCaching
    static class Caching {}
}
