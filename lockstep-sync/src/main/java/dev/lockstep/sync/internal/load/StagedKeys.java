package dev.lockstep.sync.internal.load;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.outlet.KeyWalk;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Renames, moves and removes the keys that a load has built under private names. Confined to one thread. */
final class StagedKeys {

    /* A scan may return a key twice, and a key may expire at any time. So a command that does not find its key has not failed. */

    /** Gives the commands for one key. */
    private interface Step {
        List<CommandWords> of(int database, byte[] name, byte[] real);
    }

    private final TargetNodes primaries;
    private final Staging staging;
    private final ProgressSink progress;

    StagedKeys(TargetNodes primaries, Staging staging, ProgressSink progress) {
        this.primaries = primaries;
        this.staging = staging;
        this.progress = progress;
    }

    /** Removes all, also those of an earlier load. */
    void remove() throws RetryLaterException, InterruptedException {
        each(-1, kind -> true, (database, name, real) -> List.of(unlink(name)));
    }

    /**
     * Ends the files of one shard: its keys of shared slots get the names that all its other keys have.
     *
     * @param yields whether the key of another shard is to win over the one with this real name
     */
    void endShard(Predicate<byte[]> yields) throws RetryLaterException, InterruptedException {
        each(-1, kind -> kind == Staging.Kind.SHARED || kind == Staging.Kind.PART, (database, name, real) -> {
            if (Staging.kind(name) == Staging.Kind.PART || Staging.kind(real) != null) {
                return List.of(unlink(name));
            }
            byte[] next = staging.all() ? staging.name(Staging.Kind.MISSING, real) : real;
            return yields.test(real)
                    ? List.of(CommandWords.of(ascii("RENAMENX"), name, next), unlink(name))
                    : List.of(CommandWords.of(ascii("RENAME"), name, next));
        });
    }

    /**
     * Gives each key its real name, unless the target has a key of that name.
     *
     * @param had whether the target had this key when the load began; it may have been deleted on purpose since
     * @return how many keys of the target were left alone
     */
    long publish(Predicate<DatabaseKey> had) throws RetryLaterException, InterruptedException {
        return each(-1, kind -> kind == Staging.Kind.MISSING, (database, name, real) -> {
            if (Staging.kind(real) != null) {
                return List.of(CommandWords.of(ascii("DEL"), name)); // left by a load into the source, and not counted
            }
            return had.test(DatabaseKey.of(database, real))
                    ? List.of(unlink(name))
                    : List.of(CommandWords.of(ascii("RENAMENX"), name, real), unlink(name));
        });
    }

    /** Does what SWAPDB would do if the databases had no other keys. */
    void swap(int one, int other) throws RetryLaterException, InterruptedException {
        each(one, kind -> kind == Staging.Kind.MISSING, (database, name, real) -> {
            byte[] away = staging.name(Staging.Kind.SWAPPED, real);
            return List.of(CommandWords.of(ascii("RENAME"), name, away), move(away, other));
        });
        each(other, kind -> kind == Staging.Kind.MISSING, (database, name, real) -> List.of(move(name, one)));
        each(
                other,
                kind -> kind == Staging.Kind.SWAPPED,
                (database, name, real) ->
                        List.of(CommandWords.of(ascii("RENAME"), name, staging.name(Staging.Kind.MISSING, real))));
    }

    private static CommandWords move(byte[] name, int database) {
        return CommandWords.of(ascii("MOVE"), name, ascii(Integer.toString(database)));
    }

    private static CommandWords unlink(byte[] name) {
        return CommandWords.of(ascii("UNLINK"), name);
    }

    /** Returns how many keys were unlinked. */
    private long each(int only, Predicate<Staging.Kind> kinds, Step step)
            throws RetryLaterException, InterruptedException {
        long[] unlinked = {0};
        KeyWalk walk = new KeyWalk(primaries, SlotSets.all(), Selection.ALL, only, false, (primary, database, keys) -> {
            List<CommandWords> commands = new ArrayList<>();
            for (byte[] name : keys) {
                Staging.Kind kind = Staging.kind(name);
                if (kind != null && kinds.test(kind)) {
                    commands.addAll(step.of(database, name, Staging.realName(name)));
                }
            }
            unlinked[0] += commands.isEmpty() ? 0 : send(primary, commands);
        });
        progress.follow(walk);
        return unlinked[0];
    }

    private static long send(TargetNode primary, List<CommandWords> commands)
            throws RetryLaterException, InterruptedException {
        List<Reply> replies = primary.connection().askAll(commands);
        long unlinked = 0;
        for (int i = 0; i < commands.size(); i++) {
            if (replies.get(i) instanceof Reply.Failure failure
                    && !failure.text().endsWith("no such key")) {
                primary.connection().accepted(failure, commands.get(i));
            }
            unlinked += commands.get(i).is(0, "UNLINK") ? replies.get(i).number(0) : 0;
        }
        return unlinked;
    }
}
