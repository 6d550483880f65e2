package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.server.ChangeFeed;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Two redundant change feeds to one source primary, which add the changed keys to a {@link DirtyKeyQueue}. While one is replaced, the other
 * keeps reporting. Confined to one thread.
 */
final class NodeFeeds implements AutoCloseable {

    /* A fence is a round trip on a feed: once it completes, all earlier notifications of that feed have arrived.
     *
     * A new feed reports only the changes after it was opened. So after opening a replacement, repair() runs a fence on the surviving feed,
     * which delivers all earlier changes. From then on, either feed alone is enough. If no feed survived, or that fence fails, there is a
     * gap. */

    private static final Logger LOG = LoggerFactory.getLogger(NodeFeeds.class);
    private static final int FEED_COUNT = 2;
    private static final int PING_TIMEOUT_SECONDS = 3;
    private static final long FENCE_TIMEOUT_SECONDS = 3;

    interface Opener {
        ChangeFeed open(ChangeFeed.Listener listener) throws RetryLaterException, InterruptedException;
    }

    private static final class Feed {
        final ChangeFeed connection;
        final AtomicBoolean broken;
        CompletableFuture<Void> fence = CompletableFuture.completedFuture(null);
        int secondsWithoutReply;

        Feed(ChangeFeed connection, AtomicBoolean broken) {
            this.connection = connection;
            this.broken = broken;
        }
    }

    private final Opener opener;
    private final DirtyKeyQueue dirtyKeys;
    private final FlushTracker flushes;
    private final KeySelection selection;
    private final List<Feed> feeds = new ArrayList<>();
    private volatile boolean reportedKeys;

    NodeFeeds(Opener opener, DirtyKeyQueue dirtyKeys, FlushTracker flushes, KeySelection selection) {
        this.opener = opener;
        this.dirtyKeys = dirtyKeys;
        this.flushes = flushes;
        this.selection = selection;
    }

    /** Opens the feeds that are missing. Returns whether there was a gap, which has ended now. */
    boolean repair() throws RetryLaterException, InterruptedException {
        boolean gap = false;
        dropBroken();
        if (feeds.isEmpty()) {
            gap = true;
            feeds.add(open());
        }
        if (feeds.size() < FEED_COUNT) {
            Feed older = feeds.getFirst();
            feeds.add(open());
            older.fence = older.connection.fence();
            gap |= !awaitFenceOrMarkBroken(older);
        }
        return gap;
    }

    private void dropBroken() {
        for (Iterator<Feed> iterator = feeds.iterator(); iterator.hasNext(); ) {
            Feed feed = iterator.next();
            if (feed.broken.get()) {
                feed.connection.close();
                iterator.remove();
            }
        }
    }

    private Feed open() throws RetryLaterException, InterruptedException {
        AtomicBoolean broken = new AtomicBoolean();
        try {
            return new Feed(opener.open(new QueueingListener(broken)), broken);
        } catch (OperatorNeededException e) {
            // on reconnecting, the copy probes again which feeds the source allows
            throw new RetryLaterException(Message.from(e));
        }
    }

    /**
     * Sends a new fence on each feed that has answered its last one, and marks a feed as broken if it has not for several calls. Call it
     * once a second, and only while the primary replies on another connection, so that a slow server breaks no feed.
     */
    void ping() {
        for (Feed feed : feeds) {
            if (feed.fence.isCompletedExceptionally()
                    || (!feed.fence.isDone() && ++feed.secondsWithoutReply >= PING_TIMEOUT_SECONDS)) {
                feed.broken.set(true);
            } else if (feed.fence.isDone()) {
                feed.secondsWithoutReply = 0;
                feed.fence = feed.connection.fence();
            }
        }
    }

    /** Whether every feed has answered its last ping or fence. */
    boolean hasAnswered() {
        return feeds.stream().allMatch(feed -> feed.fence.state() == Future.State.SUCCESS);
    }

    void beginFence() {
        feeds.forEach(feed -> feed.fence = feed.connection.fence());
    }

    /** Waits until a feed has delivered every change made before {@link #beginFence}. If all feeds fail, {@link #repair} reports a gap. */
    void awaitFence() throws InterruptedException {
        for (Feed feed : feeds) {
            if (awaitFenceOrMarkBroken(feed)) {
                return;
            }
        }
    }

    /** Returns whether the fence has completed. */
    private static boolean awaitFenceOrMarkBroken(Feed feed) throws InterruptedException {
        try {
            feed.fence.get(FENCE_TIMEOUT_SECONDS, TimeUnit.SECONDS);
            return true;
        } catch (ExecutionException | TimeoutException e) {
            feed.broken.set(true);
            return false;
        }
    }

    /** Whether the primary has reported any key. */
    boolean hasReportedKeys() {
        return reportedKeys;
    }

    @Override
    public void close() {
        feeds.forEach(feed -> feed.connection.close());
    }

    /** Queues each reported key. It ignores the kind of change, since only a read shows the key's state. */
    private final class QueueingListener implements ChangeFeed.Listener {
        private final AtomicBoolean broken;

        QueueingListener(AtomicBoolean broken) {
            this.broken = broken;
        }

        @Override
        public void onKeyChanged(byte[] key) {
            onKeyChanged(DirtyKeyQueue.ANY_DATABASE, key);
        }

        @Override
        public void onKeyChanged(int database, byte[] key) {
            reportedKeys = true;
            flushes.onKeyWritten(key);
            if (isSelected(database, key)) {
                dirtyKeys.add(DatabaseKey.of(database, key));
            }
        }

        private boolean isSelected(int database, byte[] key) {
            return (database == DirtyKeyQueue.ANY_DATABASE || selection.hasDatabase(database))
                    && (selection.assignedSlots() == null || selection.hasSourceSlot(KeySlot.of(key)))
                    && selection.filter().matchesFinalName(key);
        }

        @Override
        public void onFlush() {
            flushes.onFlush();
            dirtyKeys.wake();
        }

        @Override
        public void onDisconnected(String reason) {
            LOG.info("Lost the connection for key change notifications: {}; reconnecting", reason);
            broken.set(true);
            dirtyKeys.wake();
        }
    }
}
