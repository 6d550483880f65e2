package dev.lockstep.drill.internal.copy;

import dev.lockstep.client.Exclusive;
import dev.lockstep.client.Failover;
import dev.lockstep.client.Lockstep;
import dev.lockstep.client.LockstepListener;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.NotSentException;
import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.SampleLoad;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.TopologyException;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.TransactionResult;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.ArrayOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.bootstrap.Bootstrap;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Keeps writing to the source of a copy on its own thread, and records what was acknowledged. It sends the writes to one key in order,
 * and learns the outcome of each write before its batch ends. It is near the source, however far away the copier is.
 */
final class CopyWriter implements AutoCloseable {

    private static final int BATCH = 50;
    private static final int KEYWISE_BATCH = 200;
    private static final long LEAST_PAUSE_NANOS = 10_000_000;
    private static final int FIRST_BATCH = 2_000;
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final long WAIT_SECONDS = 20;
    private static final Duration CONNECTS_WITHIN = Duration.ofMinutes(1);

    private final NetworkThreads threads = NetworkThreads.start(2, new NettyCustomizer() {
        @Override
        public void afterBootstrapInitialized(Bootstrap bootstrap) {
            bootstrap.localAddress(LocalDeployment.NEAR_ADDRESS, 0);
        }
    });
    private final Lockstep source;
    private final CopyWorkload workload;
    private final CopyLedger ledger = new CopyLedger();
    private final Semaphore batchPermit = new Semaphore(1, true);
    private final int rate;
    private final Waiter waiter;
    private final Map<String, Exclusive<String, String>> exclusives = new HashMap<>();
    private final Thread thread = Daemons.create("drill-writer", this::write);
    private volatile boolean stopped;
    private volatile boolean makesUp = true;
    private volatile boolean onlyPolls;
    private volatile boolean polled;
    private volatile boolean behind;
    private volatile boolean mayHaveLost;
    private volatile @Nullable RuntimeException failure;
    private boolean closed;

    CopyWriter(String uri, CopyWorkload workload, int rate, Waiter waiter) {
        try {
            this.source = connected(
                    Lockstep.builder(uri).clientResources(threads.resources()).listener(new LossListener()), waiter);
        } catch (RuntimeException e) {
            threads.close();
            throw e;
        }
        this.workload = workload;
        this.rate = rate;
        this.waiter = waiter;
    }

    /** Notices when the source may have lost acknowledged writes, also in an unplanned failover on a busy machine. */
    private final class LossListener implements LockstepListener {
        @Override
        public void onFailover(Failover failover) {
            mayHaveLost = true;
        }

        @Override
        public void onWritesLost(LostWrites lost) {
            mayHaveLost = true;
        }
    }

    /** Whether the source may have lost what it had acknowledged. */
    boolean mayHaveLost() {
        return mayHaveLost;
    }

    /** Retries, because servers that have just started on a busy machine may not answer in time. */
    private static Lockstep connected(Lockstep.Builder builder, Waiter waiter) {
        long until = waiter.clock().getAsLong() + CONNECTS_WITHIN.toNanos();
        while (true) {
            try {
                return builder.connect();
            } catch (TopologyException e) {
                if (waiter.clock().getAsLong() > until) {
                    throw e;
                }
            }
        }
    }

    CopyLedger ledger() {
        return ledger;
    }

    /** Writes the initial keys. */
    void fill(int keys) {
        List<CopyWrite> batch = new ArrayList<>();
        for (int i = 0; i < keys; i++) {
            batch.addAll(workload.first(i));
            if (batch.size() >= FIRST_BATCH || i == keys - 1) {
                sendAll(batch);
                batch.clear();
            }
        }
    }

    void start() {
        thread.start();
    }

    private void write() {
        long begun = waiter.clock().getAsLong();
        long before = ledger.countAcknowledged();
        int size = workload.isKeywise() ? Math.min(KEYWISE_BATCH, rate / 10) : BATCH;
        try {
            for (long sent = 0; !stopped && !onlyPolls; sent += size) {
                batchPermit.acquire();
                try {
                    List<CopyWrite> batch = new ArrayList<>();
                    for (int i = 0; i < size; i++) {
                        batch.add(workload.next());
                    }
                    sendAll(batch);
                } finally {
                    batchPermit.release();
                }
                long done = workload.isKeywise() ? ledger.countAcknowledged() - before : sent + size;
                long due = begun + done * TimeUnit.SECONDS.toNanos(1) / rate;
                long now = waiter.clock().getAsLong();
                if (workload.isKeywise() && makesUp) {
                    // This drill is about its rate, so the writer makes up for writes that were refused or missed.
                    behind = due < now;
                    TimeUnit.NANOSECONDS.sleep(Math.max(due - now, LEAST_PAUSE_NANOS));
                } else if (due > now) {
                    TimeUnit.NANOSECONDS.sleep(due - now);
                } else {
                    begun += now - due; // do not make up for writes missed during an outage
                }
            }
            while (!stopped) {
                poll();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            failure = e;
        }
    }

    private void poll() throws InterruptedException {
        for (SampleLoad.Command poll : SampleLoad.polls()) {
            try {
                sent(source.primary().within(TIMEOUT).async(), CopyWrite.of(poll))
                        .get();
                polled = true;
            } catch (ExecutionException e) {
                TimeUnit.NANOSECONDS.sleep(LEAST_PAUSE_NANOS); // a consumer tries again
            }
        }
    }

    private void sendAll(List<CopyWrite> batch) {
        RedisAsyncCommands<String, String> primary =
                source.primary().within(TIMEOUT).async();
        List<CompletableFuture<?>> replies = new ArrayList<>();
        for (CopyWrite write : batch) {
            replies.add(write.parts().isEmpty() ? sent(primary, write) : transaction(write));
        }
        for (int i = 0; i < replies.size(); i++) {
            settle(batch.get(i), replies.get(i));
        }
        for (int i = 0; i < replies.size(); i++) {
            if (workload.isKeywise()
                    && !batch.get(i).parts().isEmpty()
                    && replies.get(i).isCompletedExceptionally()) {
                closeExclusive(batch.get(i).someKey());
            }
        }
    }

    private static CompletableFuture<?> sent(RedisAsyncCommands<String, String> on, CopyWrite write) {
        CommandArgs<String, String> words = new CommandArgs<>(StringCodec.UTF8);
        write.words().forEach(word -> {
            if (word.isKey()) {
                words.addKey(word.text());
            } else {
                words.add(word.text());
            }
        });
        try {
            return on.dispatch(CommandType.valueOf(write.name()), new ArrayOutput<>(StringCodec.UTF8), words)
                    .toCompletableFuture();
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Runs a transaction at once, outside the order of the batch's other writes. Later writes to its keys follow only after the batch.
     */
    private CompletableFuture<?> transaction(CopyWrite write) {
        try {
            Exclusive<String, String> on = exclusive(write.someKey());
            if (workload.isKeywise()) {
                return pipelined(on.async(), write);
            }
            on.sync().multi();
            write.parts().forEach(part -> sent(on.async(), part));
            TransactionResult result = on.sync().exec();
            return result.wasDiscarded()
                    ? CompletableFuture.failedFuture(new RedisCommandExecutionException("discarded"))
                    : CompletableFuture.completedFuture(result);
        } catch (RuntimeException e) {
            closeExclusive(write.someKey());
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Spares two round trips. The outcome is less certain, but after a flush the ledger cannot judge sums anyway. */
    private static CompletableFuture<?> pipelined(RedisAsyncCommands<String, String> on, CopyWrite write) {
        var unused = on.multi();
        write.parts().forEach(part -> sent(on, part));
        return on.exec().toCompletableFuture().thenAccept(result -> {
            if (result.wasDiscarded()) {
                throw new RedisCommandExecutionException("discarded");
            }
        });
    }

    /** Each slot with transactions has one connection, which is kept until it fails. */
    private Exclusive<String, String> exclusive(String key) {
        return exclusives.computeIfAbsent(tag(key), tag -> source.exclusive(key));
    }

    private void closeExclusive(String key) {
        Exclusive<String, String> broken = exclusives.remove(tag(key));
        if (broken != null) {
            broken.close();
        }
    }

    private static String tag(String key) {
        int begin = key.indexOf('{');
        return begin < 0 ? "" : key.substring(begin, key.indexOf('}', begin));
    }

    private void settle(CopyWrite write, CompletableFuture<?> reply) {
        try {
            reply.get(WAIT_SECONDS, TimeUnit.SECONDS);
            ledger.acknowledged(write);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            ledger.unknown(write);
        } catch (TimeoutException e) {
            ledger.unknown(write);
        } catch (ExecutionException e) {
            Throwable why = e.getCause() instanceof CompletionException wrapped ? wrapped.getCause() : e.getCause();
            if (why instanceof RedisCommandExecutionException || why instanceof NotSentException) {
                ledger.refused();
            } else {
                ledger.unknown(write);
            }
        }
    }

    /** Whether the writer is still making up for missed writes. */
    boolean isBehind() {
        return behind;
    }

    /** Creates the consumer groups and the hot key again, after a flush. */
    void renewGroups() throws InterruptedException {
        pause();
        try {
            fill(CopyWorkload.GROUPS);
        } finally {
            resume();
        }
    }

    /** Pauses until {@link #resume}. Returns when every write has an outcome. */
    void pause() throws InterruptedException {
        batchPermit.acquire();
    }

    /** Resumes after {@link #pause}. */
    void resume() {
        batchPermit.release();
    }

    /** Resumes after {@link #pause} at the usual rate, and makes up for no missed write any more. */
    void resumeCalmly() {
        makesUp = false;
        resume();
    }

    /** Stops writing, and goes on as a consumer that finds no work. A batch that has begun is still sent. */
    void onlyPoll() {
        onlyPolls = true;
    }

    /** Whether the source has answered a poll since {@link #onlyPoll}. */
    boolean hasPolled() {
        return polled;
    }

    /** Stops without waiting for replies, which a paused source does not send. Those writes have the outcome "unknown". */
    void abandon() throws InterruptedException {
        stopped = true;
        thread.interrupt();
        stop();
    }

    /** Stops, and returns when every write has an outcome, even if that is "unknown". */
    void stop() throws InterruptedException {
        stopped = true;
        thread.join();
        RuntimeException why = failure;
        if (why != null) {
            throw new IllegalStateException("The writer failed: " + why, why);
        }
    }

    @Override
    public void close() {
        stopped = true;
        if (!closed) {
            closed = true;
            exclusives.values().forEach(Exclusive::close);
            source.close();
            threads.close();
        }
    }
}
