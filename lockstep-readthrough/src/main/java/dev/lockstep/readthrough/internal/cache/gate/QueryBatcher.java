package dev.lockstep.readthrough.internal.cache.gate;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Combines the requests of many threads into one query. A thread that arrives while a query is running joins the next batch, so each result
 * is newer than its request.
 *
 * @param <Q> request
 * @param <A> result, shared by all requests of a batch
 */
final class QueryBatcher<Q, A extends @Nullable Object> {

    interface BatchQuery<Q, A extends @Nullable Object> {
        A execute(List<Q> requests) throws Exception;
    }

    private static final class Batch<Q, A extends @Nullable Object> {
        final List<Q> requests = new ArrayList<>();
        boolean started;
        boolean completed;

        @Nullable
        A result;

        @Nullable
        Exception failure;
    }

    private final BatchQuery<Q, A> query;
    private final ReentrantLock queryLock = new ReentrantLock(true);
    private Batch<Q, A> nextBatch = new Batch<>();

    QueryBatcher(BatchQuery<Q, A> query) {
        this.query = query;
    }

    /** Runs the batch on this thread, or waits for another thread that does. If the query fails, all its threads get the exception. */
    @SuppressWarnings("NullAway") // a completed batch has its result
    A execute(Q request) throws Exception {
        Batch<Q, A> batch = enqueue(request);
        queryLock.lock();
        try {
            if (!batch.started) {
                run(batch);
            }
        } finally {
            queryLock.unlock();
        }
        if (batch.failure != null) {
            throw batch.failure;
        }
        if (!batch.completed) {
            throw new IllegalStateException(
                    "Internal error: the thread running a batched database query terminated without a result");
        }
        return batch.result;
    }

    /** How many threads wait for the next batch. */
    synchronized int waitingCount() {
        return nextBatch.requests.size();
    }

    private synchronized Batch<Q, A> enqueue(Q request) {
        nextBatch.requests.add(request);
        return nextBatch;
    }

    private void run(Batch<Q, A> batch) {
        synchronized (this) {
            nextBatch = new Batch<>();
        }
        batch.started = true;
        try {
            batch.result = query.execute(batch.requests);
            batch.completed = true;
        } catch (Exception e) {
            batch.failure = e;
        }
    }
}
