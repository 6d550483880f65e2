package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.ReplicaWait;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Stores the {@link KeysInDoubt} of one source shard in the target. Confined to one thread.
 *
 * <p>Each member of the set {@link OwnKeys#doubts} is the number of the source shard, the database and the key.
 */
final class DoubtStore {

    private static final int BATCH_KEYS = 1_000;

    private record Sent(String command, CompletableFuture<Reply> reply) {}

    private final ArrayDeque<Sent> sent = new ArrayDeque<>();
    private final ServerConnection records;
    private final OwnKeys own;
    private final ReplicaWait replicated;

    private final byte[] prefix;

    DoubtStore(TargetStore store, ReplicaWait replicated, int shardNumber) {
        this.records = store.records();
        this.own = store.own();
        this.replicated = replicated;

        this.prefix = ascii(shardNumber + " ");
    }

    List<DatabaseKey> read() throws RetryLaterException, InterruptedException {
        List<DatabaseKey> keys = new ArrayList<>();
        for (Reply each : records.ask("SMEMBERS", own.doubts()).elements()) {
            byte[] text = each.bytes();
            if (text != null && Arrays.mismatch(text, prefix) == prefix.length) {
                keys.add(parse(text));
            }
        }
        return keys;
    }

    /** As {@link #read()}, but removes the keys that have been excluded since. */
    List<DatabaseKey> read(Selection selection) throws RetryLaterException, InterruptedException {
        List<DatabaseKey> keys = read();
        forget(keys.stream().filter(key -> !selection.copies(key)).toList());
        return keys.stream().filter(selection::copies).toList();
    }

    private DatabaseKey parse(byte[] text) {
        int space = prefix.length;
        while (space < text.length && text[space] != ' ') {
            space++;
        }
        try {
            String database = new String(text, prefix.length, space - prefix.length, StandardCharsets.US_ASCII);
            return DatabaseKey.of(
                    Integer.parseInt(database),
                    Arrays.copyOfRange(text, Math.min(space + 1, text.length), text.length));
        } catch (NumberFormatException e) {
            throw new OperatorNeededException(
                    "The set " + own.doubts() + " in the target has a member that no copy has written. Delete the"
                            + " keys that begin with " + own.prefix() + " for a new full copy");
        }
    }

    private byte[] text(DatabaseKey key) {
        byte[] database = ascii(key.database() + " ");
        byte[] text = Arrays.copyOf(
                prefix, prefix.length + database.length + key.name().remaining());
        System.arraycopy(database, 0, text, prefix.length, database.length);
        key.name()
                .duplicate()
                .get(text, prefix.length + database.length, key.name().remaining());
        return text;
    }

    /** Stores the new keys in doubt, so that they survive a crash and a failover of the target. */
    void keep(KeysInDoubt doubts) throws RetryLaterException, InterruptedException {
        if (send(doubts)) {
            replicated.await();
            confirm();
        }
    }

    /** Sends the new keys in doubt without waiting; false if there are none. */
    boolean send(KeysInDoubt doubts) {
        List<DatabaseKey> added = doubts.unwritten();
        change("SADD", added);
        return !added.isEmpty();
    }

    /** Waits until the target has taken all that was sent. */
    void confirm() throws RetryLaterException, InterruptedException {
        for (Sent each = sent.poll(); each != null; each = sent.poll()) {
            records.await(each.reply(), CommandWords.of(each.command()));
        }
    }

    /** Removes repaired keys from the set, once the replicas have their new values. */
    void forget(List<DatabaseKey> repaired) throws RetryLaterException, InterruptedException {
        if (!repaired.isEmpty()) {
            replicated.await();
            change("SREM", repaired);
            confirm();
        }
    }

    private void change(String command, List<DatabaseKey> keys) {
        for (int from = 0; from < keys.size(); from += BATCH_KEYS) {
            List<byte[]> words = new ArrayList<>();
            words.add(ascii(command));
            words.add(ascii(own.doubts()));
            keys.subList(from, Math.min(keys.size(), from + BATCH_KEYS)).forEach(key -> words.add(text(key)));
            sent.add(new Sent(command, records.send(CommandWords.of(words.toArray(byte[][]::new)))));
        }
    }
}
