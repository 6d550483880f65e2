package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.CrossSlotRule;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.SelectionDecision;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Picks the keys and commands of one pass over a server's files. It must see all commands, in order. Confined to one thread. */
final class ReplayFilter {

    private final DatabaseGenerations generations;
    private final Predicate<DatabaseKey> isReplayed;

    /** @param isReplayed must also hold for all inputs of a key; see {@link LinkedKeys} */
    ReplayFilter(DatabaseGenerations generations, Predicate<DatabaseKey> isReplayed) {
        this.generations = generations;
        this.isReplayed = isReplayed;
    }

    boolean takes(DatabaseKey atSource) {
        return isReplayed.test(generations.identify(atSource));
    }

    /** The part of the command that this pass replays; null if there is none. */
    @Nullable
    CommandWords apply(int database, CommandWords words, CommandNames names)
            throws RetryLaterException, InterruptedException {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null) {
            List<byte[]> keys = names.keysOf(words);
            return keys.isEmpty() || takes(DatabaseKey.of(database, keys.get(0))) ? words : null;
        }
        generations.apply(command, database, words);
        int[] places = command.keys().ifAny(words);
        if (places.length == 0) {
            return words;
        }
        IntPredicate taken = place -> takes(DatabaseKey.of(database, words.bytes(place)));
        if (command.span() == CrossSlotRule.INDEPENDENT) {
            return SelectionDecision.some(command, words, places, taken).words();
        }
        return takes(outputOf(command, database, words)) ? words : null;
    }

    /** The last key that a command on keys writes. */
    static DatabaseKey outputOf(ReplicatedCommand command, int database, CommandWords words) {
        int[] written = command.written(words);
        int otherDatabase = EffectDecision.otherDatabase(command, words);
        return DatabaseKey.of(otherDatabase < 0 ? database : otherDatabase, words.bytes(written[written.length - 1]));
    }
}
