package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Durability;
import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.QueryTimeoutException;
import org.springframework.data.redis.RedisConnectionFailureException;
import org.springframework.data.redis.connection.Message;
import org.springframework.data.redis.connection.ReactiveRedisConnectionFactory;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.stream.Consumer;
import org.springframework.data.redis.connection.stream.MapRecord;
import org.springframework.data.redis.connection.stream.ReadOffset;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.KeyExpirationEventMessageListener;
import org.springframework.data.redis.listener.ReactiveRedisMessageListenerContainer;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;
import org.springframework.data.redis.stream.StreamReceiver;

/** Listeners of streams, messages and keyspace events continue by themselves when the servers are back. */
@Tag("long")
@Timeout(180) // of a reader that hangs
class StreamsIT {

    private static final Duration SOON = Duration.ofSeconds(60);
    private static final StreamOffset<String> ALL = StreamOffset.fromStart("orders");
    private static final StreamOffset<String> OURS = StreamOffset.create("orders", ReadOffset.lastConsumed());

    /** What each listener has heard, by its name. */
    private final Map<String, Queue<String>> heard = new ConcurrentHashMap<>();

    private void hears(String listener, String what) {
        heard.computeIfAbsent(listener, name -> new ConcurrentLinkedQueue<>()).add(what);
    }

    private void hears(String listener, MapRecord<String, ?, ?> order) {
        hears(listener, String.valueOf(order.getValue().get("number")));
    }

    private static void order(StringRedisTemplate template, int number) {
        template.opsForStream().add("orders", Map.of("number", "" + number));
    }

    private static StringRedisTemplate withGroups(BeanFactory application, String... groups) {
        StringRedisTemplate template = application.getBean(StringRedisTemplate.class);
        order(template, 0);
        for (String group : groups) {
            template.opsForStream().createGroup("orders", ReadOffset.from("0"), group);
        }
        return template;
    }

    @Test
    void allListenersGoOnAfterAnOutageThatIsLongerThanAnyCall() {
        try (LocalDeployment servers = LocalRedis.sentinel().start()) {
            Applications.runner(servers)
                    .withUserConfiguration(Listening.class)
                    .withPropertyValues("lockstep.timeout=1s", "spring.data.redis.timeout=1s")
                    .run(application -> {
                        StringRedisTemplate template = withGroups(application, "one", "other");
                        var listeners = application.getBean(StreamMessageListenerContainer.class);
                        listen(listeners);
                        listenReactively(application);
                        List<String> streams = List.of("listener", "group", "receiver", "reactive group");
                        await().atMost(SOON).until(() -> heard.keySet().containsAll(streams));

                        List<LocalServer> all = List.copyOf(servers.dataNodes());
                        all.forEach(LocalServer::kill);
                        // A write that leaves before the client sees the closed connection fails as one of unknown
                        // outcome.
                        assertThatThrownBy(() -> order(template, 1))
                                .isInstanceOfAny(RedisConnectionFailureException.class, QueryTimeoutException.class);
                        for (int i = 0; i < 3; i++) {
                            assertThatThrownBy(() -> order(template, 1))
                                    .isInstanceOf(RedisConnectionFailureException.class);
                        }
                        all.forEach(LocalServer::restart);

                        await().atMost(SOON).ignoreExceptions().until(() -> {
                            order(template, 2);
                            return true;
                        });
                        for (String stream : streams) {
                            await(stream)
                                    .atMost(SOON)
                                    .until(() -> heard.get(stream).contains("2"));
                        }
                        Queue<String> expired = application.getBean(Listening.class).expired;
                        for (Queue<String> messages : List.of(
                                expired,
                                heard.computeIfAbsent("channel", name -> new ConcurrentLinkedQueue<>()),
                                heard.computeIfAbsent("container", name -> new ConcurrentLinkedQueue<>()))) {
                            await().atMost(SOON).ignoreExceptions().until(() -> {
                                template.convertAndSend("news", "hello");
                                template.opsForValue().set("brief", "1", Duration.ofMillis(10));
                                template.hasKey("brief");
                                return !messages.isEmpty();
                            });
                        }
                    });
        }
    }

    @Test
    void aReceiverKeepsItsOrderWhileItAcknowledgesAndMayBlockToDoSo() {
        try (LocalDeployment servers = LocalRedis.cluster().replicas(0).start()) {
            Applications.runner(servers).run(application -> {
                StringRedisTemplate template = withGroups(application, "async", "blocking");
                IntStream.range(1, 3000).forEach(number -> order(template, number));
                var factory = application.getBean(ReactiveRedisConnectionFactory.class);
                var streams = new ReactiveStringRedisTemplate(factory).opsForStream();
                var receiver = StreamReceiver.create(
                        factory,
                        StreamReceiver.StreamReceiverOptions.builder()
                                .batchSize(100)
                                .build());

                var numbers = receiver.receive(Consumer.from("async", "me"), OURS)
                        .concatMap(order -> streams.acknowledge("async", order)
                                .thenReturn(Integer.valueOf(order.getValue().get("number"))))
                        .take(3000, false)
                        .collectList();
                var acknowledged = receiver.receive(Consumer.from("blocking", "me"), OURS)
                        .map(order -> streams.acknowledge("blocking", order).block(SOON))
                        .take(200, false)
                        .collectList();

                assertThat(numbers.block(SOON)).isSorted();
                assertThat(acknowledged.block(SOON)).containsOnly(1L);
            });
        }
    }

    @SuppressWarnings("unchecked")
    private void listen(StreamMessageListenerContainer<?, ?> container) {
        var listeners = (StreamMessageListenerContainer<String, MapRecord<String, String, String>>) container;
        listeners.receive(ALL, order -> hears("listener", order));
        listeners.receive(Consumer.from("one", "me"), OURS, order -> hears("group", order));
    }

    private void listenReactively(BeanFactory application) {
        ReactiveRedisConnectionFactory factory = application.getBean(ReactiveRedisConnectionFactory.class);
        var receiver = StreamReceiver.create(factory);
        receiver.receive(ALL).subscribe(order -> hears("receiver", order));
        receiver.receive(Consumer.from("other", "me"), OURS).subscribe(order -> hears("reactive group", order));
        application
                .getBean(ReactiveStringRedisTemplate.class)
                .listenToChannel("news")
                .subscribe(message -> hears("channel", message.getMessage()));
        new ReactiveRedisMessageListenerContainer(factory)
                .receive(ChannelTopic.of("news"))
                .subscribe(message -> hears("container", message.getMessage()));
    }

    @Test
    @SuppressWarnings("unchecked") // Spring Data takes an array of a generic type
    void whoeverAcknowledgesWhileThePrimaryDiesGoesOn() {
        try (LocalDeployment servers = LocalRedis.sentinel().links(true).start()) {
            Applications.runner(servers)
                    .withUserConfiguration(Listening.class)
                    .withPropertyValues("lockstep.timeout=60s")
                    .run(application -> {
                        StringRedisTemplate template = withGroups(application, "one", "other");
                        ReactiveStringRedisTemplate reactive = application.getBean(ReactiveStringRedisTemplate.class);
                        var sent = template.opsForStream().read(Consumer.from("one", "me"), OURS);
                        var also = reactive.opsForStream()
                                .read(Consumer.from("other", "me"), OURS)
                                .collectList()
                                .block();
                        application
                                .getBean(Lockstep.class)
                                .primary()
                                .writing(Durability.allReplicas())
                                .sync()
                                .set("now", "all know who was sent what");
                        LocalServer primary = servers.primary();
                        servers.clientLink(primary).connections().forEach(LinkConnection::holdReplies);

                        var acknowledged = CompletableFuture.runAsync(
                                () -> template.opsForStream().acknowledge("one", sent.get(0)));
                        var alsoAcknowledged = reactive.opsForStream()
                                .acknowledge("other", also.get(0))
                                .toFuture();
                        await().atMost(SOON).until(() -> primary.calls("xack") >= 2);
                        primary.kill();

                        acknowledged.join();
                        alsoAcknowledged.join();
                        for (String group : List.of("one", "other")) {
                            assertThat(template.opsForStream()
                                            .pending("orders", group)
                                            .getTotalPendingMessages())
                                    .isZero();
                        }
                    });
        }
    }

    @Test
    void reactiveReadsMissNothingWhileThePrimaryIsReplaced() {
        try (LocalDeployment servers = LocalRedis.sentinel().start()) {
            Applications.runner(servers)
                    .withPropertyValues("lockstep.timeout=60s", "lockstep.durability.replicas=1")
                    .run(application -> {
                        StringRedisTemplate template = withGroups(application, "group");
                        var receiver = StreamReceiver.create(application.getBean(ReactiveRedisConnectionFactory.class));
                        receiver.receive(ALL).subscribe(order -> hears("receiver", order));
                        receiver.receive(Consumer.from("group", "me"), OURS)
                                .subscribe(order -> hears("group", order)); // what was sent last may be pending
                        for (int i = 1; i < 300; i++) {
                            if (i == 100) {
                                servers.primary().kill();
                            }
                            int number = i;
                            await().atMost(SOON).ignoreExceptions().until(() -> {
                                order(template, number); // again, if nobody knows what became of it
                                return true;
                            });
                        }
                        List<String> all = IntStream.range(0, 300)
                                .mapToObj(Integer::toString)
                                .toList();
                        await().atMost(SOON).until(() -> heard.get("receiver").containsAll(all));
                        await().atMost(SOON).until(() -> heard.get("group").contains("299"));
                    });
        }
    }

    /** Listens as an application does. */
    @Configuration(proxyBeanMethods = false)
    static class Listening {

        final Queue<String> expired = new ConcurrentLinkedQueue<>();

        @Bean(initMethod = "start", destroyMethod = "stop")
        StreamMessageListenerContainer<String, MapRecord<String, String, String>> streams(
                RedisConnectionFactory factory) {
            return StreamMessageListenerContainer.create(factory);
        }

        @Bean
        RedisMessageListenerContainer messages(RedisConnectionFactory factory) {
            RedisMessageListenerContainer container = new RedisMessageListenerContainer();
            container.setConnectionFactory(factory);
            return container;
        }

        @Bean
        KeyExpirationEventMessageListener expired(RedisMessageListenerContainer messages) {
            return new KeyExpirationEventMessageListener(messages) {
                @Override
                public void onMessage(Message message, byte[] pattern) {
                    expired.add(message.toString());
                }
            };
        }
    }
}
