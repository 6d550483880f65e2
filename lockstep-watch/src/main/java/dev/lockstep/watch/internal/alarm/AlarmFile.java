package dev.lockstep.watch.internal.alarm;

import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import dev.lockstep.watch.internal.io.AtomicJsonFile;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.AlarmView;
import dev.lockstep.watch.internal.model.Issue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JacksonException;

/** Persists the alarm state across restarts, in {@code alarms.json}. The file is replaced atomically, and contains no secrets. */
public final class AlarmFile {

    static final int FORMAT_VERSION = 1;

    private static final Logger LOG = LoggerFactory.getLogger(AlarmFile.class);

    /**
     * The file's JSON.
     *
     * @param findings the active findings that raise alarms, by monitored name
     * @param receivers each receiver's queue, by receiver name
     * @param held the findings that are delayed because a failover may explain them, by monitored name
     * @param log the latest completed deliveries
     */
    public record Content(
            int format,
            Map<String, List<Issue>> findings,
            Map<String, Outbox.Saved> receivers,
            Map<String, FailoverAlarmGrouper.Saved> held,
            List<AlarmView.Delivery> log) {
        public Content {
            findings = Map.copyOf(findings);
            receivers = Map.copyOf(receivers);
            held = Map.copyOf(held);
            log = List.copyOf(log);
        }
    }

    private final Path file;
    private boolean failing;
    private boolean closed;

    public AlarmFile(Path folder) {
        file = folder.resolve("alarms.json");
    }

    /** Null if there is no file. An unusable file is renamed and treated as empty, so that monitoring still starts. */
    public @Nullable Content load() {
        String reason;
        try {
            Content content = Json.MAPPER.readValue(Files.readAllBytes(file), Content.class);
            if (content != null && content.format == FORMAT_VERSION) {
                return content;
            }
            reason = "unsupported format version";
        } catch (NoSuchFileException none) {
            return null;
        } catch (IOException | JacksonException e) {
            reason = e instanceof IOException ? e.toString() : "the file is corrupt";
        }
        LOG.warn(
                "Cannot load the alarm state from {} ({}). Queued alarms are lost, and active alarms will be sent again",
                file,
                reason);
        try {
            Files.move(file, Path.of(file + ".damaged"), REPLACE_EXISTING);
        } catch (IOException e) {
            LOG.debug(
                    "Cannot save the unreadable alarm file as {}.damaged. The unreadable file will be overwritten",
                    file,
                    e);
        }
        return new Content(FORMAT_VERSION, Map.of(), Map.of(), Map.of(), List.of());
    }

    /**
     * Returns whether it succeeded, and logs a failure once: a full disk must not stop the alarms.
     *
     * @param content evaluated under the lock, so that older content never replaces newer
     */
    synchronized boolean save(Supplier<Content> content) {
        if (closed) {
            return true;
        }
        try {
            AtomicJsonFile.replace(file, content.get());
            failing = false;
        } catch (IOException e) {
            if (!failing && !Thread.currentThread().isInterrupted()) {
                LOG.warn(
                        "Cannot write {} ({}). Alarms are still being sent, but some may be repeated or lost after a restart",
                        file,
                        e.toString());
                failing = true;
            }
        }
        return !failing;
    }

    /** Saves a last time. After that the folder may belong to another watch. */
    synchronized void close(Supplier<Content> content) {
        save(content);
        closed = true;
    }
}
