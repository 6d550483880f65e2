package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.server.ChangeFeed;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The two feeds of one primary. While one is replaced, the other reports the changes. Confined to one thread. */
final class NodeFeeds implements AutoCloseable {

    /* Each feed in the list reports every change since the last gap that no other feed has reported. A new feed qualifies once an
     * older one has passed a fence that began after the new one started. Without an older feed there is a gap. */

    private static final Logger LOG = LoggerFactory.getLogger(NodeFeeds.class);
    private static final int FEEDS = 2;
    private static final int MOST_SECONDS_WITHOUT_ANSWER = 3;
    private static final long FENCE_SECONDS = 3;

    /** Begins a feed at the primary. */
    interface Opener {
        ChangeFeed open(ChangeFeed.Listener listener) throws RetryLaterException, InterruptedException;
    }

    private static final class Feed {
        final ChangeFeed connection;
        final AtomicBoolean broken;
        CompletableFuture<Void> fence = CompletableFuture.completedFuture(null);
        int secondsWithoutAnswer;

        Feed(ChangeFeed connection, AtomicBoolean broken) {
            this.connection = connection;
            this.broken = broken;
        }
    }

    private final Opener opener;
    private final Marks marks;
    private final Flushes flushes;
    private final Selection selection;
    private final List<Feed> feeds = new ArrayList<>();
    private volatile boolean reportedKeys;

    NodeFeeds(Opener opener, Marks marks, Flushes flushes, Selection selection) {
        this.opener = opener;
        this.marks = marks;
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
        if (feeds.size() < FEEDS) {
            Feed older = feeds.get(0);
            feeds.add(open());
            older.fence = older.connection.fence();
            gap |= !passesFence(older);
        }
        return gap;
    }

    private void dropBroken() {
        for (Iterator<Feed> each = feeds.iterator(); each.hasNext(); ) {
            Feed feed = each.next();
            if (feed.broken.get()) {
                feed.connection.close();
                each.remove();
            }
        }
    }

    private Feed open() throws RetryLaterException, InterruptedException {
        AtomicBoolean broken = new AtomicBoolean();
        try {
            return new Feed(opener.open(new Marking(broken)), broken);
        } catch (OperatorNeededException e) {
            throw new RetryLaterException(
                    String.valueOf(e.getMessage())); // the next session asks the source again which feeds it allows
        }
    }

    /** Pings the feeds, and gives up one that stays silent. Call it each second in which the primary answers another connection. */
    void ping() {
        for (Feed feed : feeds) {
            if (feed.fence.isCompletedExceptionally()
                    || (!feed.fence.isDone() && ++feed.secondsWithoutAnswer >= MOST_SECONDS_WITHOUT_ANSWER)) {
                feed.broken.set(true);
            } else if (feed.fence.isDone()) {
                feed.secondsWithoutAnswer = 0;
                feed.fence = feed.connection.fence();
            }
        }
    }

    void beginFence() {
        feeds.forEach(feed -> feed.fence = feed.connection.fence());
    }

    /** Waits until a feed has marked every change made before {@link #beginFence}. If all feeds fail, {@link #repair} reports a gap. */
    void awaitFence() throws InterruptedException {
        for (Feed feed : feeds) {
            if (passesFence(feed)) {
                return;
            }
        }
    }

    private static boolean passesFence(Feed feed) throws InterruptedException {
        try {
            feed.fence.get(FENCE_SECONDS, TimeUnit.SECONDS);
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

    /** Marks each reported key. It ignores the kind of change, since only a read shows what became of the key. */
    private final class Marking implements ChangeFeed.Listener {
        private final AtomicBoolean broken;

        Marking(AtomicBoolean broken) {
            this.broken = broken;
        }

        @Override
        public void key(byte[] key) {
            key(Marks.ANY_DATABASE, key);
        }

        @Override
        public void key(int database, byte[] key) {
            reportedKeys = true;
            flushes.written(key);
            if ((database == Marks.ANY_DATABASE || selection.hasDatabase(database))
                    && (selection.share() == null || selection.hasSourceSlot(KeySlot.of(key)))
                    && selection.keys().matchesRealName(key)) {
                marks.add(DatabaseKey.of(database, key));
            }
        }

        @Override
        public void flushed() {
            flushes.flushed();
            marks.wake();
        }

        @Override
        public void broken(String why) {
            LOG.info("A feed of changed keys broke: {}", why);
            broken.set(true);
            marks.wake();
        }
    }
}
