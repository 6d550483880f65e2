package dev.lockstep.sync.internal.copy.keywise;

import static dev.lockstep.format.internal.command.Resp.ascii;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.copy.keywise.CommandCounts.Unreported;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What a server's counters show of the changes that feeds keep silent about. */
class CommandCountsTest {

    private static CommandCounts counts(int infos, String... once) {
        return CommandCounts.of(new Reply.Bulk(ascii("# Commandstats\r\ncmdstat_info:calls=" + infos + ",usec=1\r\n"
                + Stream.of(once)
                        .map(name -> "cmdstat_" + name + ":calls=1,usec=2\r\n")
                        .collect(Collectors.joining()))));
    }

    @Test
    void eachFeedHasItsOwnSilences() {
        CommandCounts after = counts(2, "flushdb", "pfcount", "xadd", "function|list");
        assertThat(after.unreportedChangesSince(counts(1), ChangeDetection.Kind.TRACKING))
                .isEmpty();
        assertThat(after.unreportedChangesSince(counts(1), ChangeDetection.Kind.EVENTS))
                .containsOnly(Unreported.FLUSH, Unreported.HYPERLOGLOGS);
        assertThat(counts(2, "xgroup|setid", "function|load")
                        .unreportedChangesSince(counts(1), ChangeDetection.Kind.TRACKING))
                .containsOnly(Unreported.STREAMS, Unreported.FUNCTIONS);
        assertThat(counts(2, "swapdb").unreportedChangesSince(counts(1, "swapdb"), ChangeDetection.Kind.TRACKING))
                .isEmpty();
    }

    @Test
    void countersThatWereResetHideAnything() {
        assertThat(counts(1).unreportedChangesSince(counts(9), ChangeDetection.Kind.TRACKING))
                .containsOnly(Unreported.EVERYTHING);
    }
}
