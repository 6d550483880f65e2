package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.command.ExpectedReply;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.server.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A command to run in one database of the target, with the reply that is expected if the target's data equals the source's. */
public record TargetCommand(int database, RespCommand args, ExpectedReply expected) {

    /**
     * A reply that shows that the target differs.
     *
     * @param reason as text for the user
     * @param lacksField whether a field of a hash is missing, which the source may have lacked too
     */
    public record Mismatch(String reason, boolean lacksField) {
        public Mismatch(String reason) {
            this(reason, false);
        }
    }

    /** A command whose reply proves nothing, unless it is an error. */
    static TargetCommand withAnyReply(int database, RespCommand args) {
        return new TargetCommand(database, args, ExpectedReply.ANY);
    }

    public int sizeBytes() {
        return args.totalBytes();
    }

    /** The command's first key, for messages. For a module command, the first argument is assumed to be the key. */
    public DatabaseKey firstKey() {
        ReplicatedCommand type = ReplicatedCommand.of(args);
        int[] keyIndexes = type == null ? new int[0] : type.keyPositions().indexesOrEmpty(args);
        return DatabaseKey.of(
                database, args.bytes(keyIndexes.length > 0 ? keyIndexes[0] : Math.min(1, args.argCount() - 1)));
    }

    /** Returns how the reply shows that the target differs from the source; null if it is as expected. */
    public @Nullable Mismatch checkReply(Reply reply) {
        if (reply instanceof Reply.Failure failure) {
            return new Mismatch(failure.text());
        }
        if (reply instanceof Reply.Count number) {
            return expected.allowsInteger(number.value())
                    ? null
                    : new Mismatch("the command had no effect on the target");
        }
        if (reply instanceof Reply.Nil) {
            return expected.allowsNull() ? null : new Mismatch("the command returned nil on the target");
        }
        if (reply instanceof Reply.Many(List<Reply> elements)) {
            if (elements.contains(Reply.Nil.NIL) && args.argEquals(0, "XCLAIM")) {
                return new Mismatch("a deleted stream entry is still pending on the target");
            }
            int positive = (int) elements.stream()
                    .filter(element -> element instanceof Reply.Count number && number.value() > 0)
                    .count();
            if (expected.allowsArray(elements.size(), positive)) {
                return null;
            }
            // The commands for hash field expiry return -2 for a missing field.
            boolean lacksField = elements.contains(new Reply.Count(-2));
            return new Mismatch(
                    lacksField
                            ? "the hash field does not exist on the target"
                            : "the command had no effect on the target",
                    lacksField);
        }
        return null;
    }
}
