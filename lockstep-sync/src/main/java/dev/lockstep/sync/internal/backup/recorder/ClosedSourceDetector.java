package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.WriteBlock;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Detects that a cut-over has closed a backup's source, so that the application writes elsewhere. Confined to one thread. */
final class ClosedSourceDetector implements AutoCloseable {

    private static final Duration INTERVAL = Duration.ofSeconds(5);
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    private final ServerAccess source;
    private final SourceNodes nodes;

    private Instant polledAt = Instant.EPOCH;
    private boolean isClosed;

    /** A server logs each refusal, so it is asked only once. */
    private boolean isRefused;

    ClosedSourceDetector(ServerAccess source) {
        this.source = source;
        this.nodes = new SourceNodes(source, ServerAccess.PROBE_CLIENT_NAME, TIMEOUT);
    }

    /** Returns what was seen and what to do; null unless the source was closed when it last answered. */
    @Nullable
    String poll(Instant now) throws InterruptedException {
        List<Shard> shards = source.shardsWithSlots();
        if (!isRefused
                && !shards.isEmpty()
                && Duration.between(polledAt, now).abs().compareTo(INTERVAL) >= 0) {
            polledAt = now;
            try {
                isClosed = WriteBlock.isBlocked(
                        nodes.connectionTo(shards.getFirst().name()));
            } catch (RetryLaterException e) {
                nodes.close();
            } catch (OperatorNeededException e) {
                isRefused = true;
            }
        }
        return isClosed ? Message.of("sync.stale.closed").toString() : null;
    }

    @Override
    public void close() {
        nodes.close();
    }
}
