package dev.lockstep.sync.internal.archive;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.NavigableMap;
import org.jspecify.annotations.Nullable;

/** Writes the moments of a backup. Confined to one thread. */
public final class MomentLog {

    private static final Duration LONGEST_FILE = Duration.ofHours(1);
    private static final Duration MISSED = Duration.ofMillis(1_900);

    private final Path folder;
    private @Nullable String gap = "the backup was not running";
    private Path file;
    private String head = "";
    private Instant begun = Instant.EPOCH;
    private Instant last = Instant.EPOCH;

    public MomentLog(Path backup) {
        this.folder = backup.resolve(MomentFile.CLOCK);
        this.file = folder;
    }

    /** There is no moment for this second. */
    public void miss(String why) {
        gap = gap == null ? why.replaceAll("\\p{Cntrl}", " ") : gap;
    }

    /** A moment need not outlast a crash of the machine, so it does not wait for the disk. */
    public void add(Moment moment) throws IOException {
        if (moment.time().isAfter(last.plus(MISSED)) || !moment.time().isAfter(last)) {
            miss(moment.time().isAfter(last) ? "the backup or the source was too busy" : "the clock was set back");
        }
        try {
            if (gap != null || !head.equals(moment.head()) || moment.time().isAfter(begun.plus(LONGEST_FILE))) {
                NavigableMap<Integer, Path> all = PrivateFiles.numbered(PrivateFiles.folder(folder), "");
                file = folder.resolve(Integer.toString(all.isEmpty() ? 1 : all.lastKey() + 1));
                head = moment.head();
                begun = moment.time();
                PrivateFiles.replace(file, (gap == null ? "" : "gap " + gap + "\n") + head + moment.line());
            } else {
                Files.writeString(file, moment.line(), StandardOpenOption.APPEND);
            }
        } catch (IOException e) {
            miss("the folder could not be written");
            throw e;
        }
        gap = null;
        last = moment.time();
    }

    /** @throws IllegalArgumentException if a moment cannot have this name */
    public static void checkName(String name) {
        if (!MomentFile.NAME.matcher(name).matches()) {
            throw new IllegalArgumentException("'" + name + "' cannot be the name of a moment; expected a letter, and"
                    + " then up to 63 of A-Z, a-z, 0-9, '_', '.' and '-'");
        }
    }

    /** The file of an exact moment. */
    public static Path exact(Path backup, String name) {
        return backup.resolve(MomentFile.EXACT).resolve(name);
    }

    public static void addExact(Path backup, String name, Moment moment) throws IOException {
        PrivateFiles.folder(backup.resolve(MomentFile.EXACT));
        PrivateFiles.replace(exact(backup, name), moment.head() + moment.line());
    }
}
