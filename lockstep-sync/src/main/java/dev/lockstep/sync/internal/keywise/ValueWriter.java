package dev.lockstep.sync.internal.keywise;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.apply.LargeValues;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.ValueReader.Value;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.RestoreCommand;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.server.PassingErrors;
import dev.lockstep.sync.internal.server.Pipeline;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** Puts values in place at the target, and deletes the keys that have none. Confined to one thread. */
final class ValueWriter {

    private record Write(DatabaseKey key, TargetNode primary, CommandWords command) {}

    private final TargetNodes target;
    private final CopyContext context;
    private final LargeValues large;

    ValueWriter(TargetNodes target, CopyContext context) {
        this.target = target;
        this.context = context;
        this.large = new LargeValues(target, context.selection());
    }

    /** Removes the parts of large values that an earlier session has left. */
    void removeLeftovers() throws RetryLaterException, InterruptedException {
        large.removeLeftovers(slot -> true);
    }

    /** Returns when the target has answered all, so that no later value of a key can overtake these. */
    void put(List<Value> values) throws RetryLaterException, InterruptedException {
        Map<Integer, List<Write>> byDatabase = new TreeMap<>();
        for (Value read : values) {
            if (!context.selection().takesAtSource(read.key())) {
                continue;
            }
            Value value = read.under(context.selection().atTarget(read.key()));
            if (value.key().database() < context.databases()) {
                Write write =
                        new Write(value.key(), target.of(KeySlot.of(value.key().bytes())), replacing(value));
                if (large.isTooLarge(write.primary(), write.command())) {
                    large.put(value.key(), Objects.requireNonNull(value.payload()), value.expireAt(), context);
                } else {
                    byDatabase
                            .computeIfAbsent(value.key().database(), none -> new ArrayList<>())
                            .add(write);
                }
            } else if (value.payload() != null) {
                throw new OperatorNeededException("The source has the " + value.key() + ", and the target has only "
                        + context.databases() + " databases. Choose some with --databases, or another target");
            }
        }
        for (Map.Entry<Integer, List<Write>> each : byDatabase.entrySet()) {
            // Only a single node has several databases. If it refuses one, no key may follow.
            Replies single = target.of(0).replies();
            if (each.getKey() != 0) {
                single.ask(CommandWords.of("SELECT", each.getKey().toString()));
            }
            putSelected(each.getValue());
            if (each.getKey() != 0) {
                single.ask(CommandWords.of("SELECT", "0"));
            }
        }
    }

    private void putSelected(List<Write> writes) throws RetryLaterException, InterruptedException {
        record Batch(Pipeline pipeline, List<DatabaseKey> keys) {}
        Map<TargetNode, Batch> batches = new HashMap<>();
        for (Write write : writes) {
            Batch batch = batches.computeIfAbsent(
                    write.primary(), node -> new Batch(new Pipeline(node.link(), node.replies()), new ArrayList<>()));
            batch.pipeline().add(write.command());
            batch.keys().add(write.key());
        }
        batches.values().forEach(batch -> batch.pipeline().send());
        for (Map.Entry<TargetNode, Batch> each : batches.entrySet()) {
            List<Reply> replies = each.getValue().pipeline().await();
            for (int i = 0; i < replies.size(); i++) {
                if (replies.get(i) instanceof Reply.Failure failure) {
                    String why = each.getKey().node() + " of the target refused the "
                            + each.getValue().keys().get(i) + ": " + failure.text();
                    if (PassingErrors.isPassing(failure)) {
                        throw new RetryLaterException(why);
                    }
                    throw new OperatorNeededException(why + ". Remove the cause, or leave the key out with --exclude");
                }
            }
        }
    }

    private CommandWords replacing(Value value) {
        byte[] payload = value.payload();
        return payload == null
                ? CommandWords.of(ascii("UNLINK"), value.key().bytes())
                : RestoreCommand.of(value.key(), payload, value.expireAt(), context);
    }
}
