package dev.lockstep.sync.internal.copy.preflight;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.Way;
import dev.lockstep.sync.internal.transfer.source.PsyncSupport;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Only a lasting refusal leads to a copy key by key, and never for a copy that PSYNC has begun. */
class CopyMethodTest {

    private static CopyMethod.Kind way(PsyncSupport.Verdict verdict, boolean renamed, String... snapshots) {
        return way(Way.AUTO, verdict, renamed, snapshots);
    }

    private static CopyMethod.Kind way(Way wanted, PsyncSupport.Verdict verdict, boolean renamed, String... snapshots) {
        List<ShardRecord> records = Stream.of(snapshots)
                .map(snapshot ->
                        new ShardRecord(1, 1, ShardRecord.Phase.LIVE, "h", 0, 0, 0, 0, snapshot, List.of(), List.of()))
                .toList();
        return CopyMethod.of(wanted, new PsyncSupport(verdict, "why"), renamed, records)
                .kind();
    }

    @Test
    void anErrorThatMayPassKeepsTheWay() {
        assertThat(way(PsyncSupport.Verdict.UNKNOWN, false)).isEqualTo(CopyMethod.Kind.PSYNC);
        assertThat(way(PsyncSupport.Verdict.UNKNOWN, false, "keywise", "7")).isEqualTo(CopyMethod.Kind.PSYNC);
        assertThat(way(PsyncSupport.Verdict.UNKNOWN, false, "keywise")).isEqualTo(CopyMethod.Kind.KEYWISE);
    }

    @Test
    void theUserChooses() {
        assertThat(way(Way.PSYNC, PsyncSupport.Verdict.REFUSED, false)).isEqualTo(CopyMethod.Kind.PSYNC_REFUSED);
        assertThat(way(Way.PSYNC, PsyncSupport.Verdict.NOT_READY, false, "keywise"))
                .isEqualTo(CopyMethod.Kind.PSYNC);
        assertThat(way(Way.KEY_BY_KEY, PsyncSupport.Verdict.SUPPORTED, true)).isEqualTo(CopyMethod.Kind.KEYWISE_CHOSEN);
        assertThat(way(Way.KEY_BY_KEY, PsyncSupport.Verdict.SUPPORTED, false, "7"))
                .isEqualTo(CopyMethod.Kind.KEYWISE_CHOSEN_TOO_LATE);
    }

    @Test
    void aRefusalWeakensNoCopyThatWasMeantToBeExact() {
        assertThat(way(PsyncSupport.Verdict.REFUSED, false)).isEqualTo(CopyMethod.Kind.KEYWISE);
        assertThat(way(PsyncSupport.Verdict.REFUSED, false, "7")).isEqualTo(CopyMethod.Kind.PSYNC_REVOKED);
        assertThat(way(PsyncSupport.Verdict.REFUSED, true)).isEqualTo(CopyMethod.Kind.WRONG_PSYNC_NAME);
    }
}
