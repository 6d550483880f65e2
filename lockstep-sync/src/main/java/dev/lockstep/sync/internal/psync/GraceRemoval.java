package dev.lockstep.sync.internal.psync;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.outlet.Sweep;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Restores the true expiry times of a known set of keys, page by page, on all nodes at once. Confined to one thread. */
final class GraceRemoval {

    private static final int PAGE = 1_000;
    private static final CommandWords PEXPIREAT = CommandWords.of("PEXPIREAT");

    private final TargetNodes primaries;
    private final Sweep.Times written;
    private final ArrayDeque<DatabaseKey> left = new ArrayDeque<>();

    GraceRemoval(TargetNodes primaries, Collection<DatabaseKey> keys, Sweep.Times written) {
        this.primaries = primaries;
        this.written = written;
        keys.stream().sorted(Comparator.comparingInt(DatabaseKey::database)).forEach(left::add);
    }

    /** Handles the next page, whose keys are of one database; false if it was the last. */
    boolean page() throws RetryLaterException, InterruptedException {
        if (left.isEmpty()) {
            return false;
        }
        int database = left.element().database();
        int most = primaries.distance().batch(PAGE);
        List<byte[]> keys = new ArrayList<>();
        while (keys.size() < most && !left.isEmpty() && left.element().database() == database) {
            keys.add(left.remove().bytes());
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
        return !left.isEmpty();
    }

    private ServerConnection nodeOf(byte[] key) {
        return primaries.of(KeySlot.of(key)).connection();
    }
}
