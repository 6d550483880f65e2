package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SourceLostDataException;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata.Field;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import java.time.Instant;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Keeps a copy from following a source that has lost writes, as after a restart without data, when the target may hold their only copy. The
 * callers detect the loss. This class stores in the target what they need: the source's processes when each shard was last live, and a loss
 * once it is found. That stops the copy until the user accepts it, or a server with the writes takes over. PSYNC and key-by-key copies use
 * the same fields, so the guard survives a switch between them. Confined to one thread.
 */
public final class SourceLossGuard {

    /** The shard number of a guard that covers all shards, as a key-by-key copy's does. Real shards are numbered from 1. */
    public static final int ALL_SHARDS = 0;

    private static final Pattern LIVE_FIELD = Pattern.compile("(\\d{1,9}):" + Field.LIVE);

    private final CopyOptions options;
    private final Clocks clocks;
    private final TargetStore store;
    private final CopyMetadata metadata;
    private final int shardNumber;

    public SourceLossGuard(CopyOptions options, Clocks clocks, TargetStore store, int shardNumber) {
        this.options = options;
        this.clocks = clocks;
        this.store = store;
        this.metadata = new CopyMetadata(store, shardNumber);
        this.shardNumber = shardNumber;
    }

    /** Records that the copy is live with these primaries, by shard number. That clears its loss, and uses up any consent to one. */
    public void arm(Deployment source, Map<Integer, SourceProcess> primaries)
            throws RetryLaterException, InterruptedException {
        long nowMillis = clocks.nowMillis();
        for (Map.Entry<Integer, SourceProcess> shard : primaries.entrySet()) {
            CopyMetadata shardMetadata = new CopyMetadata(store, shard.getKey());
            shardMetadata.write(
                    Field.PARENT, Objects.requireNonNull(shard.getValue().parentReplicationId()));
            shardMetadata.write(Field.LIVE, shard.getValue().runId());
        }
        metadata.write(Field.LIVE_AT, Long.toString(nowMillis));
        metadata.write(Field.SOURCE, DeploymentIdentity.configuredAddress(source));
        String loss = metadata.read(Field.LOST); // "SHARD_NUMBER ADDRESS"
        if (loss != null && isOwnShard(Integer.parseInt(loss.substring(0, loss.indexOf(' '))))) {
            metadata.remove(Field.LOST);
        }
    }

    private boolean isOwnShard(int shard) {
        return shardNumber == ALL_SHARDS ? options.member.owns(shard) : shard == shardNumber;
    }

    /** The primaries of all shards when each was last live; empty if none ever was. */
    public Set<SourceProcess> primariesWhenLive() throws RetryLaterException, InterruptedException {
        Map<String, Reply> fields = readFields();
        Set<SourceProcess> primaries = new HashSet<>();
        fields.forEach((name, runId) -> {
            Matcher live = LIVE_FIELD.matcher(name);
            if (live.matches()) {
                Reply parent = fields.getOrDefault(live.group(1) + ":" + Field.PARENT, Reply.Nil.NIL);
                primaries.add(new SourceProcess(String.valueOf(runId.string()), parent.string()));
            }
        });
        return primaries;
    }

    /** Whether this guard's shard has ever been live. */
    public boolean wasLive() throws RetryLaterException, InterruptedException {
        return metadata.read(Field.LIVE_AT) != null || metadata.read(Field.LIVE) != null;
    }

    private Map<String, Reply> readFields() throws RetryLaterException, InterruptedException {
        return store.connection()
                .call("HGETALL", store.metadataKeys().checkpointKey(0))
                .fields();
    }

    /** When this guard's shard last became live; for all shards, the latest of their times. 0 if that is not known. */
    private long liveAtMillis() throws RetryLaterException, InterruptedException {
        String suffix = ":" + Field.LIVE_AT;
        return readFields().entrySet().stream()
                .filter(field -> shardNumber == ALL_SHARDS
                        ? field.getKey().endsWith(suffix)
                        : field.getKey().equals(shardNumber + suffix))
                .mapToLong(
                        field -> Long.parseLong(String.valueOf(field.getValue().string())))
                .max()
                .orElse(0);
    }

    /** Whether the user has accepted a loss since the shard last became live. */
    public boolean isLossAccepted() throws RetryLaterException, InterruptedException {
        return options.acceptsLossUpTo.isAfter(Instant.ofEpochMilli(liveAtMillis()));
    }

    /** Whether an earlier check has found a loss. Applications may have recreated the keys since, but their values are still lost. */
    public boolean hasRecordedLoss() throws RetryLaterException, InterruptedException {
        return metadata.read(Field.LOST) != null;
    }

    /** Records a loss, and returns the exception that ends the copy. */
    public SourceLostDataException recordLoss(NodeAddress primary, String description)
            throws RetryLaterException, InterruptedException {
        if (!hasRecordedLoss()) {
            metadata.write(Field.LOST, Math.max(1, shardNumber) + " " + primary);
        }
        return new SourceLostDataException(description);
    }

    /** Forgets a loss that the user has accepted. */
    public void clearLoss() throws RetryLaterException, InterruptedException {
        metadata.remove(Field.LOST);
    }

    /** The option that accepts the losses so far. Its time precedes the next {@link #arm}, so it does not accept a later loss. */
    public String acceptOption() throws RetryLaterException, InterruptedException {
        return "--accept-loss " + Instant.ofEpochMilli(Math.max(clocks.nowMillis(), liveAtMillis() + 1));
    }

    /**
     * Checks a source that is not the deployment from which the target's data came.
     *
     * @return whether it has the original's address, as after a cluster was rebuilt. The copy then goes on, and checks each shard
     * @throws SourceLostDataException if it has another address, and a loss is recorded for the original source
     */
    public boolean checkOtherSource(String configuredAddress) throws RetryLaterException, InterruptedException {
        if (configuredAddress.equals(metadata.read(Field.SOURCE))) {
            return true;
        }
        if (hasRecordedLoss() && !isLossAccepted()) {
            throw new SourceLostDataException("Cannot sync from a different source: the previous source lost writes, so"
                    + " the target may hold their only copy. Nothing was deleted. To overwrite the target with the new"
                    + " source anyway, start with --existing replace " + acceptOption());
        }
        return false;
    }
}
