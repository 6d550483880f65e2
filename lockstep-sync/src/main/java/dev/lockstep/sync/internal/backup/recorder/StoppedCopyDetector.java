package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.state.CopyLiveness;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Detects that a backup's source is the target of a {@code sync} whose process has stopped, in which case the backup keeps saving outdated
 * data. Each sync process registers as a writer in its target, and renews a lease there while it runs. A registered writer without a lease
 * has therefore stopped. Confined to one thread.
 */
final class StoppedCopyDetector implements AutoCloseable {

    /** How long a lease may be missing, so that a supervisor can restart the process. */
    static final Duration RESTART_GRACE = Duration.ofSeconds(20);

    /** The poll interval if no sync writes to the source. Each poll then counts as a keyspace miss there. */
    private static final Duration IDLE_INTERVAL = Duration.ofSeconds(5);

    /** The poll interval if the source refuses the commands, since it logs each refusal. */
    private static final Duration REFUSED_INTERVAL = Duration.ofHours(1);

    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    /** A process that keeps its lease for less than this may be in a crash loop. */
    private static final Duration STABLE_AFTER = Duration.ofSeconds(45);

    /** The time that one writer has been without its lease, over all its restarts since it was last stable. */
    private static final class Downtime {
        Duration total = Duration.ZERO;
        Duration uptime = Duration.ZERO;
        boolean isDown = true;
        /** Whether the writer has lost its lease again after a restart. It then stays stale even while it is briefly up. */
        boolean isRepeated;

        void update(boolean down, Duration elapsed) {
            total = isDown && down ? total.plus(elapsed) : total;
            uptime = isDown || down ? Duration.ZERO : uptime.plus(elapsed);
            isRepeated |= down && !isDown;
            isDown = down;
        }

        boolean isStale() {
            return total.compareTo(RESTART_GRACE) >= 0 && (isDown || isRepeated);
        }
    }

    private final ServerAccess source;
    private final SourceNodes nodes;
    private final Consumer<String> events;
    /** The writers that have lost their lease and are not stable yet, by the message that tells the user about them. */
    private final Map<String, Downtime> downtimeByDescription = new LinkedHashMap<>();

    private Instant polledAt = Instant.EPOCH;
    private Duration interval = Duration.ZERO;
    private boolean hasResponded;
    private boolean refused;
    private boolean wasSyncTarget;

    StoppedCopyDetector(ServerAccess source, Consumer<String> events) {
        this.source = source;
        this.nodes = new SourceNodes(source, ServerAccess.PROBE_CLIENT_NAME, TIMEOUT);
        this.events = events;
    }

    /** Returns what was seen and what to do; null unless a lease has been missing for {@link #RESTART_GRACE}. */
    @Nullable
    String poll(Instant now) throws InterruptedException {
        if (now.isBefore(polledAt) || !now.isBefore(polledAt.plus(interval))) {
            Duration elapsed = now.isBefore(polledAt) ? Duration.ZERO : Duration.between(polledAt, now);
            polledAt = now;
            readWriters(elapsed);
        }
        return downtimeByDescription.entrySet().stream()
                .filter(entry -> entry.getValue().isStale())
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(null);
    }

    private void update(List<CopyLiveness.Writer> writers, Duration elapsed) {
        downtimeByDescription
                .keySet()
                .retainAll(writers.stream().map(StoppedCopyDetector::describe).toList());
        for (CopyLiveness.Writer writer : writers) {
            Downtime downtime = downtimeByDescription.get(describe(writer));
            if (downtime != null) {
                downtime.update(!writer.hasLease(), elapsed);
            } else if (!writer.hasLease()) {
                downtimeByDescription.put(describe(writer), new Downtime());
            }
        }
        downtimeByDescription.values().removeIf(downtime -> downtime.uptime.compareTo(STABLE_AFTER) >= 0);
    }

    /** Updates the downtimes from the registered writers. If the source refuses the commands, the last verdict stays in place. */
    private void readWriters(Duration elapsed) throws InterruptedException {
        List<Shard> shards = source.shardsWithSlots();
        try {
            List<CopyLiveness.Writer> writers = shards.isEmpty()
                    ? List.of()
                    : CopyLiveness.read(nodes.connectionTo(shards.getFirst().name()));
            hasResponded = !shards.isEmpty();
            interval = writers.isEmpty() ? IDLE_INTERVAL : Duration.ZERO; // zero polls at each call
            refused = false;
            wasSyncTarget = !writers.isEmpty();
            update(writers, elapsed);
        } catch (RetryLaterException e) { // a sync cannot renew its lease now either, so its grace period restarts
            nodes.close();
            hasResponded = false;
            interval = Duration.ZERO;
            downtimeByDescription.clear();
        } catch (OperatorNeededException e) {
            if (!refused) {
                events.accept(
                        "Cannot check whether the source is kept up to date by a lockstep sync job. If such a job exists"
                                + " and stops, the backup will go stale without a warning. Cause: "
                                + e.getMessage());
            }
            hasResponded = true;
            refused = true;
            interval = wasSyncTarget ? IDLE_INTERVAL : REFUSED_INTERVAL;
        }
    }

    private static String describe(CopyLiveness.Writer writer) {
        MetadataKeys keys = writer.metadataKeys();
        String options = (keys.isNamed() ? " --copy-name " + keys.name() : "")
                + (writer.member().isOnly() ? "" : " --member " + writer.member());
        Message reason = options.isEmpty()
                ? Message.of("sync.stale.sync-stopped", keys.prefix())
                : Message.of("sync.stale.sync-stopped-with", options.strip(), keys.prefix());
        return reason.toString();
    }

    /** Whether a lease was missing at the last poll, however briefly. */
    boolean isLeaseMissing() {
        return downtimeByDescription.values().stream().anyMatch(downtime -> downtime.isDown);
    }

    boolean hasResponded() {
        return hasResponded;
    }

    @Override
    public void close() {
        nodes.close();
    }
}
