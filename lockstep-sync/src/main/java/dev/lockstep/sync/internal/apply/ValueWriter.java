package dev.lockstep.sync.internal.apply;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.StuckKeys;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Puts whole values in place at the target, and deletes the keys that have none. Confined to one thread. */
public final class ValueWriter {
    /* The values go in pipelines: with a round trip for each key, a distant target falls behind a source that keeps changing them. */

    /** A rewritten value can be far larger than the one that was read, so the reader's limit does not suffice. */
    private static final long BATCH_BYTES = 32L << 20;

    /**
     * @param key as the target names it
     * @param payload as the source's DUMP gives it; null if there is no such key
     * @param expireAt milliseconds since 1970; -1 if it does not expire
     */
    @SuppressWarnings("ArrayRecordComponent") // nobody compares values
    public record Value(DatabaseKey key, byte @Nullable [] payload, long expireAt) {}

    private record Write(DatabaseKey key, TargetNode primary, CommandWords command) {}

    private final TargetNodes target;
    private final CopyContext context;
    private final LargeValues large;

    public ValueWriter(TargetNodes target, CopyContext context) {
        this.target = target;
        this.context = context;
        this.large = new LargeValues(target, context.selection());
    }

    /** Removes the parts of large values that an earlier attempt has left in these slots of the source. */
    public void removeLeftovers(IntPredicate slots) throws RetryLaterException, InterruptedException {
        large.removeLeftovers(slots);
    }

    /** Returns when the target has answered all, so that no later value of a key can overtake these. */
    public void put(List<Value> values) throws RetryLaterException, InterruptedException {
        Map<Integer, List<Write>> byDatabase = new TreeMap<>();
        long bytes = 0;
        for (Value value : values) {
            Write write =
                    new Write(value.key(), target.of(KeySlot.of(value.key().bytes())), replacing(value));
            if (large.isTooLarge(write.primary(), write.command())) {
                large.put(value.key(), Objects.requireNonNull(value.payload()), value.expireAt(), context);
                continue;
            }
            byDatabase
                    .computeIfAbsent(value.key().database(), none -> new ArrayList<>())
                    .add(write);
            bytes += write.command().bytes();
            if (bytes >= BATCH_BYTES) {
                send(byDatabase);
                byDatabase.clear();
                bytes = 0;
            }
        }
        send(byDatabase);
    }

    private void send(Map<Integer, List<Write>> byDatabase) throws RetryLaterException, InterruptedException {
        // Only a single node has several databases. If it refuses one, no key may follow.
        ServerConnection single = target.of(0).connection();
        int selected = 0;
        for (Map.Entry<Integer, List<Write>> each : byDatabase.entrySet()) { // database 0 comes first
            selected = each.getKey();
            single.enter(selected);
            sendSelected(each.getValue());
        }
        single.leave(selected);
    }

    private void sendSelected(List<Write> writes) throws RetryLaterException, InterruptedException {
        Map<TargetNode, List<Write>> batches = writes.stream().collect(Collectors.groupingBy(Write::primary));
        Map<TargetNode, CompletableFuture<List<Reply>>> sent = new HashMap<>();
        Map<TargetNode, List<Runnable>> carried = new HashMap<>();
        for (Write write : writes) {
            if (write.command().bytes() >= StuckKeys.LARGE_BYTES) {
                carried.computeIfAbsent(write.primary(), none -> new ArrayList<>())
                        .add(write.primary().carry(write.key(), write.command().bytes()));
            }
        }
        batches.forEach((primary, batch) -> sent.put(
                primary,
                primary.connection().sendAll(batch.stream().map(Write::command).toList())));
        for (Map.Entry<TargetNode, List<Write>> batch : batches.entrySet()) {
            TargetNode primary = batch.getKey();
            List<Reply> replies = primary.connection().awaitAll(Objects.requireNonNull(sent.get(primary)));
            carried.getOrDefault(primary, List.of()).forEach(Runnable::run);
            for (int i = 0; i < replies.size(); i++) {
                if (replies.get(i) instanceof Reply.Failure failure) {
                    throw failure.retryOrStop(
                            primary.node() + " of the target refused the "
                                    + batch.getValue().get(i).key() + ": " + failure.text()
                                    + LargeValues.advice(failure.text()),
                            ". Remove the cause, or leave the key out with --exclude");
                }
            }
        }
    }

    /** @throws OperatorNeededException if the target cannot hold the value; the message names the key */
    private CommandWords replacing(Value value) {
        byte[] key = value.key().bytes();
        byte[] payload = value.payload();
        if (payload == null) {
            return CommandWords.of(ascii("UNLINK"), key);
        }
        byte[] at = ascii(Long.toString(Math.max(0, value.expireAt())));
        try {
            byte[] form = DumpPayload.forTarget(payload, context.targetFormat(), context.losses(), context.leftOut());
            return CommandWords.of(ascii("RESTORE"), key, at, form, ascii("REPLACE"), ascii("ABSTTL"));
        } catch (OperatorNeededException e) {
            throw new OperatorNeededException("The " + value.key() + " cannot be copied: " + e.getMessage(), e);
        }
    }
}
