package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.TargetStore;
import dev.lockstep.sync.internal.psync.SentTransaction.Ending;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.trouble.DivergenceException;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import io.netty.buffer.ByteBuf;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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

    private final ApplyQueue<TargetNode> queue;
    private final TargetNodes primaries;
    private final KeysInDoubt doubts;
    private final LateWrites lateWrites;
    private final DoubtStore doubtStore;
    private final Consumer<String> diverged;
    private final byte[] field;
    private final long copyId;
    private final LinkedBlockingQueue<Ending> endings = new LinkedBlockingQueue<>();
    /** The busy nodes, each with the number of its unanswered transactions. */
    private final Map<TargetNode, Integer> inFlight = new HashMap<>();

    /** @param diverged called at once, on an event loop, if a transaction failed and its effect is unknown */
    TransactionSender(
            CopySession session,
            ApplyQueue<TargetNode> queue,
            long copyId,
            KeysInDoubt doubts,
            LateWrites lateWrites,
            Consumer<String> diverged) {
        this.queue = queue;
        this.primaries = session.primaries();
        this.doubts = doubts;
        this.lateWrites = lateWrites;
        this.doubtStore = session.doubtStore();
        this.diverged = diverged;
        this.field = TargetStore.fieldBytes(session.shardNumber());
        this.copyId = copyId;
    }

    ApplyQueue<TargetNode> queue() {
        return queue;
    }

    /** Sends a batch to each idle node, and waits a little for replies if some are outstanding. */
    void sendAndReceive() throws RetryLaterException, InterruptedException {
        sendAll();
        if (!inFlight.isEmpty()) {
            receiveAll();
            sendAll();
        }
        checkConnections();
    }

    /** Continues until these slots have nothing queued; all slots if null. */
    void drain(@Nullable Set<Integer> slots) throws RetryLaterException, InterruptedException {
        while (slots == null ? !queue.isEmpty() : !queue.isEmpty(slots)) {
            sendAll();
            receiveAll();
            checkConnections();
        }
    }

    /** Processes the finished transactions; waits a little if there is none. */
    private void receiveAll() throws RetryLaterException, InterruptedException {
        Ending ending = endings.poll(REPLY_WAIT_NANOS, TimeUnit.NANOSECONDS);
        for (; ending != null; ending = endings.poll()) {
            receive(ending);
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
        for (TargetNode primary : primaries.all()) {
            primary.check();
        }
    }

    private void sendAll() throws RetryLaterException, InterruptedException {
        for (TargetNode primary : primaries.all()) {
            if (!inFlight.containsKey(primary)) {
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
        primary.take(transactions.stream()
                .mapToInt(transaction -> transaction.commands().size())
                .sum());

        List<SentTransaction> sent = transactions.stream()
                .map(transaction -> new SentTransaction(transaction, doubts, this::ended))
                .toList();
        ByteBuf out = primary.link()
                .buffer(sent.stream().mapToInt(SentTransaction::bytes).sum());
        int replies = 0;
        for (SentTransaction each : sent) {
            each.writeTo(out, primaries.own(), field, copyId);
            each.carryIfLarge(primary);
            replies += each.replies();
        }
        inFlight.put(primary, sent.size());
        int[] current = {0, 0};
        primary.send(out, replies, reply -> {
            SentTransaction each = sent.get(current[0]);
            each.accept(reply);
            if (++current[1] == each.replies()) {
                current[0]++;
                current[1] = 0;
            }
        });
    }

    private void ended(Ending ending) {
        if (ending.trouble() != null) {
            diverged.accept(ending.trouble());
        }
        endings.add(ending);
    }

    private void receive(Ending ending) throws RetryLaterException, InterruptedException {
        ApplyQueue.Transaction transaction = ending.transaction();
        TargetNode primary = primaries.of(transaction.slot());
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
        if (inFlight.merge(primary, -1, Integer::sum) == 0) {
            inFlight.remove(primary);
        }
    }
}
