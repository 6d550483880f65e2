package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.server.ChangeFeed;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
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
    private final List<ChangeFeed> feeds = new ArrayList<>();
    private Set<NodeAddress> primaries = Set.of();
    private Map<String, Long> calls = Map.of();

    /** @param allKeys false if other applications may use the target's other keys, and read their own streams */
    TargetChanges(Side target, MarkedKeys marks, boolean allKeys) {
        this.unreported = allKeys ? Set.of("swapdb", "xreadgroup", "xautoclaim") : Set.of("swapdb");
        this.target = target;
        this.marks = marks;
    }

    /** @throws OperatorNeededException if a primary refuses client tracking */
    void listen(ServerAccess access) throws RetryLaterException, InterruptedException {
        primaries = target.primaries();
        for (NodeAddress primary : primaries) {
            feeds.add(ChangeFeed.tracking(access, primary, this));
        }
        calls = new SideFacts(target).calls(unreported);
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
