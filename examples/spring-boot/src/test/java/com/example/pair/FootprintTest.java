package com.example.pair;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FootprintTest {

    @ParameterizedTest
    @CsvSource({
        "threads, 20, 45, 70, true",
        "descriptors, 20, 28, 36, true",
        "threads, 20, 200, 200, false",
        "io.lettuce.core.protocol.DefaultEndpoint, 0, 8, 16, true",
        "java.lang.String, 9000, 9100, 9200, false",
        "java.lang.String, 9000, 9200, 9400, true",
        "dev.lockstep.topology.HistoryGraph$Edge, 6, 31, 56, false",
        "dev.lockstep.topology.Position, 6, 31, 56, true"
    })
    void findsSteadyGrowth(String name, long first, long second, long third, boolean grows) {
        assertThat(Footprint.growing("proxy", with(name, first), with(name, second), with(name, third)))
                .hasSize(grows ? 1 : 0);
    }

    private static Footprint with(String name, long count) {
        return new Footprint(Map.of(name, count), 0);
    }
}
