package dev.lockstep.sync.internal.transfer.apply;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.target.LargeKeyFailures;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Writes values that were read from the source with DUMP to the target, and deletes the keys that the source lacks. Confined to one thread.
 */
public final class ValueWriter {
    /* Writes are pipelined: with one round trip per key, a high-latency target would fall behind a source that keeps changing them. */

    /** Limits a batch after conversion for the target, which can make a value far larger than it was when read. */
    private static final long MAX_BATCH_BYTES = 32L << 20;

    private static final int RESTORE_PAYLOAD_INDEX = 3;

    /**
     * @param key as the target names it
     * @param payload as the source's DUMP gives it; null if there is no such key
     * @param expireAtMillis milliseconds since 1970; -1 if it does not expire
     */
    @SuppressWarnings("ArrayRecordComponent") // nobody compares values
    public record Value(DatabaseKey key, byte @Nullable [] payload, long expireAtMillis) {}

    private record Write(DatabaseKey key, TargetNode primary, RespCommand command, boolean unlinksFirst) {

        List<RespCommand> commands() {
            if (!unlinksFirst) {
                return List.of(command);
            }
            return List.of(RespCommand.MULTI, RespCommand.of(ascii("UNLINK"), key.bytes()), command, RespCommand.EXEC);
        }
    }

    private final TargetNodes target;
    private final TargetAccess targetAccess;
    private final CopyOptions options;
    private final Consumer<String> warnings;
    private final LargeValueWriter largeValues;

    /** The keys whose last value from this writer was large. They are unlinked before they are overwritten, which avoids blocking. */
    private final Set<DatabaseKey> largeKeys = new HashSet<>();

    /** Decides the same for keys whose old value may come from elsewhere, and so has an unknown size. */
    private final UnlinkBudget unlinkBudget = new UnlinkBudget();

    private boolean knowsAllLargeKeys;

    public ValueWriter(TargetNodes target, TargetAccess targetAccess, CopyOptions options, Consumer<String> warnings) {
        this.target = target;
        this.targetAccess = targetAccess;
        this.options = options;
        this.warnings = warnings;
        this.largeValues = new LargeValueWriter(target, options.selection, targetAccess::largeValueLock, warnings);
    }

    /** Declares that the target has only values of this writer. Until then any key may hold a large value. */
    public void assumeOnlyOwnValues() {
        knowsAllLargeKeys = true;
    }

    /** Removes the parts of large values that an earlier attempt has left in these slots of the source. */
    public void removeLeftovers(IntPredicate slots) throws RetryLaterException, InterruptedException {
        largeValues.removeLeftovers(slots);
    }

    /** Writes or deletes the keys, and waits for all replies, so that a later write of the same key cannot overtake these writes. */
    public void put(List<Value> values) throws RetryLaterException, InterruptedException {
        put(values, index -> ValueProgress.NONE);
    }

    /** @param progress gives the receiver for the progress of the large value at an index */
    public void put(List<Value> values, IntFunction<ValueProgress> progress)
            throws RetryLaterException, InterruptedException {
        Map<Integer, List<Write>> byDatabase = new TreeMap<>();
        long bytes = 0;
        for (int i = 0; i < values.size(); i++) {
            Value value = values.get(i);
            RespCommand command = restoreOrUnlink(value);
            boolean replacesOwnLargeValue = !largeKeys.isEmpty() && largeKeys.remove(value.key());
            boolean mayReplaceLarge =
                    replacesOwnLargeValue || (!knowsAllLargeKeys && unlinkBudget.tryAcquire(command.totalBytes()));
            if (tryPutInPieces(value, command, progress.apply(i))) {
                continue;
            }
            TargetNode primary = target.nodeOf(KeySlot.of(value.key().bytes()));
            // If a module refuses the payload, the old value must remain.
            boolean unlinksFirst = mayReplaceLarge
                    && value.payload() != null
                    && !DumpPayload.mayNeedModule(command.view(RESTORE_PAYLOAD_INDEX))
                    && largeValues.optionalCommands().unlinksBeforeOverwrite();
            byDatabase
                    .computeIfAbsent(value.key().database(), _ -> new ArrayList<>())
                    .add(new Write(value.key(), primary, command, unlinksFirst));
            bytes += command.totalBytes();
            if (bytes >= MAX_BATCH_BYTES) {
                send(byDatabase);
                byDatabase.clear();
                bytes = 0;
            }
        }
        send(byDatabase);
    }

    private boolean tryPutInPieces(Value value, RespCommand command, ValueProgress progress)
            throws RetryLaterException, InterruptedException {
        LargeValueWriter.Write write = largeValues.asLargeWrite(value.key().database(), command, targetAccess.format());
        if (write == null) {
            return false;
        }
        largeKeys.add(write.key());
        try {
            return largeValues.tryPut(write, progress);
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read an in-memory DUMP payload", e);
        }
    }

    private void send(Map<Integer, List<Write>> byDatabase) throws RetryLaterException, InterruptedException {
        // Each SELECT is awaited, since keys that followed a refused one would go to the wrong database.
        int selectedDatabase = 0;
        for (Map.Entry<Integer, List<Write>> entry : byDatabase.entrySet()) { // database 0 comes first
            selectedDatabase = entry.getKey();
            target.selectDatabase(selectedDatabase);
            sendToSelectedDatabase(entry.getValue());
        }
        target.resetDatabase(selectedDatabase);
    }

    private void sendToSelectedDatabase(List<Write> writes) throws RetryLaterException, InterruptedException {
        Map<TargetNode, List<Write>> batches = writes.stream().collect(Collectors.groupingBy(Write::primary));
        Map<TargetNode, CompletableFuture<List<Reply>>> pendingReplies = new HashMap<>();
        // Each large write is registered until its reply arrives, so that a timeout can be attributed to its key.
        Map<TargetNode, List<Runnable>> largeWriteCompletions = new HashMap<>();
        for (Write write : writes) {
            int bytes = write.command().totalBytes();
            if (bytes >= LargeKeyFailures.LARGE_BYTES) {
                largeWriteCompletions
                        .computeIfAbsent(write.primary(), _ -> new ArrayList<>())
                        .add(write.primary().trackLargeWrite(write.key(), bytes));
            }
        }
        // All nodes get their commands before any reply is awaited.
        batches.forEach((primary, batch) -> {
            List<RespCommand> commands = new ArrayList<>();
            Consumer<RespCommand> add = commands::add;
            batch.forEach(write -> write.commands().forEach(add));
            pendingReplies.put(primary, primary.connection().sendAll(commands));
        });
        for (Map.Entry<TargetNode, List<Write>> batch : batches.entrySet()) {
            TargetNode primary = batch.getKey();
            List<Reply> replies = primary.connection().awaitAll(Objects.requireNonNull(pendingReplies.get(primary)));
            largeWriteCompletions.getOrDefault(primary, List.of()).forEach(Runnable::run);
            Iterator<Reply> remaining = replies.iterator();
            for (Write write : batch.getValue()) {
                for (int left = write.commands().size(); left > 0; left--) {
                    requireSuccess(write, remaining.next());
                }
            }
        }
    }

    private static void requireSuccess(Write write, Reply reply) throws RetryLaterException {
        // An array is the reply to EXEC, whose elements answer the UNLINK and the RESTORE.
        Reply result = reply instanceof Reply.Many ? reply.element(1) : reply;
        if (result instanceof Reply.Failure failure) {
            throw failure.toRetryOrThrow(
                    Message.of(
                            "sync.target.key-rejected",
                            write.primary().address(),
                            write.key(),
                            failure.text(),
                            LargeValueWriter.errorHint(failure.text())),
                    ". Fix the cause, or skip the key with --exclude");
        }
    }

    /** @throws OperatorNeededException if the target cannot hold the value; the message names the key */
    private RespCommand restoreOrUnlink(Value value) {
        byte[] key = value.key().bytes();
        byte[] payload = value.payload();
        if (payload == null) {
            return RespCommand.of(ascii("UNLINK"), key);
        }
        try {
            byte[] converted = DumpPayload.forTarget(payload, targetAccess.format(), options.allowedLosses, warnings);
            return RespCommand.restore(key, value.expireAtMillis(), converted);
        } catch (OperatorNeededException e) {
            throw new OperatorNeededException("The " + value.key() + " cannot be copied: " + e.getMessage(), e);
        }
    }
}
