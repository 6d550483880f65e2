package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SourceLostDataException;
import dev.lockstep.sync.internal.sink.CopyMetadata.Field;
import dev.lockstep.topology.Deployment;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prevents a source shard that has restarted without its data from emptying the target. Confined to one thread.
 *
 * <p>Applications write again at once, so such a source is hardly ever empty. It counts as having lost its data if it lacks more than half
 * of the target's keys. The loss is recorded in the target, and stops the copy unless the user passes {@code --accept-loss}. The caller
 * skips the check if it has seen all of the source's changes, since missing keys were then deleted on purpose.
 */
public final class SourceLossGuard {

    /* The guard stores these metadata fields in the target:
     * LIVE, PARENT: run ID and master_replid2 of a shard's primary when the copy was last caught up.
     * SOURCE: the configured address of the source.
     * LOST: "<shard number> <primary address>" of a detected loss.
     * The PSYNC copy and the key-by-key copy use the same fields, so the guard survives a switch between them. */

    /**
     * The shard number for a guard that covers all shards. The key-by-key copy, which scans the source instead of using PSYNC, passes it.
     */
    public static final int ALL_SHARDS = 0;

    private static final Logger LOG = LoggerFactory.getLogger(SourceLossGuard.class);

    /** A source shard that may have lost its data, because the copy has not seen all its changes. */
    public interface SuspectShard {

        /** How many keys of the shard the target has, and how many of them the source lacks. */
        TargetSweep.KeyCount countKeys() throws RetryLaterException, InterruptedException;

        /** The address of its primary. */
        String primary() throws RetryLaterException, InterruptedException;
    }

    private final CopyContext context;
    private final TargetStore store;
    private final CopyMetadata metadata;
    private final int shardNumber;

    /** @param shardNumber of the source shard, or {@link #ALL_SHARDS} */
    public SourceLossGuard(CopyContext context, TargetStore store, int shardNumber) {
        this.context = context;
        this.store = store;
        this.metadata = new CopyMetadata(store);
        this.shardNumber = shardNumber;
    }

    /**
     * Records that the copy is live (has caught up): from now on the target holds data worth protecting.
     *
     * @param primaries the source's primaries, by shard number
     */
    public void arm(Deployment source, Map<Integer, SourceProcess> primaries)
            throws RetryLaterException, InterruptedException {
        for (Map.Entry<Integer, SourceProcess> shard : primaries.entrySet()) {
            CopyMetadata shardMetadata = new CopyMetadata(store, shard.getKey());
            shardMetadata.write(
                    Field.PARENT, Objects.requireNonNull(shard.getValue().parentReplicationId()));
            shardMetadata.write(Field.LIVE, shard.getValue().runId());
        }
        metadata.write(Field.SOURCE, DeploymentIdentity.configuredAddress(source));
        String lossEntry = metadata.read(Field.LOST);
        if (lossEntry != null && isOwnShard(lossEntry)) {
            metadata.remove(Field.LOST); // a server that has the data has taken over
        }
        context.markLive(shardNumber);
    }

    /**
     * Whether a LOST entry names a shard of this guard. If several processes (members) share the copy, ALL_SHARDS covers only this
     * process's shards.
     */
    private boolean isOwnShard(String lossEntry) {
        int shard = Integer.parseInt(lossEntry.substring(0, lossEntry.indexOf(' ')));
        return shardNumber == ALL_SHARDS ? context.options().member.owns(shard) : shard == shardNumber;
    }

    /** A shard's primary when the copy was last live; null if it never was, or only with an older release. */
    public @Nullable SourceProcess primaryWhenLive(int shard) throws RetryLaterException, InterruptedException {
        CopyMetadata shardMetadata = new CopyMetadata(store, shard);
        String runId = shardMetadata.read(Field.LIVE);
        return runId == null ? null : new SourceProcess(runId, shardMetadata.read(Field.PARENT));
    }

    /** Whether an earlier check has found a loss that the user has not accepted yet. */
    public boolean hasRecordedLoss() throws RetryLaterException, InterruptedException {
        return metadata.read(Field.LOST) != null;
    }

    /** The address at which an earlier check has found a loss in a shard of this guard; null if none has. */
    public @Nullable String primaryOfRecordedLoss() throws RetryLaterException, InterruptedException {
        String lossEntry = metadata.read(Field.LOST);
        return lossEntry != null && isOwnShard(lossEntry) ? primaryIn(lossEntry) : null;
    }

    private static String primaryIn(String lossEntry) {
        return lossEntry.substring(lossEntry.indexOf(' ') + 1);
    }

    /** Returns whether {@code --accept-loss} applies, which it does until the copy is live again. If so, clears the recorded loss. */
    public boolean clearLossIfAccepted() throws RetryLaterException, InterruptedException {
        boolean accepted = context.options().acceptsSourceDataLoss && !context.hasBeenLive(shardNumber);
        if (accepted) {
            metadata.remove(Field.LOST);
        }
        return accepted;
    }

    /**
     * Checks a source that is not the deployment from which the target's data came.
     *
     * @return true if the caller must still {@link #check} each shard: the source has the original's address, as after a cluster was
     *     rebuilt, and the user has not accepted a loss
     * @throws SourceLostDataException if a loss is recorded for the original source
     */
    public boolean checkOtherSource(String configuredAddress) throws RetryLaterException, InterruptedException {
        if (context.options().acceptsSourceDataLoss) {
            return false;
        }
        if (hasRecordedLoss()) {
            throw new SourceLostDataException(
                    "Cannot sync from a different source: the previous source lost its data, so the target may hold"
                            + " the only remaining copy. Nothing was deleted. To overwrite the target with the new"
                            + " source anyway, start with --accept-loss");
        }
        return configuredAddress.equals(metadata.read(Field.SOURCE));
    }

    /**
     * Call it before any of the suspect's data is written to the target.
     *
     * @param restartDescription what happened to the source, as a noun phrase for the message
     * @throws SourceLostDataException if it lacks more than half of the target's keys, or did at an earlier check
     */
    public void check(int shard, String restartDescription, SuspectShard suspect)
            throws RetryLaterException, InterruptedException {
        String lossEntry = metadata.read(Field.LOST);
        TargetSweep.KeyCount keys = suspect.countKeys();
        // Once a loss is recorded, the counts no longer matter: applications may have recreated the keys, but the old
        // values are still lost.
        if (lossEntry == null) {
            if (2 * keys.missingAtSource() <= keys.total()) {
                if (keys.missingAtSource() > 0) {
                    LOG.warn(
                            "After {}, the source is missing {} of the {} keys that the target holds for this"
                                    + " shard. Sync will delete the missing keys from the target too, and undo any other"
                                    + " writes that the source has lost",
                            restartDescription,
                            keys.missingAtSource(),
                            keys.total());
                }
                return;
            }
            lossEntry = shard + " " + suspect.primary();
            metadata.write(Field.LOST, lossEntry);
        }
        throw new SourceLostDataException(String.format(
                Locale.ROOT,
                "The source %s has lost its data after %s. Syncing would delete %,d of the %,d keys that the"
                        + " target holds for the shard, so nothing was changed. To keep those keys, switch the application"
                        + " to the target, or restore the source first. To make the target match the source, restart sync"
                        + " with --accept-loss",
                primaryIn(lossEntry),
                restartDescription,
                keys.missingAtSource(),
                keys.total()));
    }
}
