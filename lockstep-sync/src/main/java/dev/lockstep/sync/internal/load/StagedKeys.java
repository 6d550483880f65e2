package dev.lockstep.sync.internal.load;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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

    boolean exist() throws RetryLaterException, InterruptedException {
        boolean[] found = {false};
        each(-1, kind -> true, (database, name, real) -> {
            found[0] = true;
            return List.of();
        });
        return found[0];
    }

    /** Removes all, also those of an earlier load, and returns their number. Uses no command that a full server refuses. */
    long remove() throws RetryLaterException, InterruptedException {
        long[] removed = {0};
        each(-1, kind -> true, (database, name, real) -> {
            removed[0]++;
            return List.of(unlink(name));
        });
        return removed[0];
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
     * @param wasMissing false for a key that the target had when the load began; it may have been deleted on purpose since
     * @param kept gets the other keys that the target turns out to have
     */
    void publish(Predicate<DatabaseKey> wasMissing, KeyWalk.Step kept)
            throws RetryLaterException, InterruptedException {
        // A real name that is private itself was left by a load into the source.
        each(
                -1,
                kind -> kind == Staging.Kind.MISSING,
                (database, name, real) -> Staging.kind(real) == null && wasMissing.test(DatabaseKey.of(database, real))
                        ? List.of(CommandWords.of(ascii("RENAMENX"), name, real), unlink(name))
                        : List.of(unlink(name)),
                kept);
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

    private void each(int only, Predicate<Staging.Kind> kinds, Step step)
            throws RetryLaterException, InterruptedException {
        each(only, kinds, step, (primary, database, keys) -> {});
    }

    private void each(int only, Predicate<Staging.Kind> kinds, Step step, KeyWalk.Step occupied)
            throws RetryLaterException, InterruptedException {
        KeyWalk walk = new KeyWalk(primaries, SlotSets.all(), Selection.ALL, only, false, (primary, database, keys) -> {
            List<CommandWords> commands = new ArrayList<>();
            for (byte[] name : keys) {
                Staging.Kind kind = Staging.kind(name);
                if (kind != null && kinds.test(kind)) {
                    commands.addAll(step.of(database, name, Staging.realName(name)));
                }
            }
            if (!commands.isEmpty()) {
                occupied.take(primary, database, send(primary, commands));
            }
        });
        progress.follow(walk);
    }

    /** Returns the names that RENAMENX found occupied. */
    private static List<byte[]> send(TargetNode primary, List<CommandWords> commands)
            throws RetryLaterException, InterruptedException {
        List<Reply> replies = primary.connection().askAll(commands);
        List<byte[]> occupied = new ArrayList<>();
        for (int i = 0; i < commands.size(); i++) {
            if (replies.get(i) instanceof Reply.Failure failure
                    && !failure.text().endsWith("no such key")) {
                primary.connection().accepted(failure, commands.get(i));
            }
            if (commands.get(i).is(0, "RENAMENX") && replies.get(i).number(-1) == 0) {
                occupied.add(commands.get(i).bytes(2));
            }
        }
        return occupied;
    }
}
