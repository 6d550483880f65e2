package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.command.CommandEffect;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import java.io.IOException;

/**
 * Receives the writes that a load of RDB or AOF files would send to the target, so that they can be checked first. Slots, databases and key
 * names are those in the target.
 */
public interface DryRunSink {

    /** Called for each key of a snapshot. */
    void onSnapshotValue(
            int slot, int database, byte[] key, ConvertedValue value, long expireAtMillis, boolean needsPieces)
            throws IOException, RetryLaterException, InterruptedException;

    /**
     * Called for a command that writes all or part of a snapshot key.
     *
     * @param payloadBytes the size of the value bytes that {@code command} omits
     */
    void onSnapshotCommand(int slot, int database, RespCommand command, long payloadBytes)
            throws RetryLaterException, InterruptedException;

    /**
     * The one command that writes a whole key of a snapshot.
     *
     * @param isPlainString whether it is a short string that does not expire
     */
    default void onWholeKeyWrite(int slot, int database, byte[] key, boolean isPlainString, long payloadBytes)
            throws RetryLaterException, InterruptedException {
        RespCommand command = isPlainString ? RespCommand.of("MSET", "", "") : RespCommand.of("RESTORE", "", "0", "");
        onSnapshotCommand(slot, database, command.withArg(1, key), payloadBytes);
    }

    /** Called for a single-slot command of an append-only file. */
    void onAofCommand(int slot, int database, RespCommand command) throws RetryLaterException, InterruptedException;

    /** Called for a command of an append-only file that spans several slots. */
    void onCrossSlotCommand(int database, CommandEffect.CrossSlot effect)
            throws RetryLaterException, InterruptedException;
}
