package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.apply.TargetCommand;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.RespBytes;
import dev.lockstep.sync.internal.sink.SlotCheckpoint;
import dev.lockstep.sync.internal.sink.StuckKeys;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.server.Reply;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Encodes one transaction for a slot, and interprets its replies.
 *
 * <p>One thread writes it. It then receives the replies on the connection's event loop.
 */
final class SentTransaction implements Consumer<Reply> {
    /* The requests are MULTI, the commands, the checkpoint and EXEC. If the target refuses to queue a command, it executes nothing.
     * If a command fails during EXEC, the others are still executed. Its keys then differ from the source's, and the checkpoint
     * does not show that. */

    private static final byte[] MULTI = ascii("*1\r\n$5\r\nMULTI\r\n");
    private static final byte[] EXEC = ascii("*1\r\n$4\r\nEXEC\r\n");
    /** About the length of MULTI, the checkpoint and EXEC. */
    private static final int FRAME_BYTES = 128;

    private static final byte[] HSET = ascii("*4\r\n$4\r\nHSET\r\n");

    /**
     * How a transaction ended. It was committed if there is neither a refusal nor trouble.
     *
     * @param refusal why nothing of it was executed
     * @param trouble it was executed, but a SELECT or the checkpoint failed
     */
    record Ending(
            ApplyQueue.Transaction transaction,
            Reply.@Nullable Failure refusal,
            @Nullable String trouble) {}

    private final ApplyQueue.Transaction transaction;
    private final KeysInDoubt doubts;
    private final Consumer<Ending> ended;
    private final int replies;
    private final long bytes;
    private Runnable whenAnswered = () -> {};

    // Confined to the event loop.
    private int received;
    private Reply.@Nullable Failure failure;

    /**
     * @param doubts learns of each command that had another effect than at the source, before the transaction ends
     * @param ended called on the event loop
     */
    SentTransaction(ApplyQueue.Transaction transaction, KeysInDoubt doubts, Consumer<Ending> ended) {
        this.transaction = transaction;
        this.doubts = doubts;
        this.ended = ended;
        int count = 3;
        int database = 0;
        long length = FRAME_BYTES;
        for (TargetCommand command : transaction.commands()) {
            length += command.words().encodedBytes();
            count += command.database() == database ? 1 : 2;
            database = command.database();
        }
        this.replies = count + (database == 0 ? 0 : 1);
        this.bytes = length;
    }

    /** About how long its requests are. */
    long bytes() {
        return bytes;
    }

    /** Notes at its node that it is large, if it is. A server counts the commands of a transaction together. */
    void carryIfLarge(TargetNode primary) {
        if (bytes < StuckKeys.LARGE_BYTES) {
            return;
        }
        long size = 0;
        TargetCommand largest = null;
        for (TargetCommand command : transaction.commands()) {
            size += command.bytes();
            largest = largest == null || command.bytes() > largest.bytes() ? command : largest;
        }
        if (largest != null && size >= StuckKeys.LARGE_BYTES) {
            whenAnswered = primary.carry(largest.firstKey(), size);
        }
    }

    int slot() {
        return transaction.slot();
    }

    /** How many replies there will be. */
    int replies() {
        return replies;
    }

    /**
     * Appends the requests, as {@link CommandWords#writeTo(RespBytes, ByteBuf)} does. The connection must have database 0 selected, and
     * has it again afterwards.
     *
     * @param checkpoint what stands before the offset in the text of a {@link SlotCheckpoint}
     */
    void writeTo(RespBytes collected, ByteBuf out, byte[] key, byte[] field, byte[] checkpoint) {
        collected.add(MULTI);
        int database = 0;
        for (TargetCommand command : transaction.commands()) {
            if (command.database() != database) {
                database = command.database();
                CommandWords.select(database).writeTo(collected, out);
            }
            command.words().writeTo(collected, out);
        }
        if (database != 0) {
            CommandWords.select(0).writeTo(collected, out);
        }
        collected.add(HSET);
        collected.bulk(key, 0, key.length);
        collected.bulk(field, 0, field.length);
        collected.bulk(checkpoint, transaction.end());
        collected.add(EXEC);
    }

    @Override
    public void accept(Reply reply) {
        if (reply instanceof Reply.Failure refused && failure == null) {
            failure = refused;
        }
        if (++received < replies) {
            return;
        }
        whenAnswered.run();
        if (failure != null) {
            ended.accept(new Ending(transaction, failure, null));
        } else if (reply instanceof Reply.Many many) {
            ended.accept(new Ending(transaction, null, checkResults(many.elements())));
        } else {
            ended.accept(new Ending(transaction, new Reply.Failure("ERR unexpected reply to EXEC: " + reply), null));
        }
    }

    /** Reports the commands that differed, and returns what else went wrong; null if nothing did. */
    private @Nullable String checkResults(List<Reply> results) {
        if (results.size() != replies - 2) {
            return "it had " + results.size() + " answers; expected " + (replies - 2);
        }
        String trouble = null;
        int at = 0;
        int database = 0;
        for (TargetCommand command : transaction.commands()) {
            if (command.database() != database) {
                database = command.database();
                trouble = results.get(at++) instanceof Reply.Failure why ? why.text() : trouble;
            }
            TargetCommand.Mismatch mismatch = command.mismatch(results.get(at++));
            if (mismatch != null) {
                doubts.report(command, mismatch);
            }
        }
        for (; at < results.size(); at++) {
            trouble = results.get(at) instanceof Reply.Failure why ? why.text() : trouble;
        }
        return trouble;
    }
}
