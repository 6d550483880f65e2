package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.CommandFilter;
import dev.lockstep.format.internal.command.CrossSlotRule;
import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Restricts one pass over a server's RDB and AOF files to a subset of keys, such as those that the target lacks. It must see all commands
 * in order, to follow keys through flushes and SWAPDB. Confined to one thread.
 */
final class ReplayFilter {

    private final DatabaseGenerations generations;
    private final Predicate<DatabaseKey> isReplayed;

    /** @param isReplayed if true for a key, must also be true for all keys from which that key is derived */
    ReplayFilter(DatabaseGenerations generations, Predicate<DatabaseKey> isReplayed) {
        this.generations = generations;
        this.isReplayed = isReplayed;
    }

    boolean replays(DatabaseKey sourceKey) {
        return isReplayed.test(generations.identify(sourceKey));
    }

    /** The part of the command that this pass replays; null if there is none. */
    @Nullable
    RespCommand apply(int database, RespCommand args, CommandResolver resolver)
            throws RetryLaterException, InterruptedException {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null) {
            List<byte[]> keys = resolver.keysOf(args);
            return keys.isEmpty() || replays(DatabaseKey.of(database, keys.getFirst())) ? args : null;
        }
        generations.apply(command, database, args);
        int[] keyIndexes = command.keyPositions().indexesOrEmpty(args);
        if (keyIndexes.length == 0) {
            return args;
        }
        IntPredicate isKeyReplayed = keyIndex -> replays(DatabaseKey.of(database, args.bytes(keyIndex)));
        if (command.crossSlotRule() == CrossSlotRule.INDEPENDENT) {
            return CommandFilter.filterIndependentKeys(command, args, keyIndexes, isKeyReplayed)
                    .args();
        }
        return replays(outputOf(command, database, args)) ? args : null;
    }

    /** The last key that a command on keys writes. */
    static DatabaseKey outputOf(ReplicatedCommand command, int database, RespCommand args) {
        int[] writtenIndexes = command.writtenKeyIndexes(args);
        int writtenDatabase = EffectDecision.writtenDatabaseOf(command, args, database);
        return DatabaseKey.of(writtenDatabase, args.bytes(writtenIndexes[writtenIndexes.length - 1]));
    }
}
