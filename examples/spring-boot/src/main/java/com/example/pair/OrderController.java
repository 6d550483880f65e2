package com.example.pair;

import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.ApplicationRunner;
import org.springframework.data.redis.connection.stream.Consumer;
import org.springframework.data.redis.connection.stream.ReadOffset;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.core.ListOperations.MoveFrom;
import org.springframework.data.redis.core.ListOperations.MoveTo;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;
import org.springframework.data.redis.stream.StreamMessageListenerContainer.StreamReadRequest;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Hands orders to a stream listener, and mails to a BLMOVE worker. A request ends when its consumer has got the message. */
@RestController
class OrderController implements ApplicationRunner {

    /** Shorter than a command timeout of 500 ms, which with Lettuce also ends a blocking command. */
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(250);

    private static final long RETRY_NANOS = 100_000_000;
    private static final long DELIVERY_TIMEOUT_SECONDS = 10;

    private final StringRedisTemplate redis;
    private final String stream;
    private final String queue;
    private final Map<String, CompletableFuture<String>> undelivered = new ConcurrentHashMap<>();

    OrderController(StringRedisTemplate redis, @Value("${spring.application.name}") String application) {
        this.redis = redis;
        this.stream = application + ":orders:{0}";
        this.queue = application + ":mails:{0}";
    }

    /** Starts the consumers, which run until the process ends. */
    @Override
    public void run(ApplicationArguments arguments) {
        redis.opsForStream().createGroup(stream, "warehouse");
        var container = StreamMessageListenerContainer.create(
                redis.getRequiredConnectionFactory(),
                StreamMessageListenerContainer.StreamMessageListenerContainerOptions.builder()
                        .pollTimeout(POLL_TIMEOUT)
                        .build());
        container.register(
                StreamReadRequest.builder(StreamOffset.create(stream, ReadOffset.lastConsumed()))
                        .consumer(Consumer.from("warehouse", "listener"))
                        .autoAcknowledge(true)
                        .cancelOnError(e -> false)
                        .errorHandler(e -> LockSupport.parkNanos(RETRY_NANOS))
                        .build(),
                order -> delivered(order.getValue().get("id")));
        container.start();
        new Thread(this::sendMails, "mail-worker").start();
    }

    private void sendMails() {
        while (true) {
            try {
                // Spring Data would round the timeout of BLPOP up to a second.
                delivered(redis.opsForList()
                        .move(MoveFrom.fromHead(queue), MoveTo.toTail(queue + ":sent"), POLL_TIMEOUT));
            } catch (RuntimeException e) {
                LockSupport.parkNanos(RETRY_NANOS);
            }
        }
    }

    @PostMapping("/orders")
    CompletableFuture<String> order() {
        String id = UUID.randomUUID().toString();
        return deliver(id, () -> redis.opsForStream().add(stream, Map.of("id", id)));
    }

    @PostMapping("/mails")
    CompletableFuture<String> mail() {
        String id = UUID.randomUUID().toString();
        return deliver(id, () -> redis.opsForList().rightPush(queue, id));
    }

    private CompletableFuture<String> deliver(String id, Runnable publish) {
        CompletableFuture<String> delivery = new CompletableFuture<>();
        undelivered.put(id, delivery);
        try {
            publish.run();
        } catch (RuntimeException e) {
            undelivered.remove(id);
            throw e;
        }
        return delivery.orTimeout(DELIVERY_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .whenComplete((result, failure) -> undelivered.remove(id));
    }

    private void delivered(@Nullable String id) {
        CompletableFuture<String> delivery = id == null ? null : undelivered.remove(id);
        if (delivery != null) {
            delivery.complete("delivered");
        }
    }
}
