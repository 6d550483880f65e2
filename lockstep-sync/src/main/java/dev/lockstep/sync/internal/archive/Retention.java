package dev.lockstep.sync.internal.archive;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Deletes the moments of a backup that are too old, and the runs that no other moment needs. */
public final class Retention {

    private Retention() {}

    /**
     * Never deletes the latest sound moment, and nothing while there is none.
     *
     * @param written the runs that are being written
     * @return the runs that it has deleted
     */
    public static List<Path> apply(BackupFolder backup, Instant horizon, Set<Path> written) throws IOException {
        Timeline.Stretch latest = backup.timeline().latest().orElse(null);
        if (latest == null) {
            return List.of();
        }
        List<Timeline.Stretch> kept = backup.timeline()
                .all()
                .filter(one -> one.equals(latest) || !one.last().time().isBefore(horizon))
                .toList();
        // The moments go first, so that none is ever without its runs. The last file may be being written.
        Path lastFile = backup.lastMomentFile();
        for (MomentFile file : backup.momentFiles()) {
            if (file.last().time().isBefore(horizon)
                    && !file.equals(latest.file())
                    && !file.path().equals(lastFile)) {
                Files.deleteIfExists(file.path());
            }
        }
        List<Path> deleted = new ArrayList<>();
        for (Run run : backup.runs()) {
            // A run that no moment needs may still hold the last writes before a failure.
            if (!written.contains(run.folder())
                    && Files.getLastModifiedTime(run.folder().resolve(RunRecord.FILE))
                            .toInstant()
                            .isBefore(horizon)
                    && kept.stream().noneMatch(one -> one.runs().contains(run))) {
                PrivateFiles.rename(run.folder(), PrivateFiles.draft(run.folder()));
                PrivateFiles.delete(PrivateFiles.draft(run.folder()));
                deleted.add(run.folder());
            }
        }
        return deleted;
    }
}
