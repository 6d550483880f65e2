package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.file.DataFile;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;

/** Packs the closed files of a backup, and hands each to the user's command once. Confined to one thread. */
public final class ClosedFiles {
    /* A list in the folder says what the command has taken, so a restart neither repeats nor skips a file. The files that describe the
     * data follow it, and the head comes last. So a copy never names a closed file long before it has it. */

    private static final String HANDED = ".handed";
    private static final Duration LONGEST_COMMAND = Duration.ofHours(6);

    /** Is called repeatedly while the user's command runs for longer than the lag. It may delete files, and write the head. */
    public interface Delay {
        void lasts(String warning) throws IOException;
    }

    private final Path folder;
    private boolean wasDelayed;
    private final boolean packs;
    private final List<String> command;
    private final Clock clock;
    private final Delay delay;
    private final Set<String> handed = new HashSet<>();
    private final Set<String> stillInFolder = new HashSet<>();
    private UploadNote upload;

    /**
     * @param command the program and its first arguments; none to hand nothing on
     * @param lag by how much its copy is meant to be behind at most
     */
    public ClosedFiles(Path folder, boolean packs, List<String> command, Duration lag, Clock clock, Delay delay)
            throws IOException {
        this.folder = folder;
        this.packs = packs;
        this.command = command;
        this.clock = clock;
        this.delay = delay;
        String program = CheckedText.sum(String.join("\0", command));
        UploadNote former = UploadNote.read(folder).orElse(null);
        boolean isSame = former != null && former.program().equals(program);
        this.upload = former != null && isSame
                ? new UploadNote(
                        program, lag, former.since(), former.reaches(), former.failingSince(), former.failure())
                : new UploadNote(program, lag, clock.instant(), null, null, "");
        // Another program may copy to another place, which has nothing yet.
        if ((former == null || isSame) && Files.exists(folder.resolve(HANDED))) {
            handed.addAll(Files.readAllLines(folder.resolve(HANDED), StandardCharsets.ISO_8859_1));
        }
        if (!command.isEmpty() && !upload.equals(former)) {
            saveHanded();
            upload.write(folder);
        }
    }

    /**
     * Handles the files that were closed since the last call.
     *
     * @param open the files of moments from this one on may grow
     */
    public void packAndHandOn(BackupFolder backup, Serial open) throws IOException, InterruptedException {
        List<RunFile> data =
                backup.runs().stream().flatMap(run -> run.wholeFiles().stream()).toList();
        for (RunFile file : data) {
            if (packs && Files.exists(file.plain())) {
                pack(file.plain());
            }
        }
        if (command.isEmpty()) {
            return;
        }
        List<MomentFile> byClock = backup.files().byClock.stream()
                .filter(file -> file.serial().compareTo(open) < 0)
                .toList();
        try {
            stillInFolder.clear();
            wasDelayed = false;
            for (RunFile file : data) {
                handOn(file.onDisk());
            }
            for (Run run : backup.runs()) {
                handOnIndex(run.index());
            }
            for (MomentFile file : Stream.concat(byClock.stream(), backup.files().named.stream())
                    .toList()) {
                handOn(file.path());
            }
            // After a delay the head may list files that this call has not seen.
            if (!wasDelayed || upload.reaches() == null) {
                handOn(folder.resolve(FolderHead.FILE));
            }
        } catch (IOException e) {
            if (!Thread.currentThread().isInterrupted()) {
                updateNote(upload.failing(String.valueOf(e.getMessage()), clock.instant()));
            }
            throw e;
        }
        updateNote(upload.reaching(backup.timeline(Run::holdsClosed, byClock)
                .latest()
                .map(one -> one.last().time())
                .orElse(null)));
        if (handed.retainAll(stillInFolder)) {
            saveHanded();
        }
    }

    private void updateNote(UploadNote next) throws IOException {
        if (!next.equals(upload)) {
            next.write(folder);
            upload = next;
        }
    }

    private void handOnIndex(RunIndex index) throws IOException, InterruptedException {
        Path copy = index.handedAs();
        String version = CheckedText.sum(index.lines().toString());
        boolean needsCopy = !copy.equals(index.path()) && !handed.contains(entry(copy, version));
        try {
            if (needsCopy) {
                CheckedText.write(copy, index.lines());
            }
            handOn(copy, version);
        } finally {
            if (needsCopy) {
                Files.deleteIfExists(copy);
            }
        }
        handOn(RunFile.manifest(index.run()), version);
    }

    private String entry(Path file, String version) {
        return folder.relativize(file) + " " + version;
    }

    private static void pack(Path plain) throws IOException {
        Path draft = PrivateFiles.draft(DataFile.packed(plain));
        try {
            try (FileChannel to = PrivateFiles.create(draft);
                    GZIPOutputStream out = new GZIPOutputStream(Channels.newOutputStream(to), 1 << 16) {
                        {
                            def.setLevel(Deflater.BEST_SPEED);
                        }
                    }) {
                Files.copy(plain, out);
                out.finish();
                to.force(true);
            }
            PrivateFiles.rename(draft, DataFile.packed(plain));
            Files.delete(plain);
        } finally {
            Files.deleteIfExists(draft);
        }
    }

    private void handOn(Path file) throws IOException, InterruptedException {
        handOn(file, Files.size(file) + " " + Files.getLastModifiedTime(file).toMillis());
    }

    private void handOn(Path file, String version) throws IOException, InterruptedException {
        String entry = entry(file, version);
        stillInFolder.add(entry);
        if (!handed.contains(entry) && Files.exists(file)) {
            run(folder.relativize(file).toString());
            handed.add(entry);
            Files.writeString(
                    folder.resolve(HANDED), "\n" + entry, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        }
    }

    private void saveHanded() throws IOException {
        PrivateFiles.replace(folder.resolve(HANDED), String.join("\n", handed));
    }

    private void run(String name) throws IOException, InterruptedException {
        List<String> words = new ArrayList<>(command);
        words.add(name);
        Process process = new ProcessBuilder(words)
                .directory(folder.toFile())
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try {
            process.getOutputStream().close();
            Duration waited = Duration.ZERO;
            Duration step = Collections.min(List.of(upload.lag(), Duration.ofMinutes(10)));
            while (waited.compareTo(LONGEST_COMMAND) < 0 && !process.waitFor(step.toMillis(), TimeUnit.MILLISECONDS)) {
                waited = waited.plus(step);
                wasDelayed = true;
                delay.lasts(command.get(0) + " " + name + " has run for " + waited.toSeconds()
                        + " s, and other files wait for it. It is stopped after six hours");
            }
            boolean ended = !process.isAlive();
            if (!ended || process.exitValue() != 0) {
                throw new IOException(command.get(0) + " " + name
                        + (ended ? " ended with exit code " + process.exitValue() : " did not end within six hours"));
            }
        } finally {
            process.descendants().forEach(ProcessHandle::destroy);
            process.destroy();
        }
    }
}
