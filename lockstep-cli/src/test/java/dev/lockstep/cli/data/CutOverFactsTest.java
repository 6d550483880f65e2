package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Deployment;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CutOverFactsTest {

    @ParameterizedTest
    @CsvSource({
        "redis://mover:secret@old:6379, redis://mover:@old:6379",
        "redis://:secret@old:6379, redis://old:6379",
        "redis-sentinel://old:26379?sentinelPassword=secret#main, redis-sentinel://old:26379#main",
        "redis-sentinel://old:26379?sentinelUsername=ann&sentinelPassword=secret#main, redis-sentinel://old:26379?sentinelUsername=ann#main"
    })
    void theCommandThatReopensTheSourceHasNoMaskForAPassword(String uri, String printed) {
        assertThat(CutOverFacts.withoutPasswords(Deployment.parse(uri).toString()))
                .isEqualTo(printed);
    }
}
