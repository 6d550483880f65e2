package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.resource.EventLoopGroupProvider;
import io.lettuce.core.resource.Transports;
import io.netty.channel.EventLoopGroup;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class NetworkThreadsTest {

    @Test
    void eventLoopsOutliveTheLastClientAndEndWithTheirOwner() throws Exception {
        EventLoopGroup loops;
        try (NetworkThreads threads = NetworkThreads.start(2)) {
            EventLoopGroupProvider provider = threads.resources().eventLoopGroupProvider();
            loops = provider.allocate(Transports.eventLoopGroupClass()); // as a client does
            provider.release(loops, 0, 0, TimeUnit.MILLISECONDS);
            assertThat(loops.isShuttingDown()).isFalse();
            threads.endTimers();
            assertThat(threads.resources().eventExecutorGroup().isTerminated()).isTrue();
            assertThat(loops.isShuttingDown()).isFalse();
        }
        assertThat(loops.isTerminated()).isTrue();
    }
}
