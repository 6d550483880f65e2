package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Persists one source shard's suspect keys in a set in the target. Confined to one thread.
 *
 * <p>Each member of the set is the shard number, the database and the key, separated by spaces.
 */
final class SuspectKeyStore {

    private static final int BATCH_KEYS = 1_000;

    private record PendingCommand(String command, CompletableFuture<Reply> reply) {}

    private final ArrayDeque<PendingCommand> pending = new ArrayDeque<>();
    private final ServerConnection connection;
    private final MetadataKeys metadataKeys;
    private final ReplicaWait replicaWait;
    private final byte[] prefix;

    SuspectKeyStore(TargetStore store, ReplicaWait replicaWait, int shardNumber) {
        this.connection = store.connection();
        this.metadataKeys = store.metadataKeys();
        this.replicaWait = replicaWait;
        this.prefix = ascii(shardNumber + " ");
    }

    List<DatabaseKey> read() throws RetryLaterException, InterruptedException {
        return readWithPrefix(prefix);
    }

    List<DatabaseKey> readOfAllShards() throws RetryLaterException, InterruptedException {
        return readWithPrefix(new byte[0]);
    }

    private List<DatabaseKey> readWithPrefix(byte[] wanted) throws RetryLaterException, InterruptedException {
        List<DatabaseKey> keys = new ArrayList<>();
        for (Reply each :
                connection.call("SMEMBERS", metadataKeys.suspectKeysKey()).elements()) {
            byte[] text = each.bytes();
            if (text != null && Arrays.mismatch(text, wanted) == wanted.length) { // it starts with the prefix
                keys.add(parse(text));
            }
        }
        return keys;
    }

    /** Removes the keys from the set that the copy no longer selects, and returns the others. */
    List<DatabaseKey> retainSelected(KeySelection selection) throws RetryLaterException, InterruptedException {
        List<DatabaseKey> keys = read();
        remove(keys.stream().filter(key -> !selection.selectsUserKey(key)).toList());
        return keys.stream().filter(selection::selectsUserKey).toList();
    }

    private DatabaseKey parse(byte[] text) {
        String[] parts = new String(text, StandardCharsets.ISO_8859_1).split(" ", 3);
        try {
            return DatabaseKey.of(Integer.parseInt(parts[1]), parts[2].getBytes(StandardCharsets.ISO_8859_1));
        } catch (NumberFormatException | IndexOutOfBoundsException e) {
            throw new OperatorNeededException("The sync metadata on the target is corrupt: the set '"
                    + metadataKeys.suspectKeysKey() + "' contains an invalid entry. Delete the metadata (all keys with"
                    + " the prefix '" + metadataKeys.prefix() + "'), and restart sync to start a new full copy");
        }
    }

    private byte[] encode(DatabaseKey key) {
        byte[] database = ascii(key.database() + " ");
        byte[] text = Arrays.copyOf(
                prefix, prefix.length + database.length + key.name().remaining());
        System.arraycopy(database, 0, text, prefix.length, database.length);
        key.name()
                .duplicate()
                .get(text, prefix.length + database.length, key.name().remaining());
        return text;
    }

    /** Stores the new suspect keys, so that they survive a crash and a failover of the target. */
    void persist(SuspectKeys suspectKeys) throws RetryLaterException, InterruptedException {
        if (send(suspectKeys)) {
            replicaWait.await();
            awaitReplies();
        }
    }

    /** Sends the new suspect keys without waiting; false if there are none. */
    boolean send(SuspectKeys suspectKeys) {
        List<DatabaseKey> added = suspectKeys.takeUnpersisted();
        sendInBatches("SADD", added);
        return !added.isEmpty();
    }

    /** Waits for the replies to all SADD and SREM commands sent so far. */
    void awaitReplies() throws RetryLaterException, InterruptedException {
        for (PendingCommand each = pending.poll(); each != null; each = pending.poll()) {
            connection.await(each.reply(), RespCommand.of(each.command()));
        }
    }

    /** Removes repaired keys from the set, once the replicas have their new values. */
    void remove(List<DatabaseKey> repaired) throws RetryLaterException, InterruptedException {
        if (!repaired.isEmpty()) {
            replicaWait.await();
            sendInBatches("SREM", repaired);
            awaitReplies();
        }
    }

    private void sendInBatches(String command, List<DatabaseKey> keys) {
        for (int from = 0; from < keys.size(); from += BATCH_KEYS) {
            List<byte[]> args = new ArrayList<>();
            args.add(ascii(command));
            args.add(ascii(metadataKeys.suspectKeysKey()));
            keys.subList(from, Math.min(keys.size(), from + BATCH_KEYS)).forEach(key -> args.add(encode(key)));
            pending.add(new PendingCommand(command, connection.send(RespCommand.of(args.toArray(byte[][]::new)))));
        }
    }
}
