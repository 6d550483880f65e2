package dev.lockstep.spring.internal.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Sinks;
import reactor.core.scheduler.Scheduler;

class CallbackThreadsTest {

    private final Scheduler thread = new CallbackThreads().next();
    private final Queue<Integer> received = new ConcurrentLinkedQueue<>();

    private void subscribe(Publisher<Integer> reply) {
        Flux.from(CallbackThreads.publishOn(reply, thread)).limitRate(1).subscribe(received::add);
    }

    @Test
    void repliesThatWaitForABusyThreadKeepTheirOrder() {
        CompletableFuture<Void> busy = new CompletableFuture<>();
        thread.schedule(busy::join);
        Sinks.One<Integer> first = Sinks.one();
        Sinks.Many<Integer> second = Sinks.many().unicast().onBackpressureBuffer();
        subscribe(first.asMono());
        subscribe(second.asFlux());

        first.tryEmitValue(1).orThrow();
        second.tryEmitNext(2).orThrow();
        // These arrive during the subscription, on its thread.
        subscribe(Flux.range(3, 997));
        subscribe(Mono.just(1_000));
        busy.complete(null);

        await().until(() -> received.size() == 1_000);
        assertThat(received)
                .containsExactlyElementsOf(
                        IntStream.rangeClosed(1, 1_000).boxed().toList());
    }
}
