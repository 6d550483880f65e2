package dev.lockstep.sync.internal.archive;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Writes the moments of a backup. Thread-safe. */
public final class MomentLog {
    /** The prefix of the names of the exact moments that {@code --moment-every} takes. */
    public static final String AUTO = "auto";

    private static final long MOST_BYTES = 4 << 20;

    private final Archive archive;
    private @Nullable String gap = "the backup was not running";
    private @Nullable Path file;
    private Serial open;
    private long bytes;
    private @Nullable RecordedMoment last;

    public MomentLog(Archive archive) {
        this.archive = archive;
        this.open = archive.session();
    }

    /** Notes why this second has no moment. The next moment is written with that gap before it. */
    public synchronized void miss(String why) {
        gap = gap == null ? CheckedText.oneLine(why) : gap;
    }

    /** Does not wait for the disk, which could delay the next moment. {@link #close} does. */
    public synchronized void add(RecordedMoment moment) throws IOException {
        RecordedMoment before = last;
        if (before != null && !moment.time().isAfter(before.time())) {
            miss("the clock was set back");
        } else if (before != null && moment.time().isAfter(before.time().plus(MomentLimits.GAP_WHEN_WRITING))) {
            miss("the backup or the source was too busy");
        }
        try {
            Path to = file;
            if (to == null
                    || before == null
                    || gap != null
                    || bytes > MOST_BYTES
                    || !before.histories().equals(moment.histories())) {
                begin(moment);
            } else {
                String text = text(before.head().equals(moment.head()) ? List.of() : moment.head(), moment);
                Files.writeString(to, text, StandardOpenOption.APPEND);
                bytes += text.length();
            }
        } catch (IOException e) {
            miss("the folder could not be written");
            throw e;
        }
        gap = null;
        last = moment;
    }

    private void begin(RecordedMoment moment) throws IOException {
        close();
        open = archive.newSerial(moment.time());
        Path next =
                PrivateFiles.folder(archive.folder().resolve(MomentFile.CLOCK)).resolve(open.toString());
        PrivateFiles.replace(
                next, text(with(gap == null ? List.of() : List.of(MomentFile.GAP + gap), moment.head()), moment));
        file = next;
        bytes = 0;
    }

    private static List<String> with(List<String> first, List<String> lines) {
        return Stream.concat(first.stream(), lines.stream()).toList();
    }

    private static String text(List<String> before, RecordedMoment moment) {
        return Stream.concat(before.stream(), Stream.of(moment.line()))
                .map(line -> CheckedText.withChecksum(line) + "\n")
                .collect(Collectors.joining());
    }

    /** Puts the open file on the disk. The next moment begins another. */
    public synchronized void close() throws IOException {
        Path done = file;
        if (done != null) {
            file = null;
            open = open.next(Instant.EPOCH);
            PrivateFiles.force(done);
        }
    }

    /** The files before this one are closed. */
    public synchronized Serial firstOpenFile() {
        return open;
    }

    /** @throws IllegalArgumentException if a moment cannot have this name */
    public static void checkName(String name) {
        if (!MomentFile.NAME.matcher(name).matches()) {
            throw new IllegalArgumentException("'" + name + "' cannot be the name of a moment; expected a letter, and"
                    + " then up to 63 of A-Z, a-z, 0-9, '_', '.' and '-'");
        }
    }

    /** A name such as {@code auto-20261222T143000Z}. */
    public static String nameOf(String kind, Instant time) {
        return kind + "-" + time.truncatedTo(ChronoUnit.SECONDS).toString().replaceAll("[-:]", "");
    }

    /**
     * Adds a named moment, which any process may do. Returns its file.
     *
     * @param incident null for an exact moment
     */
    public static Path addNamed(Path backup, String name, RecordedMoment moment, @Nullable RecordedIncident incident)
            throws IOException {
        Path file = PrivateFiles.folder(backup.resolve(MomentFile.EXACT))
                .resolve(name + "@" + Serial.random(moment.time().getEpochSecond()));
        PrivateFiles.replace(file, text(with(incident == null ? List.of() : incident.lines(), moment.head()), moment));
        return file;
    }
}
