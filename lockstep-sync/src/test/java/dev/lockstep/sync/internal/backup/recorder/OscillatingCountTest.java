package dev.lockstep.sync.internal.backup.recorder;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment;
import dev.lockstep.sync.internal.backup.archive.ShardSlots;
import dev.lockstep.topology.Position;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A scan deletes 5,000 keys, while 2,000 others come and go every 25 s, faster than it deletes. */
class OscillatingCountTest {

    @ParameterizedTest
    @ValueSource(ints = {3, 45, 130})
    void theNamedMomentPrecedesTheDeletion(int seconds) {
        for (int start = 30; start < 400; start += 7) {
            List<KeyCountDropDetector.Loss> losses = new ArrayList<>();
            KeyCountDropDetector detector = new KeyCountDropDetector(losses::add);
            for (int second = 0; second < start + seconds + 8; second++) {
                long deleted = 5_000L * Math.max(0, Math.min(seconds, second - start)) / seconds;
                long keys = 5_000 - deleted + Math.round(1_000 * (1 - Math.cos(second / 4.0)));
                detector.add(new RecordedMoment(
                        Instant.ofEpochSecond(second),
                        List.of(new RecordedMoment.ShardState(
                                new Position("a".repeat(40), second), ShardSlots.ALL, keys))));
            }
            detector.reportIfEnded(Instant.MAX);

            Map<LossCandidate, KeyCountSeries.Sample> candidates = losses.get(0).candidates();
            long preferred = candidates.values().iterator().next().time().getEpochSecond() - start;
            assertThat(preferred).as("start %d: %s", start, candidates).isBetween(seconds == 3 ? -2L : -330L, 0L);
            assertThat(losses.get(0).latestCandidate().time().getEpochSecond())
                    .as("start %d: %s", start, candidates)
                    .isGreaterThanOrEqualTo(start - 2);
        }
    }
}
