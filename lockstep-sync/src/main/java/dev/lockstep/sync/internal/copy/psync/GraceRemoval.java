package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reads the expiry times of a known set of target keys, and writes the times that a rewriter gives for them, usually without their grace.
 * It works page by page, on all nodes at once. Confined to one thread.
 */
final class GraceRemoval {

    private static final int PAGE_KEYS = 1_000;
    private static final RespCommand PEXPIREAT = RespCommand.of("PEXPIREAT");

    private final TargetNodes primaries;
    private final TargetSweep.ExpiryRewriter rewriter;
    private final Iterator<DatabaseKey> remainingKeys;

    /** The first key of the next page; null if there is none. */
    private @Nullable DatabaseKey next;

    GraceRemoval(TargetNodes primaries, Collection<DatabaseKey> keys, TargetSweep.ExpiryRewriter rewriter) {
        this(
                primaries,
                keys.stream()
                        .sorted(Comparator.comparingInt(DatabaseKey::database))
                        .toList()
                        .iterator(),
                rewriter);
    }

    GraceRemoval(TargetNodes primaries, Iterator<DatabaseKey> keys, TargetSweep.ExpiryRewriter rewriter) {
        this.primaries = primaries;
        this.rewriter = rewriter;
        this.remainingKeys = keys;
        this.next = keys.hasNext() ? keys.next() : null;
    }

    void run() throws RetryLaterException, InterruptedException {
        while (runNextPage()) {
            // each page goes to the rewriter
        }
    }

    /** Handles the next page, whose keys are of one database; false if it was the last. */
    boolean runNextPage() throws RetryLaterException, InterruptedException {
        if (next == null) {
            return false;
        }
        int database = next.database();
        int pageSize = primaries.roundTripTime().scaleBatchSize(PAGE_KEYS);
        List<byte[]> keys = new ArrayList<>();
        while (keys.size() < pageSize && next != null && next.database() == database) {
            keys.add(next.bytes());
            next = remainingKeys.hasNext() ? remainingKeys.next() : null;
        }
        primaries.selectDatabase(database);
        List<ExpiryQuery.PendingExpiry> pendingExpiries = keys.stream()
                .map(key -> primaries.nodeOf(0).connection().expiryQuery().send(nodeOf(key), key))
                .toList();
        List<CompletableFuture<Reply>> replies = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            byte[] key = keys.get(i);
            long expireAtMillis =
                    rewriter.rewrite(database, key, pendingExpiries.get(i).awaitMillis());
            if (expireAtMillis >= 0) {
                replies.add(nodeOf(key).send(RespCommand.of(PEXPIREAT.bytes(0), key, ascii(expireAtMillis))));
            } else {
                replies.add(CompletableFuture.completedFuture(new Reply.Count(0))); // the key keeps its time
            }
        }
        for (int i = 0; i < keys.size(); i++) {
            nodeOf(keys.get(i)).await(replies.get(i), PEXPIREAT);
        }
        primaries.resetDatabase(database);
        return next != null;
    }

    private ServerConnection nodeOf(byte[] key) {
        return primaries.nodeOf(KeySlot.of(key)).connection();
    }
}
