package dev.lockstep.client.internal.lettuce;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.internal.NetworkThreads;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.RedisCommand;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class FacadeTest {

    @Test
    void aMultiMayFailOnAnotherThreadWhileTheCallerAddsCommands() throws InterruptedException {
        AtomicReference<RedisCommand<?, ?, ?>> multi = new AtomicReference<>();
        AtomicBoolean done = new AtomicBoolean();
        RuntimeException lost = new IllegalStateException("the connection was lost");
        Thread eventLoop = new Thread(() -> {
            while (!done.get()) {
                RedisCommand<?, ?, ?> command = multi.getAndSet(null);
                if (command != null) {
                    command.completeExceptionally(lost);
                }
            }
        });
        Dispatcher dispatcher = command -> {
            if (command.getType() == CommandType.MULTI) {
                multi.set(command);
            }
        };
        eventLoop.start();
        try (NetworkThreads threads = NetworkThreads.start(2);
                Facade<String, String> facade = Facade.over(
                        dispatcher,
                        StringCodec.UTF8,
                        Duration.ofSeconds(1)::toNanos,
                        ClientOptions.create(),
                        threads.resources())) {
            for (int round = 0; round < 300; round++) {
                facade.async().multi();
                for (int commands = 0; facade.isMulti() && commands < 2_000; commands++) {
                    facade.async().get("key");
                }
                facade.async().discard();
                assertThat(facade.isMulti()).isFalse();
            }
        } finally {
            done.set(true);
            eventLoop.join();
        }
    }
}
