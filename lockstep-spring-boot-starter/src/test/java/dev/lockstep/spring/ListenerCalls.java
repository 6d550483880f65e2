package dev.lockstep.spring;

import static dev.lockstep.spring.Calls.b;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.PatternTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;
import org.springframework.data.redis.listener.Topic;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;
import org.springframework.data.redis.stream.StreamMessageListenerContainer.StreamMessageListenerContainerOptions;

/** Listeners of messages and of streams. */
final class ListenerCalls {

    private ListenerCalls() {}

    static void addTo(Map<String, ThrowingConsumer<Calls>> all) {
        for (Topic topic : List.of(new ChannelTopic("news"), new PatternTopic("n*s"))) {
            all.put("listener of " + topic.getTopic(), calls -> listen(calls, topic));
        }
        all.put("reactive listener", calls -> {
            var messages = new ReactiveStringRedisTemplate(calls.factory)
                    .listenToChannelLater("later")
                    .block(Calls.LIMIT);
            var heard = messages.map(message -> message.getMessage())
                    .take(2)
                    .collectList()
                    .toFuture();
            calls.template.convertAndSend("later", "Grüße");
            calls.template.convertAndSend("later", "");
            calls.see(() -> heard.get(Calls.LIMIT.toSeconds(), TimeUnit.SECONDS));
        });
        all.put(
                "connection that listens",
                calls -> calls.onConnection(c -> {
                    c.subscribe((message, pattern) -> {}, b("one"), b("two"));
                    calls.run(() -> c.subscribe((message, pattern) -> {}, b("three")));
                    var subscription = c.getSubscription();
                    subscription.unsubscribe(b("one"));
                    calls.see(subscription::getChannels);
                    calls.see(c::isSubscribed);
                    subscription.unsubscribe();
                    calls.see(c::isSubscribed);
                    calls.run(() -> subscription.subscribe(b("one")));
                }));
        all.put("listener of a stream", calls -> {
            BlockingQueue<Object> heard = new LinkedBlockingQueue<>();
            var container = StreamMessageListenerContainer.create(
                    calls.factory,
                    StreamMessageListenerContainerOptions.builder()
                            .pollTimeout(Duration.ofMillis(100))
                            .errorHandler(heard::add)
                            .build());
            container.receive(StreamOffset.fromStart("orders"), entry -> heard.add(entry.getValue()));
            container.start();
            try {
                for (String value : List.of("Grüße", "")) {
                    calls.template.opsForStream().add("orders", Map.of("f", value));
                    seeNext(calls, heard);
                }
                calls.template.opsForValue().set("orders", "no stream");
                seeNext(calls, heard);
            } finally {
                container.stop();
            }
        });
    }

    private static void listen(Calls calls, Topic topic) throws Exception {
        BlockingQueue<Object> heard = new LinkedBlockingQueue<>();
        var container = new RedisMessageListenerContainer();
        container.setConnectionFactory(calls.factory);
        container.setMaxSubscriptionRegistrationWaitingTime(Calls.LIMIT.toMillis());
        container.addMessageListener(
                (message, pattern) -> heard.add(Arrays.asList(pattern, message.getChannel(), message.getBody())),
                topic);
        container.afterPropertiesSet();
        try {
            for (byte[] body : List.of(b("Grüße"), b(""), new byte[] {0, -1})) {
                container.start();
                calls.other.convertAndSend("news", "on other servers");
                calls.onConnection(c -> c.publish(b("news"), body));
                seeNext(calls, heard);
                container.stop();
                calls.see(container::isListening);
            }
        } finally {
            container.destroy();
        }
    }

    private static void seeNext(Calls calls, BlockingQueue<Object> heard) throws InterruptedException {
        Object next = heard.poll(Calls.LIMIT.toSeconds(), TimeUnit.SECONDS);
        assertThat(next).as("what the listener heard").isNotNull();
        calls.see(() -> next);
    }
}
