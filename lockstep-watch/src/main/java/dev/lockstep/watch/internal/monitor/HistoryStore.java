package dev.lockstep.watch.internal.monitor;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import dev.lockstep.topology.internal.FolderLock;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.io.WholeFile;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Verdict;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;

/** The folder with one file for each deployment and copy. A file is replaced whole, so a crash leaves the one before. */
public final class HistoryStore implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(HistoryStore.class);
    private static final int FORMAT = 1;
    private static final int READABLE_LETTERS = 40;

    /**
     * The content of a file. It has the findings, so that a restart calls no alarm a second time.
     *
     * @param present what is wrong now
     * @param setUp what is wrong with how a deployment is set up
     * @param own what only watch finds, since it takes time to see
     * @param accepted the identities of those findings that raise no alarm
     * @param replicas of a primary without sentinels
     */
    public record Stored(
            int format,
            History.Saved history,
            List<Issue> present,
            List<Issue> setUp,
            List<Issue> own,
            List<List<String>> accepted,
            List<ReplicaRules.Known> replicas,
            FallbackSeeds.Saved seeds) {

        public static final Stored EMPTY = of(History.Saved.EMPTY, List.of(), List.of());

        public Stored {
            Json.required(history);
            present = List.copyOf(present);
            setUp = List.copyOf(setUp);
            // Older releases wrote none of these.
            own = List.copyOf(Objects.requireNonNullElse(own, List.of()));
            accepted = List.copyOf(Objects.requireNonNullElse(accepted, List.of()));
            replicas = List.copyOf(Objects.requireNonNullElse(replicas, List.of()));
            seeds = Objects.requireNonNullElse(seeds, FallbackSeeds.Saved.EMPTY);
        }

        public static Stored of(History.Saved history, List<Issue> present, List<Issue> setUp) {
            return new Stored(
                    FORMAT, history, present, setUp, List.of(), List.of(), List.of(), FallbackSeeds.Saved.EMPTY);
        }

        Stored with(List<Issue> found, List<ReplicaRules.Known> known) {
            return new Stored(format, history, present, setUp, found, accepted, known, seeds);
        }

        Stored with(FallbackSeeds.Saved known) {
            return new Stored(format, history, present, setUp, own, accepted, replicas, known);
        }

        public Stored with(Verdict verdict) {
            List<List<String>> identities = verdict.accepted().stream()
                    .map(each -> each.finding().identity())
                    .toList();
            return new Stored(format, history, present, setUp, own, identities, replicas, seeds);
        }

        /** The findings that the receivers of alarms know of. */
        public List<Issue> alarmed() {
            return Issue.together(present, setUp, own).stream()
                    .filter(issue -> !accepted.contains(issue.identity()))
                    .toList();
        }
    }

    private record Header(int format) {}

    private final Path folder;
    private final FolderLock lock;
    private boolean failing;

    /** Makes the folder if it is missing, and locks it. */
    public HistoryStore(Path folder) {
        this.folder = folder;
        try {
            Path file = Files.createDirectories(folder).toRealPath().resolve("lock");
            lock = FolderLock.take(file, pid -> new IOException("another watch uses it"));
        } catch (IOException e) {
            String why = e.getClass() == IOException.class ? e.getMessage() : e.toString();
            throw new UncheckedIOException(
                    "Cannot keep the history in " + folder + " (" + why + "). Name another folder with --history", e);
        }
    }

    /** A name may hold any character, and two names may differ only in case, so the file's name also has a hash. */
    private Path file(String name) {
        String readable = name.replaceAll("[^A-Za-z0-9]+", "-");
        return folder.resolve(readable.substring(0, Math.min(readable.length(), READABLE_LETTERS)) + "-"
                + UUID.nameUUIDFromBytes(name.getBytes(UTF_8)).toString().substring(0, 8) + ".json");
    }

    /** What was saved under the name. A damaged file is set aside, since a monitor that does not start helps nobody. */
    public Stored load(String name) {
        Path file = file(name);
        try {
            Stored stored = parse(Files.readAllBytes(file));
            if (stored == null) {
                Path aside = Files.move(file, Path.of(file + ".damaged"), REPLACE_EXISTING);
                LOG.warn("The history of {} is damaged, and begins anew. The file is now {}", name, aside);
                return Stored.EMPTY;
            }
            return stored;
        } catch (NoSuchFileException none) {
            return Stored.EMPTY;
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "Cannot read " + file + " (" + e.getMessage() + "). Name another folder with --history", e);
        }
    }

    /** Null if the bytes are damaged. */
    private static @Nullable Stored parse(byte[] bytes) throws IOException {
        try {
            Header header = Json.MAPPER.readValue(bytes, Header.class);
            if (header != null && header.format > FORMAT) {
                throw new IOException("it has format " + header.format + " of a newer release, expected " + FORMAT);
            }
            return Json.MAPPER.readValue(bytes, Stored.class);
        } catch (JacksonException damaged) {
            return null;
        }
    }

    /** Logs a failure once: a full disk must not stop the page or the alarms. */
    synchronized void save(String name, Stored stored) {
        try {
            WholeFile.replace(file(name), stored);
            failing = false;
        } catch (IOException e) {
            if (!failing) {
                LOG.warn("Cannot write the history to {} ({}). It is kept in memory meanwhile", folder, e.toString());
            }
            failing = true;
        }
    }

    @Override
    public void close() {
        try {
            lock.close();
        } catch (IOException e) {
            LOG.debug("The lock of {} ends with this process", folder, e);
        }
    }
}
