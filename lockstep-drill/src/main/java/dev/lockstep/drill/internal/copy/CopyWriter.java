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
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.NetworkThreads;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.TransactionResult;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.api.sync.RedisCommands;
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
 * The load generator of a copy drill. One thread sends batches of writes to the source, and records in a ledger whether each write was
 * acknowledged, was refused, or has an unknown outcome. The target is later checked against that ledger. A batch ends when all its writes
 * have an outcome.
 *
 * <p>A source that refuses PSYNC is copied <em>key by key</em> ({@code workload.isKeyByKey()}). Such a drill counts only if the configured
 * write rate is sustained, so the writer then:
 *
 * <ul>
 *   <li>sizes its batches by the rate;
 *   <li>pipelines its transactions;
 *   <li>makes up for writes that were refused or missed during a fault.
 * </ul>
 *
 * <p>At the end of a drill, the writer can switch from writing to <em>polling</em>: it imitates an idle queue consumer, whose BRPOP and
 * XREADGROUP find nothing.
 */
final class CopyWriter implements AutoCloseable {

    private static final int BATCH_SIZE = 50;
    private static final int KEY_BY_KEY_BATCH_SIZE = 200;
    private static final long MIN_PAUSE_NANOS = 10_000_000;
    private static final int FILL_BATCH_SIZE = 2_000;
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final long REPLY_TIMEOUT_SECONDS = 20;
    private static final Duration CONNECT_TIMEOUT = Duration.ofMinutes(1);

    private final NetworkThreads threads = NetworkThreads.start(2, new NettyCustomizer() {
        @Override
        public void afterBootstrapInitialized(Bootstrap bootstrap) {
            // Bypass the simulated network latency, which does not apply to connections from this local address.
            bootstrap.localAddress(LocalDeployment.NEAR_ADDRESS, 0);
        }
    });
    private final Lockstep source;
    private final CopyWorkload workload;
    private final CopyLedger ledger = new CopyLedger();
    /** Held while a batch is in flight, and while the writer is paused. */
    private final Semaphore batchPermit = new Semaphore(1, true);

    private final int writesPerSecond;
    private final Waiter waiter;
    /** Dedicated connections for MULTI/EXEC, which cannot run on the client's shared connection. */
    private final Map<String, Exclusive<String, String>> transactionConnectionsByHashTag = new HashMap<>();

    private final Thread thread = Daemons.create("drill-writer", this::writeLoop);
    private volatile boolean stopped;
    private volatile boolean catchUpEnabled = true;
    private volatile boolean pollOnly;
    private volatile boolean pollAnswered;
    private volatile boolean behindSchedule;
    private volatile boolean mayHaveLostWrites;
    private volatile @Nullable RuntimeException failure;
    private boolean closed;

    CopyWriter(String uri, CopyWorkload workload, int writesPerSecond, Waiter waiter) {
        try {
            this.source = connectWithRetries(
                    Lockstep.builder(uri).clientResources(threads.resources()).listener(new LossListener()), waiter);
        } catch (RuntimeException e) {
            threads.close();
            throw e;
        }
        this.workload = workload;
        this.writesPerSecond = writesPerSecond;
        this.waiter = waiter;
    }

    /** Notices when the source may have lost acknowledged writes, also in an unplanned failover on a busy machine. */
    private final class LossListener implements LockstepListener {
        @Override
        public void onFailover(Failover failover) {
            mayHaveLostWrites = true;
        }

        @Override
        public void onWritesLost(LostWrites lost) {
            mayHaveLostWrites = true;
        }
    }

    /** Whether the source may have lost what it had acknowledged. */
    boolean mayHaveLostWrites() {
        return mayHaveLostWrites;
    }

    /** Retries, because servers that have just started on a busy machine may not answer in time. */
    private static Lockstep connectWithRetries(Lockstep.Builder builder, Waiter waiter) {
        long deadlineNanos = waiter.nowNanos() + CONNECT_TIMEOUT.toNanos();
        while (true) {
            try {
                return builder.connect();
            } catch (TopologyException e) {
                if (waiter.nowNanos() > deadlineNanos) {
                    throw e;
                }
            }
        }
    }

    /** For writes that the ledger does not record. */
    RedisCommands<String, String> client() {
        return source.primary().sync();
    }

    CopyLedger ledger() {
        return ledger;
    }

    /** Writes the initial keys. */
    void fill(int keys) {
        List<CopyWrite> batch = new ArrayList<>();
        for (int i = 0; i < keys; i++) {
            batch.addAll(workload.initialWrites(i));
            if (batch.size() >= FILL_BATCH_SIZE || i == keys - 1) {
                sendAll(batch);
                batch.clear();
            }
        }
    }

    void start() {
        thread.start();
    }

    /** Sends batches at the configured rate until stopped. After {@link #switchToPolling}, sends only polls. */
    private void writeLoop() {
        long startNanos = waiter.nowNanos();
        long acknowledgedAtStart = ledger.countAcknowledged();
        int batchSize = workload.isKeyByKey() ? Math.min(KEY_BY_KEY_BATCH_SIZE, writesPerSecond / 10) : BATCH_SIZE;
        try {
            for (long sent = 0; !stopped && !pollOnly; sent += batchSize) {
                batchPermit.acquire();
                try {
                    List<CopyWrite> batch = new ArrayList<>();
                    for (int i = 0; i < batchSize; i++) {
                        batch.add(workload.next());
                    }
                    sendAll(batch);
                } finally {
                    batchPermit.release();
                }
                // In a key-by-key drill, only acknowledged writes count toward the rate.
                long completed =
                        workload.isKeyByKey() ? ledger.countAcknowledged() - acknowledgedAtStart : sent + batchSize;
                long nextBatchNanos = startNanos + completed * TimeUnit.SECONDS.toNanos(1) / writesPerSecond;
                long nowNanos = waiter.nowNanos();
                if (workload.isKeyByKey() && catchUpEnabled) {
                    // Keep the original schedule, so that batches follow quickly until the writer has caught up.
                    behindSchedule = nextBatchNanos < nowNanos;
                    TimeUnit.NANOSECONDS.sleep(Math.max(nextBatchNanos - nowNanos, MIN_PAUSE_NANOS));
                } else if (nextBatchNanos > nowNanos) {
                    TimeUnit.NANOSECONDS.sleep(nextBatchNanos - nowNanos);
                } else {
                    startNanos += nowNanos - nextBatchNanos; // do not make up for writes missed during an outage
                }
            }
            while (!stopped) {
                poll();
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            failure = e;
        }
    }

    /** Sends the commands of an idle queue consumer, which find no work and change no data. */
    private void poll() throws InterruptedException {
        for (SampleLoad.Command poll : SampleLoad.polls()) {
            try {
                send(source.primary().within(TIMEOUT).async(), CopyWrite.of(poll))
                        .get();
                pollAnswered = true;
            } catch (ExecutionException _) {
                TimeUnit.NANOSECONDS.sleep(MIN_PAUSE_NANOS); // a consumer tries again
            }
        }
    }

    private void sendAll(List<CopyWrite> batch) {
        RedisAsyncCommands<String, String> primary =
                source.primary().within(TIMEOUT).async();
        List<CompletableFuture<?>> replies = new ArrayList<>();
        for (CopyWrite write : batch) {
            replies.add(write.parts().isEmpty() ? send(primary, write) : runTransaction(write));
        }
        for (int i = 0; i < replies.size(); i++) {
            recordOutcome(batch.get(i), replies.get(i));
        }
        // A pipelined transaction fails asynchronously, so its connection can be discarded only now.
        for (int i = 0; i < replies.size(); i++) {
            if (workload.isKeyByKey()
                    && !batch.get(i).parts().isEmpty()
                    && replies.get(i).isCompletedExceptionally()) {
                closeTransactionConnection(batch.get(i).firstKey());
            }
        }
    }

    private static CompletableFuture<?> send(RedisAsyncCommands<String, String> commands, CopyWrite write) {
        CommandArgs<String, String> args = new CommandArgs<>(StringCodec.UTF8);
        write.args().forEach(arg -> {
            if (arg.isKey()) {
                args.addKey(arg.text());
            } else {
                args.add(arg.text());
            }
        });
        try {
            return commands.dispatch(CommandType.valueOf(write.name()), new ArrayOutput<>(StringCodec.UTF8), args)
                    .toCompletableFuture();
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Sends a transaction on a dedicated connection, so it is not ordered relative to the batch's single commands. */
    private CompletableFuture<?> runTransaction(CopyWrite write) {
        try {
            Exclusive<String, String> connection = transactionConnection(write.firstKey());
            if (workload.isKeyByKey()) {
                return pipelineTransaction(connection.async(), write);
            }
            connection.sync().multi();
            write.parts().forEach(part -> send(connection.async(), part));
            TransactionResult result = connection.sync().exec();
            return result.wasDiscarded()
                    ? CompletableFuture.failedFuture(new RedisCommandExecutionException("discarded"))
                    : CompletableFuture.completedFuture(result);
        } catch (RuntimeException e) {
            closeTransactionConnection(write.firstKey());
            return CompletableFuture.failedFuture(e);
        }
    }

    /**
     * Pipelines MULTI, the commands and EXEC, which saves two round trips but makes the recorded outcome less reliable. A key-by-key drill
     * does not need exact outcomes: it flushes the source as one of its faults, so it never compares the target's counters with the ledger.
     */
    private static CompletableFuture<?> pipelineTransaction(
            RedisAsyncCommands<String, String> commands, CopyWrite write) {
        var _ = commands.multi();
        write.parts().forEach(part -> send(commands, part));
        return commands.exec().toCompletableFuture().thenAccept(result -> {
            if (result.wasDiscarded()) {
                throw new RedisCommandExecutionException("discarded");
            }
        });
    }

    /** Each slot with transactions has one connection, which is kept until it fails. */
    private Exclusive<String, String> transactionConnection(String key) {
        return transactionConnectionsByHashTag.computeIfAbsent(hashTag(key), _ -> source.exclusive(key));
    }

    private void closeTransactionConnection(String key) {
        Exclusive<String, String> broken = transactionConnectionsByHashTag.remove(hashTag(key));
        if (broken != null) {
            broken.close();
        }
    }

    private static String hashTag(String key) {
        int begin = key.indexOf('{');
        return begin < 0 ? "" : key.substring(begin, key.indexOf('}', begin));
    }

    private void recordOutcome(CopyWrite write, CompletableFuture<?> reply) {
        try {
            reply.get(REPLY_TIMEOUT_SECONDS, TimeUnit.SECONDS);
            ledger.recordAcknowledged(write);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            ledger.recordUnknown(write);
        } catch (TimeoutException _) {
            ledger.recordUnknown(write);
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() instanceof CompletionException wrapped ? wrapped.getCause() : e.getCause();
            if (cause instanceof RedisCommandExecutionException || cause instanceof NotSentException) {
                ledger.recordRefused();
            } else {
                ledger.recordUnknown(write);
            }
        }
    }

    /** Whether the writer is still making up for missed writes. */
    boolean isBehind() {
        return behindSchedule;
    }

    /** Recreates the first initial keys after a FLUSHDB. They include the consumer groups, which later writes need. */
    void recreateConsumerGroups() throws InterruptedException {
        pause();
        try {
            fill(CopyWorkload.KEY_GROUPS);
        } finally {
            resume();
        }
    }

    /** Pauses until {@link #resume}. Returns when every write has an outcome. */
    void pause() throws InterruptedException {
        batchPermit.acquire();
    }

    void resume() {
        batchPermit.release();
    }

    /** Resumes after {@link #pause} at the configured rate, and no longer makes up for missed writes. */
    void resumeWithoutCatchUp() {
        catchUpEnabled = false;
        resume();
    }

    /** Stops writing, and goes on as a consumer that finds no work. A batch that has begun is still sent. */
    void switchToPolling() {
        pollOnly = true;
    }

    /** Whether the source has answered a poll since {@link #switchToPolling}. */
    boolean hasPolled() {
        return pollAnswered;
    }

    /** Stops without waiting for replies, which a paused source does not send. Those writes have the outcome "unknown". */
    void abort() throws InterruptedException {
        stopped = true;
        thread.interrupt();
        stop();
    }

    /** Stops, and returns when every write has an outcome, even if that is "unknown". */
    void stop() throws InterruptedException {
        stopped = true;
        thread.join();
        RuntimeException cause = failure;
        if (cause != null) {
            throw new IllegalStateException("The load generator failed: " + cause, cause);
        }
    }

    @Override
    public void close() {
        stopped = true;
        if (!closed) {
            closed = true;
            transactionConnectionsByHashTag.values().forEach(Exclusive::close);
            source.close();
            threads.close();
        }
    }
}
