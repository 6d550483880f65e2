package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ErrorCodeTest {

    @ParameterizedTest
    @CsvSource({
        "MOVED 7 127.0.0.1:7000, MOVED, true, true",
        "ASK 7 127.0.0.1:7000, ASK, true, true",
        "TRYAGAIN Multiple keys request during rehashing of slot, TRYAGAIN, true, true",
        "CLUSTERDOWN The cluster is down, CLUSTERDOWN, true, true",
        "LOADING, LOADING, true, true",
        "MASTERDOWN Link with MASTER is down, MASTERDOWN, true, true",
        "BUSY Redis is busy running a script, BUSY, true, true",
        "READONLY You can't write against a read only replica., READONLY, true, false",
        "NOREPLICAS Not enough good replicas to write., NOREPLICAS, true, false",
        "MISCONF Errors writing to the AOF file, MISCONF, true, false",
        "EXECABORT Transaction discarded because of: OOM command not allowed, OOM, true, false",
        "EXECABORT Transaction discarded because of previous errors., OTHER, false, false",
        "BUSYKEY Target key name already exists., OTHER, false, false",
        "NOAUTH Authentication required., NOAUTH, false, false",
        "NOPERM this user has no permissions, NOPERM, false, false",
        "ERR OOM is no code here, OTHER, false, false",
        "'', OTHER, false, false",
        ", OTHER, false, false",
    })
    void the_first_word_says_whether_a_retry_may_help(String error, ErrorCode code, boolean passing, boolean forReads) {
        assertThat(ErrorCode.of(error)).isEqualTo(code);
        assertThat(code.isTransient()).isEqualTo(passing);
        assertThat(code.isTransientForReads()).isEqualTo(forReads);
    }
}
