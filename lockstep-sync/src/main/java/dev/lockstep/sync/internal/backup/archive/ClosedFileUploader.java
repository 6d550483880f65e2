package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.topology.Message;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;

/**
 * Compresses the files that a backup has finished writing, and runs the user's upload command once for each. Confined to one thread.
 *
 * <p>Files are uploaded before the metadata that refers to them: first the data files, then the indexes, then the moment files, and the
 * header last. A log in the folder lists the uploaded files, so that a restart neither repeats nor skips an upload.
 */
public final class ClosedFileUploader {
    private static final String UPLOAD_LOG_FILE = ".handed";
    private static final Duration COMMAND_TIMEOUT = Duration.ofHours(6);

    /** Called repeatedly while an upload runs for longer than the allowed lag. It may delete files and rewrite the header. */
    public interface SlowUploadListener {
        void onSlowUpload(String warning) throws IOException;
    }

    private final Path folder;
    private final boolean compresses;
    private final List<String> command;
    private final Clock clock;
    private final SlowUploadListener slowUploadListener;
    /** The lines of the upload log: a relative path, and a version of that file (its size and time, or a checksum of the run's index). */
    private final Set<String> uploadedEntries = new HashSet<>();
    /** The entries of the files seen in the current pass. All others are pruned from the log. */
    private final Set<String> currentEntries = new HashSet<>();

    private UploadStatus status;
    private boolean hadSlowUpload;

    /**
     * @param command the program and its leading arguments; empty to disable uploads
     * @param maxLag how far the uploaded copy may be behind
     */
    public ClosedFileUploader(
            Path folder,
            boolean compresses,
            List<String> command,
            Duration maxLag,
            Clock clock,
            SlowUploadListener slowUploadListener)
            throws IOException {
        this.folder = folder;
        this.compresses = compresses;
        this.command = command;
        this.clock = clock;
        this.slowUploadListener = slowUploadListener;
        String commandChecksum = ChecksummedText.checksum(String.join("\0", command));
        UploadStatus previous = UploadStatus.read(folder).orElse(null);
        boolean isSameCommand = previous != null && previous.commandChecksum().equals(commandChecksum);
        this.status = previous != null && isSameCommand
                ? previous.withMaxLag(maxLag)
                : UploadStatus.initial(commandChecksum, maxLag, clock.instant());
        // After a change of the command, ignore the log: the new command may upload to an empty destination.
        if ((previous == null || isSameCommand) && Files.exists(folder.resolve(UPLOAD_LOG_FILE))) {
            uploadedEntries.addAll(Files.readAllLines(folder.resolve(UPLOAD_LOG_FILE), StandardCharsets.ISO_8859_1));
        }
        if (!command.isEmpty() && !status.equals(previous)) {
            saveUploadLog();
            status.write(folder);
        }
    }

    /**
     * Processes the files that were closed since the last call. Moment files from {@code firstOpenId} on may still grow, and are left out.
     */
    public void compressAndUpload(BackupFolder backup, FileId firstOpenId) throws IOException, InterruptedException {
        List<RunFile> dataFiles = backup.runs().stream()
                .flatMap(run -> run.completeFiles().stream())
                .toList();
        for (RunFile file : dataFiles) {
            if (compresses && Files.exists(file.uncompressedPath())) {
                compress(file.uncompressedPath());
            }
        }
        if (command.isEmpty()) {
            return;
        }
        List<MomentFile> closedMomentFiles = backup.metadata().periodicMomentFiles.stream()
                .filter(file -> file.id().compareTo(firstOpenId) < 0)
                .toList();
        try {
            currentEntries.clear();
            hadSlowUpload = false;
            for (RunFile file : dataFiles) {
                uploadOnce(file.actualPath());
            }
            for (BackupRun run : backup.runs()) {
                uploadIndex(run.index());
            }
            for (MomentFile file : closedMomentFiles) {
                uploadOnce(file.path());
            }
            for (MomentFile file : backup.metadata().namedMomentFiles) {
                uploadOnce(file.path());
            }
            // During a slow upload, the header may have been rewritten to list files that this pass has not uploaded.
            // It then waits for the next pass, unless nothing restorable has been uploaded yet.
            if (!hadSlowUpload || status.restorableUntil() == null) {
                uploadOnce(folder.resolve(BackupHeader.FILE_NAME));
            }
        } catch (IOException e) {
            if (!Thread.currentThread().isInterrupted()) {
                updateStatus(status.withFailure(String.valueOf(e.getMessage()), clock.instant()));
            }
            throw e;
        }
        // Record how far the uploaded files alone can restore, and drop the log entries of deleted files.
        Timeline uploaded = backup.timeline(BackupRun::containsInClosedFiles, closedMomentFiles);
        updateStatus(status.withSuccess(
                uploaded.latest().map(Timeline.Segment::lastTime).orElse(null)));
        if (uploadedEntries.retainAll(currentEntries)) {
            saveUploadLog();
        }
    }

    /** The time up to which no file still waits for its upload; {@link Instant#MAX} if uploads are disabled. */
    public Instant uploadedUntil() {
        return command.isEmpty() ? Instant.MAX : Objects.requireNonNullElse(status.restorableUntil(), Instant.EPOCH);
    }

    private void updateStatus(UploadStatus next) throws IOException {
        if (!next.equals(status)) {
            next.write(folder);
            status = next;
        }
    }

    /**
     * Uploads a run's index and AOF manifest. By now, the index on disk may list files that are not uploaded yet. So the version that this
     * pass has read is written to a temporary copy with another name, which is uploaded instead. Format 1 has no other name.
     */
    private void uploadIndex(RunIndex index) throws IOException, InterruptedException {
        Path copy = index.uploadPath();
        String version = ChecksummedText.checksum(index.toLines().toString());
        boolean needsCopy = !copy.equals(index.path()) && !uploadedEntries.contains(logEntry(copy, version));
        try {
            if (needsCopy) {
                ChecksummedText.write(copy, index.toLines());
            }
            uploadOnce(copy, version);
        } finally {
            if (needsCopy) {
                Files.deleteIfExists(copy);
            }
        }
        uploadOnce(RunFile.manifestPath(index.runFolder()), version);
    }

    private String logEntry(Path file, String version) {
        return PrivateFiles.relativeName(folder, file) + " " + version;
    }

    private static void compress(Path uncompressed) throws IOException {
        Path tempFile = PrivateFiles.tempPath(DataFile.compressedPath(uncompressed));
        try {
            try (FileChannel channel = PrivateFiles.create(tempFile);
                    GZIPOutputStream out = new GZIPOutputStream(Channels.newOutputStream(channel), 1 << 16) {
                        {
                            def.setLevel(Deflater.BEST_SPEED);
                        }
                    }) {
                Files.copy(uncompressed, out);
                out.finish();
                channel.force(true);
            }
            PrivateFiles.rename(tempFile, DataFile.compressedPath(uncompressed));
            Files.delete(uncompressed);
        } finally {
            Files.deleteIfExists(tempFile);
        }
    }

    private void uploadOnce(Path file) throws IOException, InterruptedException {
        uploadOnce(
                file, Files.size(file) + " " + Files.getLastModifiedTime(file).toMillis());
    }

    private void uploadOnce(Path file, String version) throws IOException, InterruptedException {
        String entry = logEntry(file, version);
        currentEntries.add(entry);
        if (!uploadedEntries.contains(entry) && Files.exists(file)) {
            runUploadCommand(PrivateFiles.relativeName(folder, file));
            uploadedEntries.add(entry);
            Files.writeString(
                    folder.resolve(UPLOAD_LOG_FILE),
                    "\n" + entry,
                    StandardOpenOption.CREATE,
                    StandardOpenOption.APPEND);
        }
    }

    private void saveUploadLog() throws IOException {
        PrivateFiles.replaceAtomically(folder.resolve(UPLOAD_LOG_FILE), String.join("\n", uploadedEntries));
    }

    private void runUploadCommand(String name) throws IOException, InterruptedException {
        List<String> args = new ArrayList<>(command);
        args.add(name);
        String invocation = command.getFirst() + " " + name;
        Process process = new ProcessBuilder(args)
                .directory(folder.toFile())
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try {
            process.getOutputStream().close();
            Duration waited = Duration.ZERO;
            Duration warningInterval = Collections.min(List.of(status.maxLag(), Duration.ofMinutes(10)));
            while (waited.compareTo(COMMAND_TIMEOUT) < 0 && !process.waitFor(warningInterval)) {
                waited = waited.plus(warningInterval);
                hadSlowUpload = true;
                slowUploadListener.onSlowUpload("The upload command '" + invocation + "' has been running for "
                        + waited.toSeconds()
                        + " s, and is blocking the upload of other files. It will be killed after six hours");
            }
            boolean ended = !process.isAlive();
            if (!ended || process.exitValue() != 0) {
                Message failure = ended
                        ? Message.of("sync.upload.failed", invocation, process.exitValue())
                        : Message.of("sync.upload.timeout", invocation);
                throw new IOException(failure.toString());
            }
        } finally {
            process.descendants().forEach(ProcessHandle::destroy);
            process.destroy();
        }
    }
}
