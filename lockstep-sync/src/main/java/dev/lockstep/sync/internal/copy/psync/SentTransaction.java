package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespBuffer;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.state.SlotCheckpoint;
import dev.lockstep.sync.internal.transfer.target.LargeKeyFailures;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import io.netty.buffer.ByteBuf;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Encodes one MULTI/EXEC transaction for a target slot, with the replicated commands and the slot's checkpoint, and interprets the replies.
 *
 * <p>One thread writes it. It then receives the replies on the connection's event loop.
 */
final class SentTransaction implements Consumer<Reply> {
    /* The requests are MULTI, the commands with a SELECT at each change of database, a SELECT 0 if needed, the checkpoint's HSET, and
     * EXEC. If the target refuses to queue a command, it executes nothing. If a command fails during EXEC, the others are still
     * executed. Its keys then differ from the source's, and the checkpoint does not show that. */

    private static final byte[] MULTI = ascii("*1\r\n$5\r\nMULTI\r\n");
    private static final byte[] EXEC = ascii("*1\r\n$4\r\nEXEC\r\n");
    /** About the length of MULTI, the checkpoint and EXEC. */
    private static final int FRAME_BYTES = 128;

    private static final byte[] HSET = ascii("*4\r\n$4\r\nHSET\r\n");

    /**
     * The result of a transaction. It was committed if both errors are null.
     *
     * @param refusal why nothing of it was executed
     * @param execError it was executed, but a SELECT or the checkpoint failed
     */
    record TransactionOutcome(
            SentTransaction sent,
            Reply.@Nullable Failure refusal,
            @Nullable String execError) {}

    private final ApplyQueue.Transaction transaction;
    private final LateWriteDetector.CheckedCommands checked;

    /** The reply to each command. Complete when the outcome is. */
    private final List<Reply> replies;

    private final SuspectKeys suspectKeys;
    private final Consumer<TransactionOutcome> onComplete;
    private final int replyCount;
    private final long bytes;
    private Runnable whenAnswered = () -> {};

    // Confined to the event loop.
    private int received;
    private Reply.@Nullable Failure failure; // the first error reply

    /**
     * @param checked the commands to send: those of the transaction, and any probes
     * @param suspectKeys collects the keys that may now differ, because a command's reply shows another effect than at the source; updated
     *     before {@code onComplete} is called
     * @param onComplete called on the event loop
     */
    SentTransaction(
            ApplyQueue.Transaction transaction,
            LateWriteDetector.CheckedCommands checked,
            SuspectKeys suspectKeys,
            Consumer<TransactionOutcome> onComplete) {
        this.transaction = transaction;
        this.checked = checked;
        this.replies = new ArrayList<>(checked.commands().size());
        this.suspectKeys = suspectKeys;
        this.onComplete = onComplete;
        int count = 3; // MULTI, HSET and EXEC
        int database = 0;
        long length = FRAME_BYTES;
        for (TargetCommand command : checked.commands()) {
            length += command.args().maxEncodedBytes();
            count += command.database() == database ? 1 : 2; // with a SELECT
            database = command.database();
        }
        this.replyCount = count + (database == 0 ? 0 : 1);
        this.bytes = length;
    }

    /** About how long its requests are. */
    long bytes() {
        return bytes;
    }

    /** Lets a connection failure name the largest key of a large transaction, since a server's size limit applies to the whole of it. */
    void trackIfLarge(TargetNode primary) {
        if (bytes < LargeKeyFailures.LARGE_BYTES) {
            return;
        }
        long size = 0;
        TargetCommand largest = null;
        for (TargetCommand command : checked.commands()) {
            size += command.sizeBytes();
            largest = largest == null || command.sizeBytes() > largest.sizeBytes() ? command : largest;
        }
        if (largest != null && size >= LargeKeyFailures.LARGE_BYTES) {
            whenAnswered = primary.trackLargeWrite(largest.firstKey(), size);
        }
    }

    ApplyQueue.Transaction transaction() {
        return transaction;
    }

    LateWriteDetector.CheckedCommands checked() {
        return checked;
    }

    List<Reply> replies() {
        return replies;
    }

    int slot() {
        return transaction.slot();
    }

    int replyCount() {
        return replyCount;
    }

    /**
     * Appends the requests to {@code out}, through {@code buffer}. The connection must have database 0 selected, and has it again
     * afterwards.
     *
     * @param checkpointPrefix what stands before the offset in the text of a {@link SlotCheckpoint}
     */
    void writeTo(
            RespBuffer buffer, ByteBuf out, byte[] checkpointKey, byte[] checkpointField, byte[] checkpointPrefix) {
        buffer.writeBytes(MULTI);
        int database = 0;
        for (TargetCommand command : checked.commands()) {
            if (command.database() != database) {
                database = command.database();
                RespCommand.select(database).writeTo(buffer, out);
            }
            command.args().writeTo(buffer, out);
        }
        if (database != 0) {
            RespCommand.select(0).writeTo(buffer, out);
        }
        buffer.writeBytes(HSET);
        buffer.writeBulk(checkpointKey, 0, checkpointKey.length);
        buffer.writeBulk(checkpointField, 0, checkpointField.length);
        buffer.writeBulk(checkpointPrefix, transaction.endOffset());
        buffer.writeBytes(EXEC);
    }

    @Override
    public void accept(Reply reply) {
        if (reply instanceof Reply.Failure refused && failure == null) {
            failure = refused;
        }
        if (++received < replyCount) {
            return;
        }
        whenAnswered.run();
        if (failure != null) {
            onComplete.accept(new TransactionOutcome(this, failure, null));
        } else if (reply instanceof Reply.Many many) {
            onComplete.accept(new TransactionOutcome(this, null, checkResults(many.elements())));
        } else {
            onComplete.accept(
                    new TransactionOutcome(this, new Reply.Failure("ERR unexpected reply to EXEC: " + reply), null));
        }
    }

    /**
     * Checks the elements of the EXEC reply, and reports commands with unexpected results to {@code suspectKeys}. Returns any other error,
     * such as that of a SELECT or the checkpoint; null if there is none.
     */
    private @Nullable String checkResults(List<Reply> results) {
        int expected = replyCount - 2; // without MULTI and EXEC
        if (results.size() != expected) {
            return "the number of replies to EXEC was " + results.size() + "; expected " + expected;
        }
        String execError = null;
        int index = 0;
        int database = 0;
        for (TargetCommand command : checked.commands()) {
            if (command.database() != database) {
                database = command.database();
                execError = results.get(index++) instanceof Reply.Failure error ? error.text() : execError;
            }
            Reply result = results.get(index++);
            replies.add(result);
            TargetCommand.Mismatch mismatch = command.checkReply(result);
            if (mismatch != null) {
                suspectKeys.reportMismatch(command, mismatch);
            }
        }
        for (; index < results.size(); index++) { // SELECT 0 and the checkpoint
            execError = results.get(index) instanceof Reply.Failure error ? error.text() : execError;
        }
        return execError;
    }
}
