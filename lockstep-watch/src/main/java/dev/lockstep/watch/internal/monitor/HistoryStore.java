package dev.lockstep.watch.internal.monitor;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import dev.lockstep.topology.internal.FileText;
import dev.lockstep.topology.internal.FolderLock;
import dev.lockstep.topology.internal.OwnerOnly;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.io.AtomicJsonFile;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.Verdict;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileAlreadyExistsException;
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

/**
 * Persists the monitoring history in a folder, with one JSON file per monitored name. Files are replaced atomically, so a crash leaves the
 * previous version.
 */
public final class HistoryStore implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(HistoryStore.class);
    private static final int FORMAT_VERSION = 1;
    private static final int MAX_FILE_PREFIX_LENGTH = 40;

    /**
     * The content of a file. It includes the active findings, so that a restart does not repeat their alarms.
     *
     * @param present the health checks' findings about the current state
     * @param setUp the health checks' findings about the configuration
     * @param own the findings that need observation over time, such as lag
     * @param accepted the identities (code, severity and location) of the findings that the user has silenced
     * @param replicas the known replicas of a standalone primary
     * @param seeds the known sentinels or cluster nodes, for use if no configured address answers after a restart
     */
    public record Stored(
            int format,
            History.Saved history,
            List<Issue> present,
            List<Issue> setUp,
            List<Issue> own,
            List<List<String>> accepted,
            List<ReplicaRules.KnownReplica> replicas,
            FallbackSeeds.Saved seeds) {

        public static final Stored EMPTY = of(History.Saved.EMPTY, List.of(), List.of());

        public Stored {
            Json.requireFields(history);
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
                    FORMAT_VERSION,
                    history,
                    present,
                    setUp,
                    List.of(),
                    List.of(),
                    List.of(),
                    FallbackSeeds.Saved.EMPTY);
        }

        Stored with(List<Issue> ownIssues, List<ReplicaRules.KnownReplica> known, FallbackSeeds.Saved knownSeeds) {
            return new Stored(format, history, present, setUp, ownIssues, accepted, known, knownSeeds);
        }

        public Stored with(Verdict verdict) {
            List<List<String>> identities = verdict.accepted().stream()
                    .map(each -> each.finding().identity())
                    .toList();
            return new Stored(format, history, present, setUp, own, identities, replicas, seeds);
        }

        /** The findings that the receivers of alarms know of. */
        public List<Issue> alarmedIssues() {
            return Issue.union(present, setUp, own).stream()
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
            Path file = OwnerOnly.createDirectories(folder).toRealPath().resolve("lock");
            lock = FolderLock.acquire(file, _ -> new IOException("in use by another lockstep watch process"));
        } catch (IOException e) {
            String reason = e instanceof FileAlreadyExistsException
                    ? "not a directory"
                    : FileText.describeFailure(e).toString();
            throw new UncheckedIOException(
                    "Cannot use history directory " + folder + " (" + reason
                            + "). Specify a different directory with --history",
                    e);
        }
    }

    /** A name may hold any character, and two names may differ only in case, so the file's name also has a hash. */
    private Path file(String name) {
        String readable = name.replaceAll("[^A-Za-z0-9]+", "-");
        return folder.resolve(readable.substring(0, Math.min(readable.length(), MAX_FILE_PREFIX_LENGTH)) + "-"
                + UUID.nameUUIDFromBytes(name.getBytes(UTF_8)).toString().substring(0, 8) + ".json");
    }

    /** Loads what was saved under the name. A damaged file is renamed and treated as empty, so that monitoring still starts. */
    public Stored load(String name) {
        Path file = file(name);
        try {
            Stored stored = parse(Files.readAllBytes(file));
            if (stored == null) {
                Path damagedFile = Files.move(file, Path.of(file + ".damaged"), REPLACE_EXISTING);
                LOG.warn(
                        "The monitoring history file of '{}' is corrupt and was moved to {}; starting with an empty history",
                        name,
                        damagedFile);
                return Stored.EMPTY;
            }
            return stored;
        } catch (NoSuchFileException none) {
            return Stored.EMPTY;
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "Cannot read history file " + file + " (" + FileText.describeFailure(e)
                            + "). Specify a different directory with --history",
                    e);
        }
    }

    /** Null if the bytes are damaged. */
    private static @Nullable Stored parse(byte[] bytes) throws IOException {
        try {
            Header header = Json.MAPPER.readValue(bytes, Header.class);
            if (header != null && header.format > FORMAT_VERSION) {
                throw new IOException("written by a newer Lockstep version in format " + header.format
                        + "; this version supports format " + FORMAT_VERSION);
            }
            return Json.MAPPER.readValue(bytes, Stored.class);
        } catch (JacksonException damaged) {
            return null;
        }
    }

    /** Logs a failure once: a full disk must not stop the page or the alarms. */
    synchronized void save(String name, Stored stored) {
        try {
            AtomicJsonFile.replace(file(name), stored);
            failing = false;
        } catch (IOException e) {
            if (!failing) {
                LOG.warn(
                        "Cannot save the monitoring history in {} ({}). Keeping the history in memory and retrying",
                        folder,
                        e.toString());
            }
            failing = true;
        }
    }

    @Override
    public void close() {
        try {
            lock.close();
        } catch (IOException e) {
            LOG.debug("Cannot release the lock on {}; it will be released when this process exits", folder, e);
        }
    }
}
