package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.apply.ValueWriter;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CopyNotes;
import dev.lockstep.sync.internal.sink.Evictions;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** What the workers of one session do and know together. The first failure of any ends the session for all. Thread-safe. */
final class Crew {
    /* The first worker runs on the copy's thread. That thread has made all connections, and then checked the source and written the
     * records. So no worker can reach a server that has lost its data since, unless its slots move there. */

    private final KeywiseCopier.Setup setup;
    private final KeywiseRecords records;
    private final FunctionCopy functions;
    private final AtomicInteger inFirstRound;
    private final Map<CompletableFuture<Void>, Integer> fulfilled = new HashMap<>();
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private final TargetStore store;
    private final Evictions evictions;
    private final TargetNodes target;
    private volatile boolean wasLiveBefore;
    private volatile boolean live;

    /** @param target the connections of the copy's thread */
    Crew(KeywiseCopier.Setup setup, TargetNodes target) {
        this.setup = setup;
        this.target = target;
        this.records = new KeywiseRecords(setup.context(), setup.source().deployment());
        this.functions = new FunctionCopy(setup.shares(), setup.context());
        this.inFirstRound = new AtomicInteger(size());
        this.store = new TargetStore(target);
        this.evictions = new Evictions(target, new CopyNotes(store, records.number()));
    }

    int size() {
        return setup.shares().size();
    }

    /** Must precede the session's first write. */
    void begin(SourcePrimaries source) throws RetryLaterException, InterruptedException {
        CopyContext context = setup.context();
        evictions.awaitEnd();
        wasLiveBefore = new SourceKeyChecks(source, target, store, records, setup).check();
        evictions.begin();
        records.begin(source, target, store);
        new ValueWriter(target, context).removeLeftovers(context.selection()::hasSourceSlot);
    }

    /** Ends only by an exception, and only when all workers have stopped. */
    void run(List<KeywiseSession> sessions) throws RetryLaterException, InterruptedException {
        try {
            for (KeywiseSession session : sessions.subList(1, sessions.size())) {
                Thread thread = new Thread(() -> work(session), "lockstep-copy-keywise-" + (threads.size() + 1));
                thread.setDaemon(true);
                thread.start();
                threads.add(thread);
            }
            sessions.get(0).run(this::check);
        } finally {
            stop();
        }
    }

    private void work(KeywiseSession session) {
        try {
            session.run(now -> {});
        } catch (RetryLaterException | InterruptedException | RuntimeException | Error e) {
            // The first worker may be waiting for a server, and must not show the copy as live meanwhile.
            if (failure.compareAndSet(null, e) && e instanceof RetryLaterException) {
                session.reportSetback();
            }
        }
    }

    private void check(long now) throws RetryLaterException {
        Throwable why = failure.get();
        if (why instanceof RetryLaterException e) {
            throw e;
        } else if (why instanceof RuntimeException e) {
            throw e;
        } else if (why instanceof Error e) {
            throw e;
        }
        evictions.poll(now);
        store.pollCanaries(now);
    }

    private void stop() {
        failure.compareAndSet(null, new InterruptedException()); // what the interrupts cause is no setback
        threads.forEach(Thread::interrupt);
        boolean interrupted = false;
        for (Thread thread : threads) {
            while (thread.isAlive()) {
                try {
                    thread.join();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    FunctionCopy functions() {
        return functions;
    }

    /** Each worker calls it once, with its own connections. The last one records that the copy is live. */
    void firstRoundEnded(TargetNodes own) throws RetryLaterException, InterruptedException {
        if (inFirstRound.decrementAndGet() == 0) {
            records.live(own);
            live = true;
        }
    }

    /** Whether this session has come as far as following the source. */
    boolean isLive() {
        return live;
    }

    /** Whether the copy has been live, in this session or an earlier one. */
    boolean hasBeenLive() {
        return live || wasLiveBefore;
    }

    /** One more worker has fulfilled a request. All must do so in one session, since the target may lose data between two. */
    void fulfilled(CompletableFuture<Void> request) {
        boolean byAll;
        synchronized (fulfilled) {
            fulfilled.keySet().removeIf(CompletableFuture::isDone);
            byAll = fulfilled.merge(request, 1, Integer::sum) == size();
        }
        if (byAll) {
            request.complete(null);
        }
    }
}
