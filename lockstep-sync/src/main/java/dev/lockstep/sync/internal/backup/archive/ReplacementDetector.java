package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.backup.archive.Timeline.Segment;
import dev.lockstep.topology.Message;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Detects that a server with other data has taken the address of a backup's source, and pins the last moment of the former one. One thread
 * at a time may use it.
 *
 * <p>A new replication ID is no evidence, since an idle primary changes it. Nor is a new process, which may have loaded the same data. If
 * both are new, the names of the keys decide.
 */
public final class ReplacementDetector {

    private static final String FILE_NAME = ".servers";

    /** A source with fewer keys may exchange all of them in normal operation. */
    private static final int MIN_SAMPLE_KEYS = 10;

    /** The data counts as the same if one in this many sampled keys is still there. */
    private static final int SAME_DATA_DIVISOR = 10;

    /** The process IDs ({@code run_id}) and replication IDs of the source's primaries. */
    public record Servers(Set<String> runIds, Set<String> replicationIds) {}

    /** The source's servers at the last check. The file stores them as {@code RUN_IDS REPLICATION_IDS}, each joined by commas. */
    private Servers known;

    /** @param backup the folder before this process has recorded anything */
    public ReplacementDetector(BackupFolder backup) {
        this.known = read(backup.folder()).orElseGet(() -> new Servers(Set.of(), latestReplicationIds(backup)));
    }

    private static Optional<Servers> read(Path folder) {
        try {
            String line = String.join("", ChecksummedText.read(folder.resolve(FILE_NAME)));
            String[] fields = ChecksummedText.splitFields(line, 2);
            return Optional.of(new Servers(parseIds(fields[0]), parseIds(fields[1])));
        } catch (IOException | IllegalArgumentException e) {
            return Optional.empty(); // a copy of the folder may lack the file
        }
    }

    private static Set<String> parseIds(String field) {
        return field.equals("-") ? Set.of() : Set.copyOf(List.of(field.split(",", -1)));
    }

    private static String formatIds(Set<String> ids) {
        return ids.isEmpty() ? "-" : String.join(",", ids);
    }

    private static Set<String> latestReplicationIds(BackupFolder backup) {
        return backup.timeline()
                .lastPeriodic()
                .map(segment -> Set.copyOf(segment.last().replicationIds()))
                .orElse(Set.of());
    }

    /** Why the backup is stale, if its source was replaced and the user has not released the moment before that. */
    public static Optional<String> staleReason(BackupFolder backup) {
        return Retention.beforeReplacements(backup.timeline()).stream()
                .findFirst()
                .map(segment -> staleReason(backup.timeline().uniqueName(segment)));
    }

    private static String staleReason(String name) {
        return Message.of("sync.stale.replaced", name).toString();
    }

    /**
     * Looks for a replacement since the last check. Does nothing until the latest moment is from the current servers. May read whole runs.
     */
    public void check(BackupFolder backup, Servers current, Consumer<String> warnings)
            throws IOException, InterruptedException {
        Servers latest = new Servers(current.runIds, latestReplicationIds(backup));
        boolean isLatestFromCurrentServers =
                !latest.replicationIds.isEmpty() && current.replicationIds.containsAll(latest.replicationIds);
        if (latest.equals(known) || !isLatestFromCurrentServers) {
            return;
        }
        if (Collections.disjoint(known.runIds, latest.runIds)) { // all processes are new
            pinReplacements(backup, warnings);
        }
        String line = formatIds(latest.runIds) + " " + formatIds(latest.replicationIds);
        ChecksummedText.write(backup.folder().resolve(FILE_NAME), List.of(line));
        known = latest;
    }

    /** Compares each segment with the next, from the last one that has a known replication ID. */
    private void pinReplacements(BackupFolder backup, Consumer<String> warnings)
            throws IOException, InterruptedException {
        List<Segment> segments = backup.timeline().periodicSegments();
        int lastKnown = segments.size() - 1;
        while (lastKnown >= 0
                && Collections.disjoint(
                        known.replicationIds, segments.get(lastKnown).last().replicationIds())) {
            lastKnown--;
        }
        for (int i = lastKnown; i >= 0 && i + 1 < segments.size(); i++) {
            if (isReplaced(segments.get(i), segments.get(i + 1))) {
                pin(backup, segments.get(i), segments.get(i + 1).firstTime(), warnings);
            }
        }
    }

    private static boolean isReplaced(Segment before, Segment after) throws IOException, InterruptedException {
        // A server that comes back empty is no replacement: the key counts reveal that as a loss.
        long keys = after.first().keyCount();
        boolean isEmptyRestart = keys <= RecordedIncident.SMALL_KEY_COUNT
                && 2 * keys < before.last().keyCount();
        boolean continuesHistory = !Collections.disjoint(before.runs(), after.runs())
                || !Collections.disjoint(
                        before.last().replicationIds(), after.first().replicationIds());
        if (isEmptyRestart || continuesHistory) {
            return false;
        }
        KeySample sample = KeySample.of(before, after.firstTime());
        return sample.size() >= MIN_SAMPLE_KEYS && !sample.isFoundIn(after.runs(), sample.size() / SAME_DATA_DIVISOR);
    }

    private static void pin(BackupFolder backup, Segment before, Instant replacedAt, Consumer<String> warnings)
            throws IOException {
        String name = MomentLog.timestampedName(RecordedIncident.BEFORE_REPLACEMENT_PREFIX, replacedAt);
        List<RecordedMoment> moments = before.readMoments();
        if (!moments.isEmpty() && !backup.hasMomentNamed(name)) {
            String description = "A server with other keys has replaced the source";
            RecordedIncident incident =
                    new RecordedIncident(replacedAt, description, /* lostMostKeys= */ true, LossCandidate.LAST);
            MomentLog.addNamed(backup.folder(), name, moments.getLast(), incident);
            // Mark the backup as stale at once, since the process may end before its next periodic check.
            StaleMarkerFile.write(backup.folder(), staleReason(name));
            warnings.accept("The backup is stale: " + staleReason(name));
        }
    }
}
