package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Restores the true expiry times of a known set of keys, page by page, on all nodes at once. Confined to one thread. */
final class GraceRemoval {

    private static final int PAGE = 1_000;
    private static final CommandWords PEXPIREAT = CommandWords.of("PEXPIREAT");

    private final TargetNodes primaries;
    private final Sweep.Times written;
    private final Iterator<DatabaseKey> left;

    /** The first key of the next page; null if there is none. */
    private @Nullable DatabaseKey next;

    GraceRemoval(TargetNodes primaries, Collection<DatabaseKey> keys, Sweep.Times written) {
        this(
                primaries,
                keys.stream()
                        .sorted(Comparator.comparingInt(DatabaseKey::database))
                        .toList()
                        .iterator(),
                written);
    }

    GraceRemoval(TargetNodes primaries, Iterator<DatabaseKey> keys, Sweep.Times written) {
        this.primaries = primaries;
        this.written = written;
        this.left = keys;
        this.next = keys.hasNext() ? keys.next() : null;
    }

    /** Handles the next page, whose keys are of one database; false if it was the last. */
    boolean page() throws RetryLaterException, InterruptedException {
        if (next == null) {
            return false;
        }
        int database = next.database();
        int most = primaries.distance().batch(PAGE);
        List<byte[]> keys = new ArrayList<>();
        while (keys.size() < most && next != null && next.database() == database) {
            keys.add(next.bytes());
            next = left.hasNext() ? left.next() : null;
        }
        ServerConnection first = primaries.of(0).connection(); // only a single node has several databases
        first.enter(database);
        List<ExpiryTimes.Asked> times =
                keys.stream().map(key -> first.expiries().ask(nodeOf(key), key)).toList();
        List<CompletableFuture<Reply>> changed = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            byte[] key = keys.get(i);
            long time = written.of(database, key, times.get(i).await());
            if (time >= 0) {
                changed.add(nodeOf(key).send(CommandWords.of(PEXPIREAT.bytes(0), key, ascii(Long.toString(time)))));
            } else {
                changed.add(CompletableFuture.completedFuture(new Reply.Count(0)));
            }
        }
        for (int i = 0; i < keys.size(); i++) {
            nodeOf(keys.get(i)).await(changed.get(i), PEXPIREAT);
        }
        first.leave(database);
        return next != null;
    }

    private ServerConnection nodeOf(byte[] key) {
        return primaries.of(KeySlot.of(key)).connection();
    }
}
