package dev.lockstep.sync.internal.transfer.server;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Any error is a refusal, unless it is known to pass. */
class CommandProbeTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            REFUSAL             | NOPERM this user has no permissions to run the 'psync' command
            REFUSAL             | ERR unknown command 'PSYNC'
            REFUSAL             | ERR Unknown subcommand or wrong number of arguments for 'PAUSE'. Try CLIENT HELP
            REFUSAL_IF_IT_STAYS | ERR Command disallowed
            REFUSAL_IF_IT_STAYS | ERR command psync not support for normal user
            REFUSAL_IF_IT_STAYS | NOPROTO unsupported protocol version
            REFUSAL_IF_IT_STAYS | NO
            PASSES              | LOADING Redis is loading the dataset in memory
            PASSES              | BUSY Redis is busy running a script
            PASSES              | NOMASTERLINK Can't SYNC while not connected with my master
            PASSES              | NOMASTERLINK Can't SYNC while failing over
            PASSES              | MASTERDOWN Link with MASTER is down
            PASSES              | CLUSTERDOWN The cluster is down
            PASSES              | OOM command not allowed when used memory > 'maxmemory'.
            PASSES              | NOAUTH Authentication required.
            PASSES              | ERR max number of clients reached
            PASSES              | ERR Connection timed out
            PASSES              | ERR proxy timeout
            PASSES              | upstream failure
            """)
    void anErrorMeans(CommandProbe.ErrorKind meaning, String error) {
        assertThat(CommandProbe.classify(error)).isEqualTo(meaning);
    }
}
