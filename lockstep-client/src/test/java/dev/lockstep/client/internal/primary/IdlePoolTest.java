package dev.lockstep.client.internal.primary;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class IdlePoolTest {
    @Test
    void idleConnectionsAreBoundedAndExpire() {
        List<Integer> closed = new ArrayList<>();
        IdlePool<Integer> pool = new IdlePool<>(closed::add);
        IntStream.rangeClosed(0, IdlePool.MAX_SIZE).forEach(connection -> pool.offer(connection, 0));
        pool.evictExpired(IdlePool.SURPLUS_TIMEOUT_NANOS - 1);
        assertThat(closed).containsExactly(IdlePool.MAX_SIZE);

        pool.evictExpired(IdlePool.CORE_TIMEOUT_NANOS - 1);
        assertThat(closed).hasSize(IdlePool.MAX_SIZE + 1 - IdlePool.CORE_SIZE);
        assertThat(pool.poll(any -> true).connection()).isEqualTo(IdlePool.MAX_SIZE - 1);

        pool.evictExpired(IdlePool.CORE_TIMEOUT_NANOS);
        assertThat(closed).hasSize(IdlePool.MAX_SIZE);
    }
}
