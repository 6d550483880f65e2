package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.outlet.CopyLiveness;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BinaryOperator;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Detects that a backup's source is the target of a copy whose process has stopped. Confined to one thread. */
final class StoppedCopyDetector implements AutoCloseable {

    /** How long a lease may be missing, so that a supervisor can restart the process. */
    static final Duration RESTART_GRACE = Duration.ofSeconds(20);

    /** For a source that is no copy, where each poll counts as a keyspace miss. */
    private static final Duration IDLE_INTERVAL = Duration.ofSeconds(5);

    /** For a source that refuses the commands, and logs each refusal. */
    private static final Duration REFUSED_INTERVAL = Duration.ofHours(1);

    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    private final ServerAccess source;
    private final SourceNodes nodes;
    private final Consumer<String> events;
    private final Map<CopyLiveness.Writer, Instant> missingSince = new LinkedHashMap<>();
    private Instant polledAt = Instant.EPOCH;
    private Duration interval = Duration.ZERO;
    private boolean answered;

    StoppedCopyDetector(ServerAccess source, Consumer<String> events) {
        this.source = source;
        this.nodes = new SourceNodes(source, ServerAccess.PROBE, TIMEOUT);
        this.events = events;
    }

    /** Returns what was seen and what to do; null unless a lease has been missing for {@link #RESTART_GRACE}. */
    @Nullable
    String poll(Instant now) throws InterruptedException {
        if (now.isBefore(polledAt) || !now.isBefore(polledAt.plus(interval))) {
            polledAt = now;
            List<CopyLiveness.Writer> missing =
                    readWriters().stream().filter(writer -> !writer.hasLease()).toList();
            missingSince.keySet().retainAll(missing);
            missing.forEach(writer -> missingSince.merge(writer, now, BinaryOperator.minBy(Comparator.naturalOrder())));
        }
        return missingSince.entrySet().stream()
                .filter(entry -> !now.isBefore(entry.getValue().plus(RESTART_GRACE)))
                .map(entry -> describe(entry.getKey()))
                .findFirst()
                .orElse(null);
    }

    private List<CopyLiveness.Writer> readWriters() throws InterruptedException {
        List<Shard> shards = source.shardsWithSlots();
        try {
            List<CopyLiveness.Writer> writers = shards.isEmpty()
                    ? List.of()
                    : CopyLiveness.read(nodes.of(shards.get(0).name()));
            answered = !shards.isEmpty();
            interval = writers.isEmpty() ? IDLE_INTERVAL : Duration.ZERO;
            return writers;
        } catch (RetryLaterException e) { // a copy cannot renew its lease either, so its grace begins again
            nodes.close();
            answered = false;
            interval = Duration.ZERO;
        } catch (OperatorNeededException e) {
            if (!interval.equals(REFUSED_INTERVAL)) {
                events.accept("The backup cannot check whether its source is a copy whose sync has stopped: "
                        + e.getMessage());
            }
            answered = true;
            interval = REFUSED_INTERVAL;
        }
        return List.of();
    }

    private static String describe(CopyLiveness.Writer writer) {
        String command = "sync"
                + (writer.own().isNamed() ? " --copy-name " + writer.own().name() : "")
                + (writer.member().isOnly() ? "" : " --member " + writer.member());
        return "the source of the backup is a copy, and its " + command + " has stopped. Start it again."
                + " If the copy has ended for good, delete the keys that begin with "
                + writer.own().prefix() + " there";
    }

    /** Whether a lease was missing at the last poll, however briefly. */
    boolean isLeaseMissing() {
        return !missingSince.isEmpty();
    }

    boolean hasAnswered() {
        return answered;
    }

    @Override
    public void close() {
        nodes.close();
    }
}
