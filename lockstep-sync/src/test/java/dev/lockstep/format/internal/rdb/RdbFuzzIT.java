package dev.lockstep.format.internal.rdb;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

@Timeout(300)
@Tag("long")
@Isolated // it keeps a core busy
@Execution(ExecutionMode.SAME_THREAD)
class RdbFuzzIT {

    private static final Logger LOG = LoggerFactory.getLogger(RdbFuzzIT.class);

    @ParameterizedTest
    @CsvSource({"17, 4"})
    void damageIsToldOrWalkedOver(int format, long seed) throws Exception {
        byte[] whole = new RdbSamples(seed, 3, 30).snapshot(new RdbFormat(format), true);
        RdbFuzz fuzz = new RdbFuzz(whole, seed);
        fuzz.run(4_000);
        LOG.info("Form {}, {} bytes: {} walked over, {} refused", format, whole.length, fuzz.walked(), fuzz.refused());
        assertThat(fuzz.walked()).isGreaterThan(100);
        assertThat(fuzz.refused()).isGreaterThan(1_000);
    }

    @Tag("full")
    @ParameterizedTest
    @CsvSource({"10, 1", "13, 2", "80, 3", "82, 5"})
    void formatVariants(int format, long seed) throws Exception {
        damageIsToldOrWalkedOver(format, seed);
    }
}
