package dev.lockstep.cli.operate;

import dev.lockstep.doctor.BackupReport;
import dev.lockstep.sync.BackupListing;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.Message;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import picocli.CommandLine.Option;

/**
 * The option {@code --backup-age} of {@code status}, {@code doctor} and {@code watch}: the maximum age of a backup's latest usable restore
 * point (its "last sound moment"). Also examines a backup's folder against that limit.
 */
final class BackupAgeOption {

    @Option(
            names = "--backup-age",
            paramLabel = "TIME",
            description = "Maximum age of the most recent restore point of each backup. Default: 10m.",
            order = 6)
    private Duration maxAge = Duration.ofMinutes(10);

    /** Reports the backup's age and state. Verifies no data checksums, and contacts no server. */
    BackupReport examine(Path folder) {
        String name = folder.toAbsolutePath().toString();
        try {
            return BackupListing.find(folder)
                    .map(listing -> BackupReport.of(
                            name,
                            content(listing.state()),
                            listing.upload().map(BackupAgeOption::upload).orElse(null),
                            maxAge,
                            Instant.now()))
                    .map(report -> BackupState.staleReasonMessage(folder)
                            .map(report::asStale)
                            .orElse(report))
                    .orElseGet(() -> BackupReport.absent(name));
        } catch (SyncException e) {
            return BackupReport.unreadable(name, Message.from(e));
        }
    }

    private static BackupReport.Content content(BackupState state) {
        return new BackupReport.Content(
                state.deployment(),
                state.oldest().orElse(null),
                state.latest().orElse(null),
                state.bytes(),
                state.gaps().size(),
                state.damageMessages());
    }

    /** Converts the state of the backup's upload. {@code reaches} is the time up to which the uploaded copy is complete. */
    private static BackupReport.Upload upload(BackupListing.Upload upload) {
        return new BackupReport.Upload(
                upload.since(),
                upload.lag().toSeconds(),
                upload.reaches().orElse(null),
                upload.failingSince().orElse(null),
                upload.failingSince().isPresent() ? upload.failure() : null,
                upload.failingSince().isPresent() ? upload.failureMessage() : null);
    }
}
