package dev.lockstep.sync.internal.verify.live;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ChangeFeed;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.sync.internal.verify.side.SideInspector;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.RedisException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Uses CLIENT TRACKING to collect the keys that change in the target (by the copy, another client, an expiry or an eviction), so that a
 * running comparison reads them again.
 */
final class TargetChanges implements ChangeFeed.Listener, AutoCloseable {

    /** Writes that tracking does not report, so their calls are counted. Of these, the copy sends only a SWAPDB of the source. */
    private final Set<String> untrackedCommands;

    private final Side target;
    private final RecheckKeys dirtyKeys;
    private final BitSet slots;
    private final List<ChangeFeed> feeds = new ArrayList<>();
    private Set<NodeAddress> primaries = Set.of();
    /** The shards that it does not listen to, because they have only other slots. */
    private final Set<String> untrackedShards = new HashSet<>();

    private Map<String, Long> initialCallCounts = Map.of();

    /**
     * @param slots the slots in which the target has the compared keys
     * @param allKeys whether all keys are compared. If not, other applications may run XREADGROUP and XAUTOCLAIM on their own streams
     */
    TargetChanges(Side target, RecheckKeys dirtyKeys, BitSet slots, boolean allKeys) {
        this.slots = slots;
        this.untrackedCommands = allKeys ? Set.of("swapdb", "xreadgroup", "xautoclaim") : Set.of("swapdb");
        this.target = target;
        this.dirtyKeys = dirtyKeys;
    }

    /** @throws OperatorNeededException if a primary refuses client tracking */
    void listen(ServerAccess access) throws RetryLaterException, InterruptedException {
        primaries = target.primaries();
        for (NodeAddress primary : choosePrimaries()) {
            feeds.add(ChangeFeed.tracking(access, primary, this));
        }
        initialCallCounts = new SideInspector(target).callCounts(untrackedCommands);
    }

    /** Returns the primaries that have compared slots, and records the other shards as untracked. */
    private Collection<NodeAddress> choosePrimaries() throws RetryLaterException, InterruptedException {
        Set<NodeAddress> tracked = new HashSet<>(primaries);
        if (slots.cardinality() < KeySlot.COUNT) {
            untrackedShards.addAll(target.shards());
            new SideInspector(target).shardsWith(slots).forEach(untrackedShards::remove);
        }
        try {
            untrackedShards.forEach(shard -> tracked.remove(target.addressOf(shard)));
            return tracked;
        } catch (RedisException e) {
            throw new RetryLaterException(String.valueOf(e.getMessage()));
        }
    }

    /** Causes a round trip on each tracking connection, since a server closes those that are idle for longer than its {@code timeout}. */
    void keepAlive() {
        var _ = ChangeFeed.fenceAll(feeds);
    }

    /** Returns when all changes of the target so far are collected. Marks the tracking as lost if some may have been missed. */
    void awaitAll() throws InterruptedException {
        // A fence is a request on a tracking connection. Its reply comes after the reports of all earlier changes.
        CompletableFuture<Void> fences = ChangeFeed.fenceAll(feeds);
        if (!new SideInspector(target).callCounts(untrackedCommands).equals(initialCallCounts)) {
            dirtyKeys.markTrackingLost("a client ran SWAPDB, XREADGROUP or XAUTOCLAIM on the target");
        }
        try {
            fences.get(target.retryTimeout().toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            dirtyKeys.markTrackingLost("a primary of the target did not respond");
        }
        if (!untrackedShards.isEmpty()
                && !Collections.disjoint(untrackedShards, new SideInspector(target).shardsWith(slots))) {
            dirtyKeys.markTrackingLost("slots of the target have moved");
        }
        if (!target.primaries().equals(primaries)) {
            dirtyKeys.markTrackingLost("the target's primaries have changed");
        }
    }

    @Override
    public void onKeyChanged(byte[] key) {
        dirtyKeys.add(RecheckKeys.ANY_DATABASE, key);
    }

    @Override
    public void onFlush() {
        dirtyKeys.markTrackingLost("a database of the target was flushed");
    }

    @Override
    public void onDisconnected(String reason) {
        dirtyKeys.markTrackingLost("the change tracking connection to the target was lost (" + reason + ")");
    }

    @Override
    public void close() {
        feeds.forEach(ChangeFeed::close);
    }
}
