package dev.lockstep.spring.internal.connection;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.springframework.data.redis.connection.lettuce.LettucePoolingClientConfiguration;

class TransactionLimitTest {
    @Test
    void aCallerPassesThePoolsSizeOnlyWithoutAPermit() {
        TransactionLimit limit = TransactionLimit.of(LettucePoolingClientConfiguration.defaultConfiguration());
        assertThat(IntStream.range(0, 10_000).filter(caller -> limit.acquire())).hasSize(8);
        limit.release();
        assertThat(limit.acquire()).isTrue();
    }
}
