package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.RespCommand;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The advice that follows a server's error. */
class ServerConnectionTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            NOPERM no permissions to run dump | ; grant the user permission to run DUMP
            NOPERM No permissions to access a key | '; grant the user access to the data keys and to Lockstep''s metadata keys (~lockstep:*)'
            EXECABORT Transaction discarded because of: NOPERM no permissions to run exec | ''
            ERR syntax error | ''
            """)
    void adviceNamesOnlyARightThatIsMissing(String error, String advice) {
        assertThat(ServerConnection.advice(RespCommand.of("DUMP", "key"), new Reply.Failure(error)))
                .isEqualTo(advice);
    }
}
