package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.topology.Node;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Reads one source shard's slots and offset, also after the shard has dissolved by giving away its last slot. Thread-safe. */
final class ShardViews {

    private record Sample(Node primary, SourceNodes.SlotsAtPosition view, boolean isFinal) {}

    private final String shard;
    private final AtomicReference<@Nullable Sample> latest = new AtomicReference<>();
    private volatile BitSet lastOwnedSlots = new BitSet();

    ShardViews(String shard) {
        this.shard = shard;
    }

    /** @param nodes the calling thread's connections */
    SourceNodes.SlotsAtPosition read(SourceNodes nodes) throws RetryLaterException, InterruptedException {
        Sample previous = latest.get();
        Node primary = nodes.primaryOf(shard);
        try {
            SourceNodes.SlotsAtPosition view = nodes.readSlots(shard);
            lastOwnedSlots = view.slots().owned();
            if (primary != null) {
                latest.compareAndSet(previous, new Sample(primary, view, false));
            }
            return view;
        } catch (RetryLaterException | SlotsMovedException e) {
            Node current = nodes.primaryOf(shard);
            boolean mayHaveDissolved = current == null || current.reachable();
            SourceNodes.SlotsAtPosition finalView =
                    previous != null && mayHaveDissolved ? readFinal(nodes, previous) : null;
            if (finalView == null) {
                throw e;
            }
            return finalView;
        }
    }

    private SourceNodes.@Nullable SlotsAtPosition readFinal(SourceNodes nodes, Sample previous)
            throws InterruptedException {
        if (previous.isFinal) {
            return previous.view;
        }
        try {
            SourceNodes.SlotsAtPosition view = nodes.readFinalPosition(shard, previous.primary, previous.view);
            if (view != null) {
                latest.set(new Sample(previous.primary, view, true));
            }
            return view;
        } catch (RetryLaterException unreachable) {
            latest.compareAndSet(previous, null); // each further attempt could cost a timeout
            return null;
        }
    }

    /** Whether the shard owned the slot when its primary last answered. */
    boolean lastOwned(int slot) {
        return lastOwnedSlots.get(slot);
    }

    /** The offset at which the stream of a dissolved shard ends; otherwise -1. */
    long finalOffset() {
        Sample sample = latest.get();
        return sample != null && sample.isFinal ? sample.view.position().offset() : -1;
    }

    /** The node ID of the primary that answered last; empty if unknown. */
    String primaryId() {
        Sample sample = latest.get();
        return sample == null ? "" : sample.view.slots().id();
    }
}
