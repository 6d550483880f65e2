package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.Resp;
import dev.lockstep.sync.internal.command.RespBytes;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.SlotCheckpoint;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.psync.SentTransaction.Ending;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import io.netty.buffer.ByteBuf;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Sends the queued transactions to the nodes of the target, and processes the replies. Confined to one thread. */
final class TransactionSender {
    /* Each node gets the queued commands of its slots in one batch, and the next batch when all are answered. So a slower node gets
     * larger batches. */

    private static final int BATCH_BYTES = 512 << 10;
    private static final long REPLY_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    /** If all nodes are busy, only a reply lets it send. It then wakes just for the checks. */
    private static final long LONG_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** All transactions of a batch, or those up to the first that failed, which ends the session. */
    private record Answered(TargetNode primary, List<Ending> endings) {}

    private final ApplyQueue<TargetNode> queue;
    private final CopyContext context;
    private final KeysInDoubt doubts;
    private final LateWrites lateWrites;
    private final DoubtStore doubtStore;
    private final Consumer<String> diverged;
    private final byte[] field;
    private final byte[] checkpoint;
    private final List<TargetNode> nodes;
    private final RespBytes collected = new RespBytes();
    private final LinkedBlockingQueue<Answered> answered = new LinkedBlockingQueue<>();
    private final Set<TargetNode> busy = new HashSet<>();

    /** @param diverged called at once, on an event loop, if a transaction failed and its effect is unknown */
    TransactionSender(
            CopySession session,
            ApplyQueue<TargetNode> queue,
            long copyId,
            KeysInDoubt doubts,
            LateWrites lateWrites,
            Consumer<String> diverged) {
        this.queue = queue;
        this.context = session.context();
        this.doubts = doubts;
        this.lateWrites = lateWrites;
        this.doubtStore = session.doubtStore();
        this.diverged = diverged;
        this.field = TargetStore.fieldBytes(session.shardNumber());
        this.checkpoint = Resp.ascii(SlotCheckpoint.beginning(copyId));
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
        if (busy.isEmpty()) {
            return;
        }
        if (mayReadMore) {
            receiveAll(0);
            sendAll();
        } else {
            // Units that arrive meanwhile are read before the next batch.
            receiveAll(busy.size() < queue.nodes().size() ? REPLY_WAIT_NANOS : LONG_WAIT_NANOS);
        }
    }

    /** Continues until these slots have nothing queued; all slots if null. */
    void drain(@Nullable Set<Integer> slots) throws RetryLaterException, InterruptedException {
        while (slots == null ? !queue.isEmpty() : !queue.isEmpty(slots)) {
            sendAll();
            receiveAll(LONG_WAIT_NANOS);
            checkConnections();
        }
    }

    /** Processes the finished transactions; waits if there is none. */
    private void receiveAll(long waitNanos) throws RetryLaterException, InterruptedException {
        Answered batch = answered.poll(waitNanos, TimeUnit.NANOSECONDS);
        for (; batch != null; batch = answered.poll()) {
            for (Ending ending : batch.endings()) {
                receive(batch.primary(), ending);
            }
            busy.remove(batch.primary());
        }
        doubtStore.send(doubts);
    }

    /** Waits until the target has the keys that replies have put in doubt. Call it before the recorded offset passes them. */
    void confirmDoubts() throws RetryLaterException, InterruptedException {
        doubtStore.confirm();
    }

    void storeDoubts() throws RetryLaterException, InterruptedException {
        doubtStore.keep(doubts);
    }

    private void checkConnections() throws RetryLaterException {
        for (TargetNode primary : nodes) {
            primary.check();
        }
    }

    private void sendAll() throws RetryLaterException, InterruptedException {
        for (TargetNode primary : queue.nodes()) {
            if (!busy.contains(primary)) {
                List<ApplyQueue.Transaction> taken =
                        queue.take(primary, primary.link().distance().batch(BATCH_BYTES));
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
            SentTransaction each = new SentTransaction(transaction, doubts, batch.ended);
            batch.sent.add(each);
            commands += transaction.commands().size();
            replies += each.replies();
            bytes += each.bytes();
        }
        primary.take(commands);
        ByteBuf out = primary.link().buffer((int) Math.min(bytes, Integer.MAX_VALUE));
        for (SentTransaction each : batch.sent) {
            each.writeTo(collected, out, context.checkpointKey(each.slot()), field, checkpoint);
            each.carryIfLarge(primary);
        }
        collected.moveTo(out);
        busy.add(primary);
        primary.send(out, replies, batch);
    }

    /** The transactions that one node has got together. It wakes the copy's thread once. Confined to the event loop when it is sent. */
    private final class Batch implements Consumer<Reply> {
        final List<SentTransaction> sent;
        final Consumer<Ending> ended = this::ended;
        private final TargetNode primary;
        private final List<Ending> endings;
        private int current;
        private boolean hasFailed;

        Batch(TargetNode primary, int transactions) {
            this.primary = primary;
            this.sent = new ArrayList<>(transactions);
            this.endings = new ArrayList<>(transactions);
        }

        @Override
        public void accept(Reply reply) {
            sent.get(current).accept(reply);
        }

        private void ended(Ending ending) {
            current++;
            if (ending.trouble() != null) {
                diverged.accept(ending.trouble());
            }
            if (!hasFailed) {
                endings.add(ending);
                hasFailed = ending.refusal() != null || ending.trouble() != null;
                if (hasFailed || current == sent.size()) {
                    answered.add(new Answered(primary, endings));
                }
            }
        }
    }

    private void receive(TargetNode primary, Ending ending) throws RetryLaterException, InterruptedException {
        ApplyQueue.Transaction transaction = ending.transaction();

        Reply.Failure refusal = ending.refusal();
        if (refusal != null && refusal.isPassing()) {
            throw new RetryLaterException(primary.node() + " answered: " + refusal.text(), refusal.code());
        }
        if (refusal != null) {
            throw new OperatorNeededException(
                    primary.node() + " refused a command of the units up to offset " + transaction.end() + ": "
                            + refusal.text() + ". Nothing was left out; fix the cause, and start again");
        }
        if (ending.trouble() != null) {
            throw new DivergenceException(
                    "the transaction up to offset " + transaction.end() + " went wrong: " + ending.trouble());
        }
        doubts.addReported();
        lateWrites.committed(transaction.commands());
        if (!doubts.isEmpty()) {
            transaction.commands().forEach(command -> doubts.follow(command.database(), command.words()));
        }
        queue.committed(transaction);
    }
}
