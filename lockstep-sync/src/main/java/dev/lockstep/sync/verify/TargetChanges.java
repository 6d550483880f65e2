package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.server.ChangeFeed;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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

/** Marks each key that the target reports as changed: by the copy, another client, an expiry or an eviction. */
final class TargetChanges implements ChangeFeed.Listener, AutoCloseable {

    /** Commands that client tracking does not report. The copy sends one of them only after a SWAPDB of the source. */
    private final Set<String> unreported;

    private final Side target;
    private final MarkedKeys marks;
    private final BitSet slots;
    private final List<ChangeFeed> feeds = new ArrayList<>();
    private Set<NodeAddress> primaries = Set.of();
    /** The shards that it does not listen to, because they have only other slots. */
    private final Set<String> unheard = new HashSet<>();

    private Map<String, Long> calls = Map.of();

    /**
     * @param slots in which the target has the compared keys
     * @param allKeys false if other applications may use the target's other keys, and read their own streams
     */
    TargetChanges(Side target, MarkedKeys marks, BitSet slots, boolean allKeys) {
        this.slots = slots;
        this.unreported = allKeys ? Set.of("swapdb", "xreadgroup", "xautoclaim") : Set.of("swapdb");
        this.target = target;
        this.marks = marks;
    }

    /** @throws OperatorNeededException if a primary refuses client tracking */
    void listen(ServerAccess access) throws RetryLaterException, InterruptedException {
        primaries = target.primaries();
        for (NodeAddress primary : primariesWithSlots()) {
            feeds.add(ChangeFeed.tracking(access, primary, this));
        }
        calls = new SideFacts(target).calls(unreported);
    }

    private Collection<NodeAddress> primariesWithSlots() throws RetryLaterException, InterruptedException {
        Set<NodeAddress> heard = new HashSet<>(primaries);
        if (slots.cardinality() < KeySlot.COUNT) {
            unheard.addAll(target.shards());
            new SideFacts(target).shardsWith(slots).forEach(unheard::remove);
        }
        try {
            unheard.forEach(shard -> heard.remove(target.addressOf(shard)));
            return heard;
        } catch (RedisException e) {
            throw new RetryLaterException(String.valueOf(e.getMessage()));
        }
    }

    /** A server closes a connection that rests for longer than its {@code timeout}. */
    void keepOpen() {
        for (ChangeFeed feed : feeds) {
            CompletableFuture<Void> unused = feed.fence();
        }
    }

    /** Returns when each change that the target has made so far has set its mark. */
    void awaitAll() throws InterruptedException {
        CompletableFuture<Void> fences =
                CompletableFuture.allOf(feeds.stream().map(ChangeFeed::fence).toArray(CompletableFuture<?>[]::new));
        if (!new SideFacts(target).calls(unreported).equals(calls)) {
            marks.loseTrack("a client called SWAPDB, XREADGROUP or XAUTOCLAIM at the target");
        }
        try {
            fences.get(target.patience().toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            marks.loseTrack("a primary of the target did not answer");
        }
        if (!unheard.isEmpty() && !Collections.disjoint(unheard, new SideFacts(target).shardsWith(slots))) {
            marks.loseTrack("slots of the target have moved");
        }
        if (!target.primaries().equals(primaries)) {
            marks.loseTrack("the target has other primaries now");
        }
    }

    @Override
    public void key(byte[] key) {
        marks.add(MarkedKeys.ANY_DATABASE, key);
    }

    @Override
    public void flushed() {
        marks.loseTrack("a database of the target was flushed");
    }

    @Override
    public void broken(String why) {
        marks.loseTrack("the connection that reports the target's changes broke (" + why + ")");
    }

    @Override
    public void close() {
        feeds.forEach(ChangeFeed::close);
    }
}
