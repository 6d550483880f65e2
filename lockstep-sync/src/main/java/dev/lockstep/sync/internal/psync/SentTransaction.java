package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.apply.TargetCommand;
import dev.lockstep.sync.internal.command.Resp;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.outlet.SlotCheckpoint;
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

    private static final byte[] MULTI = ascii("MULTI");
    private static final byte[] EXEC = ascii("EXEC");
    private static final byte[] HSET = ascii("HSET");
    private static final byte[] SELECT = ascii("SELECT");

    /** Receives the outcome, on the event loop. */
    interface Outcome {
        void committed(SentTransaction transaction);

        /** A command has had another effect than at the source; called before the transaction's outcome. */
        void differed(TargetCommand command, TargetCommand.Mismatch mismatch);

        /** Nothing of it was executed. */
        void refused(SentTransaction transaction, Reply.Failure why);

        /** The transaction was executed, but a SELECT or the checkpoint failed. */
        void diverged(SentTransaction transaction, String why);
    }

    private final ApplyQueue.Transaction transaction;
    private final Outcome outcome;
    private final int replies;

    // Confined to the event loop.
    private int received;
    private Reply.@Nullable Failure failure;

    SentTransaction(ApplyQueue.Transaction transaction, Outcome outcome) {
        this.transaction = transaction;
        this.outcome = outcome;
        int count = 3;
        int database = 0;
        for (TargetCommand command : transaction.commands()) {
            count += command.database() == database ? 1 : 2;
            database = command.database();
        }
        this.replies = count + (database == 0 ? 0 : 1);
    }

    ApplyQueue.Transaction transaction() {
        return transaction;
    }

    /** How many replies there will be. */
    int replies() {
        return replies;
    }

    /** Appends the requests. The connection must have database 0 selected, and has it again afterwards. */
    void writeTo(ByteBuf out, OwnKeys own, byte[] field, long copyId) {
        word(out, MULTI);
        int database = 0;
        for (TargetCommand command : transaction.commands()) {
            if (command.database() != database) {
                database = command.database();
                select(out, database);
            }
            command.words().writeTo(out);
        }
        if (database != 0) {
            select(out, 0);
        }
        Resp.header(out, '*', 4);
        Resp.bulk(out, HSET);
        Resp.bulk(out, ascii(own.checkpoints(transaction.slot())));
        Resp.bulk(out, field);
        Resp.bulk(out, ascii(new SlotCheckpoint(copyId, transaction.end()).toString()));
        word(out, EXEC);
    }

    private static void word(ByteBuf out, byte[] name) {
        Resp.header(out, '*', 1);
        Resp.bulk(out, name);
    }

    private static void select(ByteBuf out, int database) {
        Resp.header(out, '*', 2);
        Resp.bulk(out, SELECT);
        Resp.bulk(out, database);
    }

    @Override
    public void accept(Reply reply) {
        if (reply instanceof Reply.Failure refused && failure == null) {
            failure = refused;
        }
        if (++received < replies) {
            return;
        }
        Reply.Failure why = failure;
        if (why != null) {
            outcome.refused(this, why);
        } else if (reply instanceof Reply.Many many) {
            checkResults(many.elements());
        } else {
            outcome.refused(this, new Reply.Failure("ERR unexpected reply to EXEC: " + reply));
        }
    }

    private void checkResults(List<Reply> results) {
        if (results.size() != replies - 2) {
            outcome.diverged(this, "it had " + results.size() + " answers; expected " + (replies - 2));
            return;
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
                outcome.differed(command, mismatch);
            }
        }
        for (; at < results.size(); at++) {
            trouble = results.get(at) instanceof Reply.Failure why ? why.text() : trouble;
        }
        if (trouble != null) {
            outcome.diverged(this, trouble);
        } else {
            outcome.committed(this);
        }
    }
}
