package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.connection.Message;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.KeyExpirationEventMessageListener;
import org.springframework.data.redis.listener.PatternTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** Applications that start before their servers, and hear from then on what they asked for. */
@Timeout(value = 3, unit = TimeUnit.MINUTES) // a start that waited for the servers would take ten
@Tag("long")
class StartIT {

    private static final Duration SOON = Duration.ofSeconds(60);

    @Test
    void listenersBeginToListenWhenTheServersCome() {
        try (LocalDeployment servers = LocalRedis.sentinel().start()) {
            ApplicationContextRunner runner = Applications.runner(servers)
                    .withUserConfiguration(Listening.class)
                    .withPropertyValues("lockstep.timeout=10m");
            List<LocalServer> all = List.copyOf(servers.servers());
            all.forEach(LocalServer::kill);
            runner.run(application -> {
                assertThat(application).hasNotFailed();
                Queue<String> heard = application.getBean(Listening.class).heard;
                StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
                application
                        .getBean(ReactiveStringRedisTemplate.class)
                        .listenToChannel("news")
                        .subscribe(message -> heard.add("reactive"));

                all.forEach(LocalServer::restart);

                await().atMost(SOON).until(() -> {
                    template.convertAndSend("news", "hello");
                    return heard.containsAll(List.of("news", "ne*", "reactive"));
                });
                hearsOfExpiredKeys(template, heard, "first");

                servers.primary().kill();

                hearsOfExpiredKeys(template, heard, "second");
            });
        }
    }

    /** Servers tell of that only if they are asked to, each by itself. */
    private static void hearsOfExpiredKeys(StringRedisTemplate template, Queue<String> heard, String key) {
        await().atMost(SOON).until(() -> {
            template.opsForValue().set(key, "1", Duration.ofMillis(50));
            template.hasKey(key);
            return heard.contains(key);
        });
    }

    /** Hears of news, and of keys that have expired. */
    @Configuration(proxyBeanMethods = false)
    static class Listening {

        final Queue<String> heard = new ConcurrentLinkedQueue<>();

        @Bean
        RedisMessageListenerContainer listeners(RedisConnectionFactory factory) {
            RedisMessageListenerContainer container = new RedisMessageListenerContainer();
            container.setConnectionFactory(factory);
            container.addMessageListener((message, pattern) -> heard.add("news"), new ChannelTopic("news"));
            container.addMessageListener((message, pattern) -> heard.add("ne*"), new PatternTopic("ne*"));
            return container;
        }

        @Bean
        KeyExpirationEventMessageListener expired(RedisMessageListenerContainer listeners) {
            return new KeyExpirationEventMessageListener(listeners) {
                @Override
                public void onMessage(Message message, byte[] pattern) {
                    heard.add(message.toString());
                }
            };
        }
    }
}
