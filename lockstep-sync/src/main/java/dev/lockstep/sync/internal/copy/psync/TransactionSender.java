package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.Resp;
import dev.lockstep.format.internal.command.RespBuffer;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.copy.psync.SentTransaction.TransactionOutcome;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.state.SlotCheckpoint;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.Throttle;
import dev.lockstep.topology.Message;
import io.netty.buffer.ByteBuf;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Sends one source shard's queued commands to the target nodes, and processes the replies. Confined to one thread.
 *
 * <p>Each MULTI/EXEC transaction holds commands for one target slot. It also writes the slot's checkpoint, so that no command is applied
 * twice after a reconnect. An unexpected reply makes a command's keys suspect, which means that they will be copied again.
 */
final class TransactionSender {
    /* Each node gets the queued commands of its slots in one batch, and the next batch when all are answered. So a slower node gets
     * larger batches. */

    private static final int BATCH_BYTES = 512 << 10;
    private static final long REPLY_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** The wait if nothing can be sent until a reply arrives. It only bounds the time between connection checks. */
    private static final long LONG_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** The outcomes of a batch's transactions. If a transaction failed, its outcome is the last in the list. */
    private record CompletedBatch(TargetNode primary, List<TransactionOutcome> outcomes) {}

    private final ApplyQueue<TargetNode> queue;
    private final TargetAccess targetAccess;
    private final SuspectKeys suspectKeys;
    /** Makes a key suspect if it expired in the target before a write reached it. */
    private final LateWriteDetector lateWrites;
    /** Stores the suspect keys in the target, so that they survive a crash. */
    private final SuspectKeyStore suspectKeyStore;

    private final Consumer<String> onDiverged;
    private final byte[] checkpointField;
    private final byte[] checkpointPrefix;
    private final List<TargetNode> nodes;
    private final RespBuffer encodeBuffer = new RespBuffer();
    private final LinkedBlockingQueue<CompletedBatch> completedBatches = new LinkedBlockingQueue<>();
    private final Set<TargetNode> busyNodes = new HashSet<>();

    /** @param onDiverged called at once, on an event loop, if a transaction failed and its effect is unknown */
    TransactionSender(
            CopySession session,
            ApplyQueue<TargetNode> queue,
            long copyId,
            SuspectKeys suspectKeys,
            LateWriteDetector lateWrites,
            Consumer<String> onDiverged) {
        this.queue = queue;
        this.targetAccess = session.parts().targetAccess();
        this.suspectKeys = suspectKeys;
        this.lateWrites = lateWrites;
        this.suspectKeyStore = session.suspectKeyStore();
        this.onDiverged = onDiverged;
        this.checkpointField = TargetStore.checkpointFieldBytes(session.shardNumber());
        this.checkpointPrefix = Resp.ascii(SlotCheckpoint.prefix(copyId));
        this.nodes = session.primaries().all();
    }

    ApplyQueue<TargetNode> queue() {
        return queue;
    }

    /**
     * Sends a batch to each idle node, and waits a little for replies if some are outstanding. The caller checks the connections.
     *
     * @param mayReadMore whether the stream may have more units already, and the queue has room for them
     */
    void sendAndReceive(boolean mayReadMore) throws RetryLaterException, InterruptedException {
        sendAll();
        if (busyNodes.isEmpty()) {
            return;
        }
        if (mayReadMore) {
            receiveAll(0);
            sendAll();
        } else {
            // While a node is idle, wait only briefly, since new units may bring work for it.
            receiveAll(busyNodes.size() < queue.nodes().size() ? REPLY_WAIT_NANOS : LONG_WAIT_NANOS);
        }
    }

    /** Sends and waits until nothing is queued. */
    void commitAll() throws RetryLaterException, InterruptedException {
        while (!queue.isEmpty()) {
            sendAndAwaitReplies();
        }
    }

    /** Sends and waits until these slots have nothing queued. */
    void commitSlots(Set<Integer> slots) throws RetryLaterException, InterruptedException {
        while (!queue.isEmpty(slots)) {
            sendAndAwaitReplies();
        }
    }

    private void sendAndAwaitReplies() throws RetryLaterException, InterruptedException {
        sendAll();
        receiveAll(LONG_WAIT_NANOS);
        for (TargetNode primary : nodes) {
            primary.throwIfFailed();
        }
    }

    /** Processes the finished transactions, waiting if there is none, and sends the new suspect keys to their store. */
    private void receiveAll(long waitNanos) throws RetryLaterException, InterruptedException {
        CompletedBatch batch = completedBatches.poll(waitNanos, TimeUnit.NANOSECONDS);
        for (; batch != null; batch = completedBatches.poll()) {
            for (TransactionOutcome outcome : batch.outcomes()) {
                receive(batch.primary(), outcome);
            }
            busyNodes.remove(batch.primary());
        }
        suspectKeyStore.send(suspectKeys);
    }

    /** Waits until the target has stored the new suspect keys. Call it before storing a later resume offset, or a crash could lose them. */
    void awaitSuspectKeysStored() throws RetryLaterException, InterruptedException {
        suspectKeyStore.awaitReplies();
    }

    /** Stores the new suspect keys, and also waits until the target's replicas have them. */
    void persistSuspectKeys() throws RetryLaterException, InterruptedException {
        suspectKeyStore.persist(suspectKeys);
    }

    private void sendAll() throws RetryLaterException, InterruptedException {
        for (TargetNode primary : queue.nodes()) {
            if (!busyNodes.contains(primary)) {
                // At most a second's worth of a rate limit, or long pauses would follow large bursts.
                Throttle throttle = primary.throttle();
                int batchBytes = primary.link().roundTripTime().scaleBatchSize(BATCH_BYTES);
                List<ApplyQueue.Transaction> taken = queue.take(
                        primary,
                        Math.min(batchBytes, throttle.bytes().perSecond()),
                        throttle.keys().perSecond());
                if (!taken.isEmpty()) {
                    send(primary, taken);
                }
            }
        }
    }

    private void send(TargetNode primary, List<ApplyQueue.Transaction> transactions)
            throws RetryLaterException, InterruptedException {
        Batch batch = new Batch(primary, transactions.size());
        int commands = 0;
        int replies = 0;
        long bytes = 0;
        for (ApplyQueue.Transaction transaction : transactions) {
            SentTransaction each = new SentTransaction(
                    transaction,
                    lateWrites.prepare(
                            transaction.commands(), primary.connection().expiryQuery()),
                    suspectKeys,
                    batch.onComplete);
            batch.sent.add(each);
            commands += transaction.commands().size();
            replies += each.replyCount();
            bytes += each.bytes();
        }
        primary.throttleKeys(commands);
        ByteBuf out = primary.link().buffer((int) Math.min(bytes, Integer.MAX_VALUE));
        for (SentTransaction each : batch.sent) {
            each.writeTo(encodeBuffer, out, targetAccess.checkpointKey(each.slot()), checkpointField, checkpointPrefix);
            // Lets a connection failure be attributed to the transaction's largest key.
            each.trackIfLarge(primary);
        }
        encodeBuffer.drainTo(out);
        busyNodes.add(primary);
        primary.send(out, replies, batch);
    }

    /**
     * The transactions sent to one node together. It collects their outcomes, and wakes the copy's thread only once. Confined to the event
     * loop after it is sent.
     */
    private final class Batch implements Consumer<Reply> {
        final List<SentTransaction> sent;
        final Consumer<TransactionOutcome> onComplete = this::onComplete;
        private final TargetNode primary;
        private final List<TransactionOutcome> outcomes;
        private int current;
        private boolean hasFailed;

        Batch(TargetNode primary, int transactions) {
            this.primary = primary;
            this.sent = new ArrayList<>(transactions);
            this.outcomes = new ArrayList<>(transactions);
        }

        @Override
        public void accept(Reply reply) {
            sent.get(current).accept(reply);
        }

        private void onComplete(TransactionOutcome outcome) {
            current++;
            if (outcome.execError() != null) {
                onDiverged.accept(describeExecError(primary, outcome.execError()));
            }
            if (!hasFailed) {
                outcomes.add(outcome);
                hasFailed = outcome.refusal() != null || outcome.execError() != null;
                if (hasFailed || current == sent.size()) {
                    completedBatches.add(new CompletedBatch(primary, outcomes));
                }
            }
        }
    }

    /** A refused transaction has not run, so it can be repeated. After an EXEC error its effect is unknown, so a full copy is needed. */
    private void receive(TargetNode primary, TransactionOutcome outcome)
            throws RetryLaterException, InterruptedException {
        ApplyQueue.Transaction transaction = outcome.sent().transaction();
        Reply.Failure refusal = outcome.refusal();
        if (refusal != null && refusal.isTransient()) {
            throw new RetryLaterException(
                    Message.of("sync.server.error", primary.address(), refusal.text()), refusal.code());
        }
        if (refusal != null) {
            throw new OperatorNeededException(
                    "Target server " + primary.address() + " rejected a command: " + refusal.text()
                            + ". Sync has stopped without skipping any write. Fix the cause, and restart sync");
        }
        if (outcome.execError() != null) {
            throw new DivergenceException(describeExecError(primary, outcome.execError()));
        }
        suspectKeys.addReported(); // the mismatches that the event loop has found in the replies
        lateWrites.onCommitted(outcome.sent().checked(), outcome.sent().replies());
        // A key that was computed from a suspect key becomes suspect too.
        if (!suspectKeys.isEmpty()) {
            transaction.commands().forEach(command -> suspectKeys.propagate(command.database(), command.args()));
        }
        queue.onCommitted(transaction);
    }

    private static String describeExecError(TargetNode primary, String error) {
        return "a transaction failed on target server " + primary.address() + " (" + error + ")";
    }
}
