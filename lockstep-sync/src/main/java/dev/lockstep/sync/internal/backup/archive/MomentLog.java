package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.sync.internal.transfer.spool.Disk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Appends a backup's periodic moments to the current moment file. A new file starts after a gap, at a change of replication IDs, and at a
 * size limit. Thread-safe. The static methods concern named moments, each of which has a file of its own.
 */
public final class MomentLog {
    /** The name prefix of the moments that {@code --moment-every} records, which are consistent across all shards. */
    public static final String AUTO_NAME_PREFIX = "auto";

    private static final long MAX_FILE_BYTES = 4 << 20;

    private final BackupArchive archive;
    /** Why moments are missing before the next moment; null if none are. */
    private @Nullable String pendingGapReason = "the backup was not running";

    private @Nullable Path currentFile;
    private FileId firstOpenId;
    private long appendedBytes;
    private @Nullable RecordedMoment lastMoment;

    public MomentLog(BackupArchive archive) {
        this.archive = archive;
        this.firstOpenId = archive.sessionId();
    }

    /** Notes why this second has no moment. The next moment is written with that gap before it. */
    public synchronized void recordGap(String reason) {
        pendingGapReason = pendingGapReason == null ? ChecksummedText.toSingleLine(reason) : pendingGapReason;
    }

    /** Appends a moment without an fsync, which could delay the next one. {@link #closeCurrentFile} syncs. */
    public synchronized void add(RecordedMoment moment) throws IOException {
        RecordedMoment previous = lastMoment;
        if (previous != null && !moment.time().isAfter(previous.time())) {
            recordGap("the clock was set back");
        } else if (previous != null && moment.time().isAfter(previous.time().plus(MomentLimits.WRITER_GAP_THRESHOLD))) {
            recordGap("the backup or the source was too busy");
        }
        try {
            Path appendTo = currentFile;
            if (appendTo == null
                    || previous == null
                    || pendingGapReason != null
                    || appendedBytes > MAX_FILE_BYTES
                    || !previous.replicationIds().equals(moment.replicationIds())) {
                startFile(moment);
            } else {
                // The header lines give each shard's replication ID and slots. They are repeated only after a change.
                String text = format(
                        previous.headerLines().equals(moment.headerLines()) ? List.of() : moment.headerLines(), moment);
                Files.writeString(appendTo, text, StandardOpenOption.APPEND);
                appendedBytes += text.length();
            }
        } catch (IOException e) {
            recordGap("the folder could not be written");
            throw e;
        }
        pendingGapReason = null;
        lastMoment = moment;
    }

    private void startFile(RecordedMoment moment) throws IOException {
        closeCurrentFile();
        firstOpenId = archive.nextFileId(moment.time());
        Path next = PrivateFiles.createSubfolder(archive.folder().resolve(MomentFile.PERIODIC_FOLDER))
                .resolve(firstOpenId.toString());
        List<String> headerLines = new ArrayList<>(moment.headerLines());
        if (pendingGapReason != null) {
            headerLines.addFirst(MomentFile.GAP_PREFIX + pendingGapReason);
        }
        PrivateFiles.replaceAtomically(next, format(headerLines, moment));
        currentFile = next;
        appendedBytes = 0;
    }

    private static String format(List<String> headerLines, RecordedMoment moment) {
        return Stream.concat(headerLines.stream(), Stream.of(moment.toLine()))
                .map(line -> ChecksummedText.withChecksum(line) + "\n")
                .collect(Collectors.joining());
    }

    /** Forces the current file to disk. The next moment starts a new one. */
    public synchronized void closeCurrentFile() throws IOException {
        Path closing = currentFile;
        if (closing != null) {
            currentFile = null;
            // Make the file count as closed. An ID advances to the given time, and at least by one, so EPOCH adds just
            // one.
            firstOpenId = firstOpenId.next(Instant.EPOCH);
            Disk.forceFile(closing);
        }
    }

    /** Files with a lower ID are closed. */
    public synchronized FileId firstOpenFileId() {
        return firstOpenId;
    }

    /** @throws IllegalArgumentException if a moment cannot have this name */
    public static void checkName(String name) {
        if (!MomentFile.NAME_PATTERN.matcher(name).matches()) {
            throw new IllegalArgumentException("Invalid restore point name '" + name
                    + "': it must start with a letter, have at most 64 characters, and contain only A-Z, a-z, 0-9,"
                    + " '_', '.' and '-'");
        }
    }

    /** A name such as {@code auto-20261222T143000Z}. */
    public static String timestampedName(String prefix, Instant time) {
        return prefix + "-" + time.truncatedTo(ChronoUnit.SECONDS).toString().replaceAll("[-:]", "");
    }

    /**
     * Writes a named moment to a file of its own, and returns that file. Any process may call this.
     *
     * @param incident the key loss that the moment precedes; null for a moment that the user requested
     */
    public static Path addNamed(Path backup, String name, RecordedMoment moment, @Nullable RecordedIncident incident)
            throws IOException {
        Path file = PrivateFiles.createSubfolder(backup.resolve(MomentFile.NAMED_FOLDER))
                .resolve(name + "@" + FileId.withRandomTag(moment.time().getEpochSecond()));
        List<String> headerLines = new ArrayList<>(incident == null ? List.of() : incident.toLines());
        headerLines.addAll(moment.headerLines());
        PrivateFiles.replaceAtomically(file, format(headerLines, moment));
        return file;
    }
}
