package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.internal.protocol.EntryReply;
import dev.lockstep.readthrough.internal.protocol.GateState.SlotEpoch;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A circuit breaker for Redis shards, which it identifies by replication ID. After a timeout, cache reads skip the shard briefly, and then
 * one read tries again.
 */
final class UnresponsiveShards {

    private static final Logger log = LoggerFactory.getLogger(UnresponsiveShards.class);

    private static final long SKIP_NANOS = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long SLOW_FAILURE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private final LongSupplier nanoClock;
    private final Map<String, Long> retryAtNanosByReplicationId = new ConcurrentHashMap<>();

    UnresponsiveShards(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /** Whether to skip either shard that a read needs: that of its key, or that of its namespace's generation token. */
    boolean shouldSkip(SlotEpoch keyEpoch, SlotEpoch generationEpoch) {
        return !retryAtNanosByReplicationId.isEmpty()
                && (shouldSkip(keyEpoch)
                        || (!generationEpoch.replicationId().equals(keyEpoch.replicationId())
                                && shouldSkip(generationEpoch)));
    }

    private boolean shouldSkip(SlotEpoch epoch) {
        Long retryAtNanos = retryAtNanosByReplicationId.get(epoch.replicationId());
        long nowNanos = nanoClock.getAsLong();
        if (retryAtNanos == null || nowNanos - retryAtNanos < 0) {
            return retryAtNanos != null;
        }
        // The thread that extends the pause tries Redis; the others keep skipping it.
        return !retryAtNanosByReplicationId.replace(epoch.replicationId(), retryAtNanos, nowNanos + SKIP_NANOS);
    }

    /** Records the outcome of a command. An empty replication ID in the reply counts as a failure. */
    void recordReply(SlotEpoch epoch, EntryReply reply, long sentAtNanos) {
        if (!reply.replicationId().isEmpty()) {
            if (!retryAtNanosByReplicationId.isEmpty()
                    && retryAtNanosByReplicationId.remove(epoch.replicationId()) != null) {
                log.debug("The Redis shard with replication ID {} answers again", epoch.replicationId());
            }
        } else if (nanoClock.getAsLong() - sentAtNanos > SLOW_FAILURE_NANOS) {
            if (retryAtNanosByReplicationId.put(epoch.replicationId(), nanoClock.getAsLong() + SKIP_NANOS) == null) {
                log.debug(
                        "The Redis shard with replication ID {} timed out, so reads bypass it", epoch.replicationId());
            }
        }
    }
}
