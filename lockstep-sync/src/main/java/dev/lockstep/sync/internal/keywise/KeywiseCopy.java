package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.Throttle;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.trouble.DivergenceException;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The copy key by key of a whole source, until its thread is interrupted. */
public final class KeywiseCopy implements Runnable {

    /* One thread reads and writes for all shards. So the values of a key arrive in the source's order, wherever its slot moves.
     *
     * The copy runs as a series of sessions. Any failure ends one, and the next begins with a round. So there is one way to resume,
     * whether a connection was lost, a primary of either side replaced, or this process killed. */

    private static final Logger LOG = LoggerFactory.getLogger(KeywiseCopy.class);
    private static final long FIRST_PAUSE_MILLIS = 100;
    private static final long LAST_PAUSE_MILLIS = 3_000;
    private static final long MOST_MARK_BYTES = 256L << 20;

    /**
     * What all sessions share.
     *
     * @param throttle limits the reads, and so the writes
     * @param heapBytes of which the marks, the digests and single values get their shares
     */
    public record Setup(
            ServerAccess source, CopyContext context, Throttle throttle, long heapBytes, KeywiseProgress progress) {}

    private final Setup setup;
    private final Marks marks;
    private final StuckKeys stuck = new StuckKeys();
    private final FormerWriters formerWriters = new FormerWriters();
    private final Set<CompletableFuture<Void>> requests = ConcurrentHashMap.newKeySet();
    private volatile @Nullable RuntimeException end;
    private boolean feedsKeptSilent;
    private long pause = FIRST_PAUSE_MILLIS;

    public KeywiseCopy(Setup setup) {
        this.setup = setup;
        this.marks = new Marks(Math.min(MOST_MARK_BYTES, setup.heapBytes() / 8), setup.context()::now);
    }

    /**
     * Completes, on the copy's thread, when the target holds all that was written to the source before this call. It outlasts
     * setbacks, has no time limit, and fails if the copy ends. Thread-safe.
     */
    public CompletableFuture<Void> settled() {
        CompletableFuture<Void> request = new CompletableFuture<>();
        requests.add(request);
        marks.wake();
        RuntimeException why = end;
        if (why != null) {
            request.completeExceptionally(why);
        }
        return request;
    }

    @Override
    public void run() {
        try {
            while (true) {
                try {
                    runSession();
                } catch (RetryLaterException | DivergenceException e) {
                    if (Thread.interrupted()) { // the stop itself may have caused the failure
                        throw new InterruptedException();
                    }
                    LOG.info("The copy key by key: {}; going on soon", e.getMessage());
                    setup.progress().phase(ShardRecord.Phase.DIVERGED);
                    setup.progress().setback(String.valueOf(e.getMessage()));
                }
                Thread.sleep(pause);
                pause = Math.min(LAST_PAUSE_MILLIS, 2 * pause);
            }
        } catch (InterruptedException e) {
            ended(null);
        } catch (RuntimeException e) {
            ended(Thread.interrupted() ? null : e);
        } catch (Error e) { // such as OutOfMemoryError: a waiting caller must learn of it
            ended(new OperatorNeededException("The source cannot be copied any further: " + e, e));
            throw e;
        }
    }

    private void runSession() throws RetryLaterException, InterruptedException {
        try (SourcePrimaries source = new SourcePrimaries(setup.source());
                TargetNodes target = setup.context().connect()) {
            formerWriters.replaceBy(target);
            source.connect();
            ChangeDetection news = ChangeDetection.offeredBy(setup.source(), source.addresses());
            setup.progress().news(news);
            marks.everything();
            KeywiseSession session = new KeywiseSession(setup, source, target, news, marks, stuck, requests);
            try (session) {
                if (feedsKeptSilent) {
                    session.distrustFeeds();
                }
                session.run();
            } finally {
                feedsKeptSilent |= session.hasCaughtFeedsSilent();
                pause = session.hasBeenLive() ? FIRST_PAUSE_MILLIS : pause;
            }
        }
    }

    private void ended(@Nullable RuntimeException why) {
        setup.progress().ended(why);
        RuntimeException reason = why != null ? why : new OperatorNeededException("The copy was stopped");
        end = reason;
        requests.forEach(request -> request.completeExceptionally(reason));
    }
}
