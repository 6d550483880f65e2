package dev.lockstep.sync.internal.verify.side;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Where a server says that a key is. */
class RedirectTest {

    private static final NodeAddress FROM = new NodeAddress("redis-1.example", 7000);

    private static @Nullable NodeAddress named(String refusal) {
        return Objects.requireNonNull(Redirect.of(refusal, FROM)).address();
    }

    @Test
    void by_an_address_or_a_name() {
        assertThat(named("MOVED 1 10.0.0.2:7001")).isEqualTo(new NodeAddress("10.0.0.2", 7001));
        assertThat(named("ASK 1 redis-2.example:7000")).isEqualTo(new NodeAddress("redis-2.example", 7000));
        assertThat(named("MOVED 1 2001:db8::1:7001")).isEqualTo(new NodeAddress("2001:db8::1", 7001));
    }

    @Test
    void by_a_port_of_the_host_that_was_asked() {
        assertThat(named("MOVED 1 :7001")).isEqualTo(new NodeAddress("redis-1.example", 7001));
        assertThat(named("MOVED 1 :7000")).as("no server sends on to itself").isNull();
    }

    @Test
    void by_a_name_that_nobody_knows() {
        assertThat(named("MOVED 1 ?:7001")).isNull();
        assertThat(Objects.requireNonNull(Redirect.of("ASK 1 ?:7001", FROM)).asking())
                .isTrue();
    }

    @Test
    void another_refusal_is_none() {
        assertThat(Redirect.of("LOADING Redis is loading the dataset in memory", FROM))
                .isNull();
        assertThat(Redirect.of("MOVED nonsense", FROM)).isNull();
    }
}
