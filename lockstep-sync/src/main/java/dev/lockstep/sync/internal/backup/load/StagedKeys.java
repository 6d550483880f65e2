package dev.lockstep.sync.internal.backup.load;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.format.internal.key.Staging.Kind;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.Databases;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Renames, moves and deletes the staged keys of a load. Each operation scans the target. Confined to one thread.
 *
 * <p>A staged name contains the key's final name and a kind: MISSING for a key that is published at the end of the load, SHARED for a key
 * in a slot that several source shards have keys in, PART for a temporary key found in the files, and SWAPPED during
 * {@link #swapDatabases}.
 */
final class StagedKeys {

    /* A scan may return a key twice, and a key may expire at any time. So a command that does not find its key has not failed. */

    /** Gives the commands for one key. */
    private interface KeyAction {
        List<RespCommand> commandsFor(int database, byte[] stagedName, byte[] finalName);
    }

    private final TargetNodes primaries;
    private final Staging staging;
    private final ProgressSink progress;

    StagedKeys(TargetNodes primaries, Staging staging, ProgressSink progress) {
        this.primaries = primaries;
        this.staging = staging;
        this.progress = progress;
    }

    boolean anyExist() throws RetryLaterException, InterruptedException {
        boolean[] found = {false};
        forEachStagedKey(Databases.ALL, Set.of(Kind.values()), (_, _, _) -> {
            found[0] = true;
            return List.of();
        });
        return found[0];
    }

    /** Removes all staged keys, also those of an earlier load, and returns their number. Uses no command that a full server refuses. */
    long removeAll() throws RetryLaterException, InterruptedException {
        long[] removed = {0};
        forEachStagedKey(Databases.ALL, Set.of(Kind.values()), (_, stagedName, _) -> {
            removed[0]++;
            return List.of(unlink(stagedName));
        });
        return removed[0];
    }

    /**
     * Call this after loading one shard's files. Deletes the PART keys, and renames each SHARED key to its final name, or to its MISSING
     * name if the load stages all keys.
     *
     * @param otherShardWins tests a final name: whether another shard's version of the key takes precedence
     */
    void finishShard(Predicate<byte[]> otherShardWins) throws RetryLaterException, InterruptedException {
        forEachStagedKey(Databases.ALL, Set.of(Kind.SHARED, Kind.PART), (_, stagedName, finalName) -> {
            if (Staging.kindOf(stagedName) == Kind.PART || Staging.kindOf(finalName) != null) {
                return List.of(unlink(stagedName));
            }
            byte[] next = staging.stagesAllKeys() ? staging.stagedName(Kind.MISSING, finalName) : finalName;
            return otherShardWins.test(finalName) ? renameOrDrop(stagedName, next) : List.of(rename(stagedName, next));
        });
    }

    /**
     * Gives each MISSING key its final name, unless the target has a key of that name.
     *
     * @param wasMissing false for a key that the target had when the load began. Such a key is dropped, as it may have been deleted on
     *     purpose since
     * @param kept receives the keys that were thought missing, but exist in the target now
     */
    void publish(Predicate<DatabaseKey> wasMissing, TargetKeyScan.PageHandler kept)
            throws RetryLaterException, InterruptedException {
        // A final name that is itself a staged name is a leftover of a load into the source, and is dropped.
        KeyAction publishing = (database, stagedName, finalName) ->
                Staging.kindOf(finalName) == null && wasMissing.test(DatabaseKey.of(database, finalName))
                        ? renameOrDrop(stagedName, finalName)
                        : List.of(unlink(stagedName));
        forEachStagedKey(Databases.ALL, Set.of(Kind.MISSING), publishing, kept);
    }

    /** Gives each MISSING key its final name, in place of any key that a client has created meanwhile. */
    void publishOverwriting() throws RetryLaterException, InterruptedException {
        KeyAction publishing = (_, stagedName, finalName) ->
                List.of(Staging.kindOf(finalName) == null ? rename(stagedName, finalName) : unlink(stagedName));
        forEachStagedKey(Databases.ALL, Set.of(Kind.MISSING), publishing);
    }

    /** Emulates SWAPDB for the staged keys. The first database's keys move under SWAPPED names, so as not to collide with the second's. */
    void swapDatabases(int first, int second) throws RetryLaterException, InterruptedException {
        forEachStagedKey(new Databases.Only(first), Set.of(Kind.MISSING), (_, stagedName, finalName) -> {
            byte[] swapName = staging.stagedName(Kind.SWAPPED, finalName);
            return List.of(rename(stagedName, swapName), move(swapName, second));
        });
        Databases inSecond = new Databases.Only(second);
        forEachStagedKey(inSecond, Set.of(Kind.MISSING), (_, stagedName, _) -> List.of(move(stagedName, first)));
        forEachStagedKey(
                inSecond,
                Set.of(Kind.SWAPPED),
                (_, stagedName, finalName) -> List.of(rename(stagedName, staging.stagedName(Kind.MISSING, finalName))));
    }

    private static RespCommand rename(byte[] stagedName, byte[] newName) {
        return RespCommand.of(ascii("RENAME"), stagedName, newName);
    }

    /** Deletes the staged key if the new name is occupied. */
    private static List<RespCommand> renameOrDrop(byte[] stagedName, byte[] newName) {
        return List.of(RespCommand.of(ascii("RENAMENX"), stagedName, newName), unlink(stagedName));
    }

    private static RespCommand move(byte[] stagedName, int database) {
        return RespCommand.of(ascii("MOVE"), stagedName, ascii(database));
    }

    private static RespCommand unlink(byte[] stagedName) {
        return RespCommand.of(ascii("UNLINK"), stagedName);
    }

    private void forEachStagedKey(Databases databases, Set<Kind> kinds, KeyAction action)
            throws RetryLaterException, InterruptedException {
        forEachStagedKey(databases, kinds, action, (_, _, _) -> {});
    }

    /** @param occupied receives the names for which RENAMENX found an existing key */
    private void forEachStagedKey(
            Databases databases, Set<Kind> kinds, KeyAction action, TargetKeyScan.PageHandler occupied)
            throws RetryLaterException, InterruptedException {
        TargetKeyScan scan = new TargetKeyScan(
                primaries,
                SlotSets.all(),
                KeySelection.ALL,
                databases,
                /* onlyExpiring= */ false,
                (primary, database, keys) -> {
                    List<RespCommand> commands = new ArrayList<>();
                    for (byte[] stagedName : keys) {
                        Kind kind = Staging.kindOf(stagedName);
                        if (kind != null && kinds.contains(kind)) {
                            commands.addAll(action.commandsFor(database, stagedName, Staging.finalNameOf(stagedName)));
                        }
                    }
                    if (!commands.isEmpty()) {
                        occupied.onPage(primary, database, send(primary, commands));
                    }
                });
        progress.runScan(scan);
    }

    /** Returns the names that RENAMENX found occupied. */
    private static List<byte[]> send(TargetNode primary, List<RespCommand> commands)
            throws RetryLaterException, InterruptedException {
        List<Reply> replies = primary.connection().callAll(commands);
        List<byte[]> occupied = new ArrayList<>();
        for (int i = 0; i < commands.size(); i++) {
            if (replies.get(i) instanceof Reply.Failure failure
                    && !failure.text().endsWith("no such key")) {
                primary.connection().requireSuccess(failure, commands.get(i));
            }
            if (commands.get(i).argEquals(0, "RENAMENX") && replies.get(i).number(-1) == 0) {
                occupied.add(commands.get(i).bytes(2));
            }
        }
        return occupied;
    }
}
