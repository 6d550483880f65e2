package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.internal.RedisCli;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The health of one backup folder. The caller reads the folder, and this type derives the findings. A "moment" is a point
 * in time to which the backup can be restored; it is "sound" if its files are intact.
 *
 * @param deployment whose data it holds; null if the folder is not a backup, or cannot be read
 * @param latest its last sound moment; null if it has none
 * @param ageSeconds the age of that moment
 * @param gaps how many periods since the oldest moment cannot be restored
 * @param upload null unless the backup's files are uploaded elsewhere
 */
public record BackupReport(
        String folder,
        @Nullable String deployment,
        @Nullable Instant oldest,
        @Nullable Instant latest,
        @Nullable Long ageSeconds,
        @Nullable Long bytes,
        @Nullable Integer gaps,
        List<Finding> findings,
        @Nullable Upload upload) {

    /** The codes of all findings about a backup. */
    public static final List<String> CODES = List.of(
            "backup-old",
            "backup-unreadable",
            "backup-damaged",
            "backup-in-future",
            "backup-upload-behind",
            "backup-stale",
            "no-backup");

    /** How far in the future a backup's time may lie before it is reported. */
    private static final Duration MAX_CLOCK_SKEW = Duration.ofMinutes(5);

    /**
     * The progress of the user's program that uploads the backup.
     *
     * @param since when that program was first configured
     * @param lagSeconds the intended maximum lag of the uploaded copy
     * @param reaches the latest moment that the uploaded copy can restore; null if there is none
     * @param failingSince null unless its last run failed
     * @param failure the error of that run
     * @param failureMessage the same error, for translation
     */
    public record Upload(
            Instant since,
            long lagSeconds,
            @Nullable Instant reaches,
            @Nullable Instant failingSince,
            @Nullable String failure,
            @Nullable Message failureMessage) {}

    /**
     * The facts of a folder that is a backup.
     *
     * @param damage a sentence for each file that is missing or changed
     */
    public record Content(
            String deployment,
            @Nullable Instant oldest,
            @Nullable Instant latest,
            long bytes,
            int gaps,
            List<Message> damage) {}

    /** A copy with these findings instead. */
    public BackupReport withFindings(List<Finding> others) {
        return new BackupReport(folder, deployment, oldest, latest, ageSeconds, bytes, gaps, others, upload);
    }

    /**
     * A copy with an added finding that the backup's source no longer receives the application's writes.
     *
     * @param reason as the backup's file {@code .stale} stores it: one sentence with the observation, followed by the advice
     */
    public BackupReport asStale(Message reason) {
        List<Finding> all = new ArrayList<>(findings);
        all.add(finding(
                "backup-stale",
                folder,
                Message.of("doctor.backup.stale", reason.firstSentence()),
                Message.of("doctor.backup.stale.risk"),
                Message.of("doctor.backup.stale.fix", reason.laterSentences())));
        return withFindings(List.copyOf(all));
    }

    /** @param maxAge how old the last sound moment may be. It also caps the tolerance for a failing or late upload */
    public static BackupReport of(
            String folder, Content content, @Nullable Upload upload, Duration maxAge, Instant now) {
        List<Finding> findings = new ArrayList<>();
        Instant latest = content.latest;
        Long secondsOld = null;
        if (latest == null) {
            findings.add(noBackupFinding(
                    folder, Message.of("doctor.backup.empty", folder), Message.of("doctor.backup.empty.fix")));
        } else {
            // The clock of the machine that makes the backup may be ahead.
            secondsOld = Math.max(0, Duration.between(latest, now).toSeconds());
            if (latest.plus(maxAge).isBefore(now)) {
                findings.add(tooOldFinding(folder, latest, secondsOld));
            } else if (isInFuture(latest, now)) {
                findings.add(finding(
                        "backup-in-future",
                        folder,
                        Message.of("doctor.backup.future", folder, latest),
                        Message.of("doctor.backup.unmonitored.risk"),
                        Message.of("doctor.backup.future.fix")));
            }
        }
        if (upload != null && isBehind(upload, latest, maxAge, now)) {
            findings.add(finding(
                    "backup-upload-behind",
                    folder,
                    Message.join(
                            Separator.COLON,
                            Message.of("doctor.backup.upload", folder, describeProgress(upload)),
                            Objects.requireNonNullElse(upload.failureMessage, Message.EMPTY)),
                    Message.of("doctor.backup.upload.risk"),
                    Message.join(
                            Separator.LINE,
                            Message.of("doctor.backup.upload.fix"),
                            Message.of("doctor.backup.upload.disable"))));
        }
        if (!content.damage.isEmpty()) {
            int others = content.damage.size() - 1;
            findings.add(finding(
                    "backup-damaged",
                    folder,
                    others == 0
                            ? content.damage.getFirst()
                            : Message.of("doctor.backup.damaged.more", content.damage.getFirst(), others),
                    Message.of("doctor.backup.damaged.risk"),
                    FixText.of(Message.of("doctor.backup.damaged.fix"))
                            .addCommands("lockstep verify " + RedisCli.quoted(folder))
                            .toMessage()));
        }
        return new BackupReport(
                folder,
                content.deployment,
                content.oldest,
                latest,
                secondsOld,
                content.bytes,
                content.gaps,
                List.copyOf(findings),
                upload);
    }

    /** Whether a moment is so far ahead of this clock that its age is not known. */
    public static boolean isInFuture(Instant moment, Instant now) {
        return moment.isAfter(now.plus(MAX_CLOCK_SKEW));
    }

    /**
     * Whether the upload has been failing for longer than the tolerance, or trails the latest moment by more than its intended lag plus the
     * tolerance.
     */
    private static boolean isBehind(Upload upload, @Nullable Instant latest, Duration maxAge, Instant now) {
        Duration lag = Duration.ofSeconds(upload.lagSeconds);
        Duration tolerance = Collections.min(List.of(lag, maxAge));
        Instant reaches = Objects.requireNonNullElse(upload.reaches, upload.since);
        return (upload.failingSince != null
                        && upload.failingSince.plus(tolerance).isBefore(now))
                || (latest != null && reaches.plus(lag).plus(tolerance).isBefore(latest));
    }

    private static Message describeProgress(Upload upload) {
        return upload.reaches == null
                ? Message.of("doctor.backup.upload.none")
                : Message.of("doctor.backup.upload.reaches", upload.reaches);
    }

    /** The folder is missing, or no backup has been started in it. */
    public static BackupReport absent(String folder) {
        return emptyReport(
                folder,
                noBackupFinding(
                        folder, Message.of("doctor.backup.absent", folder), Message.of("doctor.backup.absent.fix")));
    }

    /** The folder may hold a backup, but the caller cannot tell. */
    public static BackupReport unreadable(String folder, Message reason) {
        return emptyReport(
                folder,
                finding(
                        "backup-unreadable",
                        folder,
                        reason,
                        Message.of("doctor.backup.unmonitored.risk"),
                        Message.of("doctor.backup.unreadable.fix")));
    }

    private static BackupReport emptyReport(String folder, Finding reason) {
        return new BackupReport(folder, null, null, null, null, null, null, List.of(reason), null);
    }

    private static Finding noBackupFinding(String folder, Message observed, Message fix) {
        return finding("no-backup", folder, observed, Message.of("doctor.backup.absent.risk"), fix);
    }

    private static Finding tooOldFinding(String folder, Instant latest, long secondsOld) {
        return finding(
                "backup-old",
                folder,
                Message.of("doctor.backup.old", folder, formatAge(secondsOld)),
                Message.of("doctor.backup.old.risk", latest),
                Message.of("doctor.backup.old.fix"));
    }

    private static Finding finding(String code, String folder, Message observed, Message impact, Message fix) {
        return Finding.of(
                code, Severity.WARN, null, null, new Finding.Text(Message.verbatim(folder), observed, impact, fix));
    }

    /** One line for people. */
    public String summary() {
        return summaryMessage().toString();
    }

    /** As {@link #summary}, for translation. */
    public Message summaryMessage() {
        Message state = ageSeconds == null
                ? Message.of("doctor.backup.summary.none", folder)
                : Message.of("doctor.backup.summary", folder, latest, formatAge(ageSeconds), deployment);
        return upload == null ? state : Message.join(Separator.SEMICOLON, state, describeProgress(upload));
    }

    private static Message formatAge(long seconds) {
        if (seconds < 2 * 3_600) {
            return seconds < 120
                    ? Message.of("doctor.unit.seconds", seconds)
                    : Message.of("doctor.unit.minutes", seconds / 60);
        }
        return seconds < 2 * 86_400
                ? Message.of("doctor.unit.hours", seconds / 3_600)
                : Message.of("doctor.unit.days", seconds / 86_400);
    }
}
