package dev.lockstep.format.internal.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Objects;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CanonicalFormTest {

    @ParameterizedTest
    @CsvSource({
        "SETEX k 5 v, true",
        "PEXPIRE k 5, true",
        "SET k v EX 5, true",
        "SET k v NX PX 5, true",
        "SET k PX NX, false",
        "MSETEX 1 EX 5 PX 7, true",
        "MSETEX 1 EX 5, false",
        "SET k v PXAT 5, false",
        "PEXPIREAT k 5, false",
        "RESTORE k 5 payload, true",
        "RESTORE k 5 payload REPLACE ABSTTL, false",
        "RESTORE k 0 payload REPLACE, false",
        "GETEX k EX 5, true",
        "GETEX k PERSIST, false",
        "HSETEX k FIELDS 1 EX 5, false",
        "INCR k, false",
    })
    void aTimeMayCountFromWhenItWasSent(String line, boolean counts) {
        RespCommand words = RespCommand.of(line.split(" "));
        assertThat(CanonicalForm.hasRelativeExpiry(Objects.requireNonNull(ReplicatedCommand.of(words)), words))
                .isEqualTo(counts);
    }
}
