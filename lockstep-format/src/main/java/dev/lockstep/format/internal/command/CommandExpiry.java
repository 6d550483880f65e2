package dev.lockstep.format.internal.command;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Reads and rewrites the expiry time in a command. The command must be in {@link CanonicalForm}, where expiry times are absolute epoch
 * milliseconds.
 */
public final class CommandExpiry {

    private CommandExpiry() {}

    /** Empty if the command sets no time. Ignores the times of hash fields in the payload of a RESTORE. */
    public static OptionalLong expireAtMillis(ReplicatedCommand command, RespCommand args) {
        int index = expiryIndex(command, args);
        return index < 0 ? OptionalLong.empty() : OptionalLong.of(args.number(index));
    }

    /** The same command with another time; the same object if it sets none. */
    public static RespCommand mapExpiry(ReplicatedCommand command, RespCommand args, LongUnaryOperator mapper) {
        int index = expiryIndex(command, args);
        return index < 0 ? args : args.withArg(index, ascii(mapper.applyAsLong(args.number(index))));
    }

    /** Whether the command gives the expiry time of one key to another, as RENAME, COPY and MOVE do. */
    public static boolean isTransferredBy(@Nullable ReplicatedCommand command) {
        return command != null
                && (command.crossSlotRule() == CrossSlotRule.RELOCATED
                        || command.crossSlotRule() == CrossSlotRule.DUPLICATED
                        || command == ReplicatedCommand.MOVE);
    }

    /** The keys to which the command may give an expiry time. It need not be in canonical form. */
    public static List<DatabaseKey> keysGivenExpiry(RespCommand args, int database) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null || !(isTransferredBy(command) || maySetExpiry(command, args))) {
            return List.of();
        }
        int[] keyIndexes = command.keyPositions().indexesOrEmpty(args);
        int writtenDatabase = EffectDecision.writtenDatabaseOf(command, args, database);
        List<DatabaseKey> keys = new ArrayList<>(1);
        boolean firstKeyIsOrigin = isTransferredBy(command) && keyIndexes.length > 1;
        for (int i = firstKeyIsOrigin ? 1 : 0; i < keyIndexes.length; i++) {
            keys.add(DatabaseKey.of(writtenDatabase, args.bytes(keyIndexes[i])));
        }
        return Collections.unmodifiableList(keys);
    }

    private static boolean maySetExpiry(ReplicatedCommand command, RespCommand args) {
        return switch (command) {
            case EXPIRE, PEXPIRE, EXPIREAT, PEXPIREAT, SETEX, PSETEX, GETEX, RESTORE, RESTORE_ASKING, MSETEX -> true;
            case SET -> args.argCount() > 3;
            default -> false;
        };
    }

    /** The argument index of the expiry time; -1 if there is none. */
    private static int expiryIndex(ReplicatedCommand command, RespCommand args) {
        return switch (command) {
            case PEXPIREAT, HPEXPIREAT -> 2;
            case RESTORE -> args.number(2) == 0 ? -1 : 2;
            case SET -> indexAfterPxat(args, 3);
            case HSETEX -> indexAfterPxat(args, 2);
            case MSETEX -> indexAfterPxat(args, CanonicalForm.indexOfMsetexOptions(args));
            default -> -1;
        };
    }

    private static int indexAfterPxat(RespCommand args, int index) {
        return index < args.argCount() && args.argEquals(index, "PXAT") ? index + 1 : -1;
    }
}
