package dev.lockstep.sync.internal.preflight;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.Way;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.source.PsyncOffer;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Only a lasting refusal leads to a copy key by key, and never for a copy that PSYNC has begun. */
class CopyWayTest {

    private static CopyWay.Kind way(PsyncOffer.Verdict verdict, boolean renamed, String... snapshots) {
        return way(Way.AUTO, verdict, renamed, snapshots);
    }

    private static CopyWay.Kind way(Way wanted, PsyncOffer.Verdict verdict, boolean renamed, String... snapshots) {
        List<ShardRecord> records = Stream.of(snapshots)
                .map(snapshot -> new ShardRecord(1, 1, ShardRecord.Phase.LIVE, "h", 0, 0, 0, 0, snapshot, List.of()))
                .toList();
        return CopyWay.of(wanted, new PsyncOffer(verdict, "why"), renamed, records)
                .kind();
    }

    @Test
    void anErrorThatMayPassKeepsTheWay() {
        assertThat(way(PsyncOffer.Verdict.UNKNOWN, false)).isEqualTo(CopyWay.Kind.REPLICA);
        assertThat(way(PsyncOffer.Verdict.UNKNOWN, false, "keywise", "7")).isEqualTo(CopyWay.Kind.REPLICA);
        assertThat(way(PsyncOffer.Verdict.UNKNOWN, false, "keywise")).isEqualTo(CopyWay.Kind.KEYWISE);
    }

    @Test
    void theUserChooses() {
        assertThat(way(Way.PSYNC, PsyncOffer.Verdict.REFUSED, false)).isEqualTo(CopyWay.Kind.PSYNC_REFUSED);
        assertThat(way(Way.PSYNC, PsyncOffer.Verdict.NOT_READY, false, "keywise"))
                .isEqualTo(CopyWay.Kind.REPLICA);
        assertThat(way(Way.KEY_BY_KEY, PsyncOffer.Verdict.OFFERED, true)).isEqualTo(CopyWay.Kind.KEYWISE_CHOSEN);
        assertThat(way(Way.KEY_BY_KEY, PsyncOffer.Verdict.OFFERED, false, "7")).isEqualTo(CopyWay.Kind.CHOSEN_TOO_LATE);
    }

    @Test
    void aRefusalWeakensNoCopyThatWasMeantToBeExact() {
        assertThat(way(PsyncOffer.Verdict.REFUSED, false)).isEqualTo(CopyWay.Kind.KEYWISE);
        assertThat(way(PsyncOffer.Verdict.REFUSED, false, "7")).isEqualTo(CopyWay.Kind.REPLICA_BEGUN);
        assertThat(way(PsyncOffer.Verdict.REFUSED, true)).isEqualTo(CopyWay.Kind.WRONG_NAME);
    }
}
