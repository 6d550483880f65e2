package dev.lockstep.sync.internal.archive;

import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;

/** Packs the closed files of a backup, and hands each to the user's command once. Confined to one thread. */
public final class ClosedFiles {
    /* A list in the folder says what the command has taken, so a restart neither repeats nor skips a file. The files that describe the
     * data change every second. They follow the data, so that a copy never names a closed file long before it has it. */

    private static final String HANDED = ".handed";
    private static final Duration LONGEST_COMMAND = Duration.ofHours(6);

    private final Path folder;
    private final boolean packs;
    private final List<String> command;
    private final Set<String> handed = new HashSet<>();
    private boolean describe = true;

    /** @param command the program and its first arguments; none to hand nothing on */
    public ClosedFiles(Path folder, boolean packs, List<String> command) throws IOException {
        this.folder = folder;
        this.packs = packs;
        this.command = command;
        if (Files.exists(folder.resolve(HANDED))) {
            handed.addAll(Files.readAllLines(folder.resolve(HANDED), StandardCharsets.ISO_8859_1));
        }
    }

    /** Handles the files that were closed since the last call. */
    public void turn(BackupFolder backup) throws IOException, InterruptedException {
        if (!packs && command.isEmpty()) {
            return;
        }
        Set<String> present = new HashSet<>();
        List<Path> describing = new ArrayList<>(List.of(folder.resolve(FolderHead.FILE)));
        for (Run run : backup.runs()) {
            for (RunFile file : run.wholeFiles()) {
                if (packs && Files.exists(file.plain())) {
                    pack(file.plain());
                }
                describe |= hand(file.onDisk(), present, true);
            }
            describing.addAll(
                    List.of(RunFile.manifest(run.folder()), run.folder().resolve(RunRecord.FILE)));
        }
        for (MomentFile file : backup.momentFiles()) {
            if (file.path().equals(backup.lastMomentFile())) {
                describing.add(file.path());
            } else {
                hand(file.path(), present, true);
            }
        }
        for (Path file : describing) {
            hand(file, present, describe);
        }
        describe = false;
        if (handed.retainAll(present)) {
            save();
        }
    }

    private static void pack(Path plain) throws IOException {
        Path draft = PrivateFiles.draft(PrivateFiles.packed(plain));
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
            PrivateFiles.rename(draft, PrivateFiles.packed(plain));
            Files.delete(plain);
        } finally {
            Files.deleteIfExists(draft);
        }
    }

    /** Returns whether the command has run. */
    private boolean hand(Path file, Set<String> present, boolean due) throws IOException, InterruptedException {
        if (command.isEmpty()) {
            return false;
        }
        String name = folder.relativize(file).toString();
        String version = name + " " + Files.size(file) + " "
                + Files.getLastModifiedTime(file).toMillis();
        present.add(version);
        if (!due || handed.contains(version)) {
            return false;
        }
        run(name);
        handed.add(version);
        save();
        return true;
    }

    private void save() throws IOException {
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
            boolean ended = process.waitFor(LONGEST_COMMAND.toSeconds(), TimeUnit.SECONDS);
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
