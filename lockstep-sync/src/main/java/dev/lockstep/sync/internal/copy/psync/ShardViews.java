package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.sync.internal.transfer.source.PrimaryPolls;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Position;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Reads one source shard's slots and offset for the copies of all shards. A dissolved shard has no primary, so its final offset is read
 * once from its former one. During a drain, the recorded polls and the spool answer in place of the source. Thread-safe.
 */
final class ShardViews {

    /** @param isFinal whether the shard has dissolved, so that the view no longer changes */
    private record Sample(Node primary, SourceNodes.SlotsAtPosition view, boolean isFinal) {}

    private final String shard;
    private final AtomicReference<@Nullable Sample> latest = new AtomicReference<>();
    private volatile @Nullable ShardReceiver receiver;

    ShardViews(String shard) {
        this.shard = shard;
    }

    void setReceiver(ShardReceiver receiver) {
        this.receiver = receiver;
    }

    /** Null if the shard's copy has not started. */
    @Nullable
    PrimaryPolls polls() {
        ShardReceiver current = receiver;
        return current == null ? null : current.polls();
    }

    void pollSoon() {
        ShardReceiver current = receiver;
        if (current != null) {
            current.pollSoon();
        }
    }

    /** Asks the shard's primary, over the calling thread's connections. */
    SourceNodes.SlotsAtPosition read(SourceNodes nodes) throws RetryLaterException, InterruptedException {
        Sample previous = latest.get();
        Node primary = nodes.primaryOf(shard);
        try {
            SourceNodes.SlotsAtPosition view = nodes.readSlots(shard);
            if (primary != null) {
                latest.compareAndSet(previous, new Sample(primary, view, false));
            }
            return view;
        } catch (RetryLaterException | SlotsMovedException e) {
            Node current = nodes.primaryOf(shard);
            boolean mayHaveDissolved = current == null || current.reachable(); // not if its primary is just down
            SourceNodes.SlotsAtPosition finalView =
                    previous != null && mayHaveDissolved ? readFinal(nodes, previous) : null;
            if (finalView == null) {
                throw e;
            }
            return finalView;
        }
    }

    /** The last view of a dissolved shard; null if its former primary does not show one. */
    private SourceNodes.@Nullable SlotsAtPosition readFinal(SourceNodes nodes, Sample previous)
            throws InterruptedException {
        if (previous.isFinal) {
            return previous.view;
        }
        try {
            SourceNodes.SlotsAtPosition view = nodes.readFinalPosition(shard, previous.primary, previous.view);
            if (view != null) {
                latest.set(new Sample(previous.primary, view, true));
                PrimaryPolls polls = polls();
                if (polls != null) { // the poller asks only primaries
                    polls.recordDissolved(view.position());
                }
            }
            return view;
        } catch (RetryLaterException unreachable) {
            latest.compareAndSet(previous, null); // each further attempt could cost a timeout
            return null;
        }
    }

    /** The slots at the last poll, and the end of the spool. Throws {@link #orderNotRecorded} if either is missing. */
    SourceNodes.SlotsAtPosition lastKnown() {
        ShardReceiver current = receiver;
        Generation generation = current == null ? null : current.currentGeneration();
        SlotView view = current == null ? null : current.polls().slots().view();
        if (generation == null || view == null) {
            throw orderNotRecorded();
        }
        Sample sample = latest.get();
        return new SourceNodes.SlotsAtPosition(
                sample != null && sample.isFinal ? sample.view.slots() : view,
                new Position(generation.replicationId(), generation.endOffset()));
    }

    /**
     * The slots at the last poll, and the first position that includes all writes up to a time.
     *
     * @throws SlotsMovedException if the spool does not reach that far
     */
    SourceNodes.SlotsAtPosition lastKnownAfter(long nanos) {
        SourceNodes.SlotsAtPosition last = lastKnown();
        Sample sample = latest.get();
        Position position = Objects.requireNonNull(polls()).timeline().positionAfter(nanos);
        if (position == null && sample != null && sample.isFinal) {
            position = sample.view.position();
        }
        if (position == null || position.offset() > last.position().offset()) {
            throw orderNotRecorded();
        }
        return new SourceNodes.SlotsAtPosition(last.slots(), position);
    }

    /** Ends a shard's drain at a write whose order only the source could tell. */
    static SlotsMovedException orderNotRecorded() {
        return new SlotsMovedException(Message.of("sync.slots.order-not-recorded"));
    }

    /** The offset at which the stream of a dissolved shard ends; otherwise -1. */
    long finalOffset() {
        Sample sample = latest.get();
        return sample != null && sample.isFinal ? sample.view.position().offset() : -1;
    }

    /** The node ID of the primary that answered last; empty if unknown. */
    String primaryId() {
        Sample sample = latest.get();
        if (sample != null) {
            return sample.view.slots().id();
        }
        PrimaryPolls polls = polls();
        return polls == null ? "" : polls.slots().primaryId();
    }
}
