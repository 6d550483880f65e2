package dev.lockstep.sync.internal.transfer.target;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.Resp;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyHashSet;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.spool.KeyList;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.KeySlot;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** Sweeps the copied keys in some slots of the target: deletes them, or rewrites their expiry times. Confined to one thread. */
public final class TargetSweep {

    private static final int QUICK_CHECK_PAGES = 100;
    private static final int PAGE_KEYS = 1_000;
    private static final byte[] UNLINK = ascii("UNLINK");
    private static final byte[] PEXPIREAT = ascii("PEXPIREAT");

    private final TargetNodes primaries;
    private final BitSet slots;
    private final KeySelection selection;

    /** @param slots the hash slots to include, computed from each key's name at the source, even if the source is not a cluster */
    public TargetSweep(TargetNodes primaries, BitSet slots, KeySelection selection) {
        this.selection = selection;
        this.primaries = primaries;
        this.slots = slots;
    }

    /** Removes all copied keys of these databases. Like every sweep, it skips metadata keys. */
    public void deleteAll(Databases databases) throws RetryLaterException, InterruptedException {
        deleteAll(databases, slot -> false);
    }

    /** As {@link #deleteAll(Databases)}, except for the keys that are in these slots of the target. */
    public void deleteAll(Databases databases, IntPredicate keptSlots)
            throws RetryLaterException, InterruptedException {
        deletionScan(databases, keptSlots).run();
    }

    /** As {@link #deleteAll(Databases, IntPredicate)}, page by page. */
    public TargetKeyScan deletionScan(Databases databases, IntPredicate keptSlots)
            throws RetryLaterException, InterruptedException {
        return newScan(databases, (primary, database, keys) -> {
            keys.removeIf(key -> keptSlots.test(KeySlot.of(key)));
            remove(primary, keys);
        });
    }

    /**
     * Deletes the keys that the source is known to lack. A set that was too large for the heap covers only some hashes of the source's
     * keys; it knows nothing of keys with other hashes, which are kept.
     */
    public void deleteAllExcept(KeyHashSet sourceKeys) throws RetryLaterException, InterruptedException {
        newScan(Databases.ALL, (primary, database, keys) -> {
                    keys.removeIf(key -> !sourceKeys.isKnownAbsent(database, ByteBuffer.wrap(key)));
                    remove(primary, keys);
                })
                .run();
    }

    /** As {@link #deleteAllExcept(KeyHashSet)}, from a list of the target's keys. Scans the target only if that list is incomplete. */
    public void deleteAllExcept(KeyHashSet sourceKeys, KeyList targetKeys)
            throws RetryLaterException, InterruptedException {
        Map<TargetNode, List<byte[]>> page = new HashMap<>();
        int pageSize = primaries.roundTripTime().scaleBatchSize(PAGE_KEYS);
        int database = 0;
        int count = 0;
        for (Iterator<DatabaseKey> keys = targetKeys.keys(); keys.hasNext(); ) {
            DatabaseKey key = keys.next();
            if (sourceKeys.isKnownAbsent(key.database(), key.name().duplicate())) {
                // A page has the keys of one database, grouped by node.
                if (key.database() != database || ++count % pageSize == 0) {
                    removeAndClear(page, database);
                    database = key.database();
                }
                byte[] name = key.bytes();
                page.computeIfAbsent(primaries.nodeOf(KeySlot.of(name)), primary -> new ArrayList<>())
                        .add(name);
            }
        }
        removeAndClear(page, database);
        if (!targetKeys.isComplete()) {
            deleteAllExcept(sourceKeys);
        }
    }

    private static void removeAndClear(Map<TargetNode, List<byte[]>> page, int database)
            throws RetryLaterException, InterruptedException {
        for (Map.Entry<TargetNode, List<byte[]>> each : page.entrySet()) {
            each.getKey().connection().selectDatabase(database);
            remove(each.getKey(), each.getValue());
            each.getKey().connection().resetDatabase(database);
        }
        page.clear();
    }

    /** Whether the target has no copied key in these slots. Returns false if a short scan does not settle that. */
    public boolean isKnownEmpty() throws RetryLaterException, InterruptedException {
        return isEmpty(QUICK_CHECK_PAGES);
    }

    /** Whether the target has a copied key in these slots. Scans as far as needed. */
    public boolean hasKeys() throws RetryLaterException, InterruptedException {
        return !isEmpty(Long.MAX_VALUE);
    }

    private boolean isEmpty(long maxPages) throws RetryLaterException, InterruptedException {
        boolean[] found = {false};
        TargetKeyScan scan = newScan(Databases.ALL, (primary, database, keys) -> found[0] |= !keys.isEmpty());
        boolean hasMore = true;
        for (long page = 0; hasMore && !found[0] && page < maxPages; page++) {
            hasMore = scan.scanNextPage();
        }
        return !hasMore && !found[0];
    }

    public interface ExpiryRewriter {
        /** The time to write in place of this one; negative to leave it. */
        long rewrite(int database, byte[] key, long expireAtMillis);
    }

    /** An {@link ExpiryRewriter} that subtracts the {@link ExpiryGrace#GRACE_MILLIS grace period}, and leaves a time that has none. */
    public static long withoutGrace(int database, byte[] key, long expireAtMillis) {
        return ExpiryGrace.hasGrace(expireAtMillis) ? ExpiryGrace.withoutGrace(expireAtMillis) : -1;
    }

    /** Returns a scan that rewrites expiry times in all databases that have expiring keys. It may visit a key more than once. */
    public TargetKeyScan expiryScan(ExpiryRewriter rewriter) throws RetryLaterException, InterruptedException {
        TargetKeyScan.PageHandler handler =
                (primary, database, keys) -> rewriteExpiries(primary, database, keys, rewriter);
        return new TargetKeyScan(primaries, slots, selection, Databases.ALL, /* onlyExpiring= */ true, handler);
    }

    /** Removes the grace from some keys in the selected database of one node. */
    public static void removeGrace(TargetNode primary, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        rewriteExpiries(primary, /* database= */ -1, keys, TargetSweep::withoutGrace); // withoutGrace needs no database
    }

    private static void rewriteExpiries(TargetNode primary, int database, List<byte[]> keys, ExpiryRewriter rewriter)
            throws RetryLaterException, InterruptedException {
        if (keys.isEmpty()) {
            return;
        }
        long[] expiresAtMillis = readExpiriesMillis(primary, keys);
        List<byte[]> changed = new ArrayList<>();
        List<byte[]> newTimes = new ArrayList<>();
        for (int i = 0; i < expiresAtMillis.length; i++) {
            long expireAtMillis = rewriter.rewrite(database, keys.get(i), expiresAtMillis[i]);
            if (expireAtMillis >= 0) {
                changed.add(keys.get(i));
                newTimes.add(ascii(expireAtMillis));
            }
        }
        callForEach(primary, changed, PEXPIREAT, newTimes, _ -> {});
    }

    private static long[] readExpiriesMillis(TargetNode primary, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        ServerConnection node = primary.connection();
        ExpiryQuery expiryQuery = node.expiryQuery();
        long[] expiresAtMillis = new long[keys.size()];
        if (expiryQuery == ExpiryQuery.ABSOLUTE) {
            int[] index = {0};
            Consumer<Reply> receiver = reply -> expiresAtMillis[index[0]++] = reply.number(ExpiryQuery.NO_SUCH_KEY);
            callForEach(primary, keys, expiryQuery.command(), /* extraArguments= */ null, receiver);
        } else {
            List<ExpiryQuery.PendingExpiry> pending =
                    keys.stream().map(key -> expiryQuery.send(node, key)).toList();
            for (int i = 0; i < expiresAtMillis.length; i++) {
                expiresAtMillis[i] = pending.get(i).awaitMillis();
            }
        }
        return expiresAtMillis;
    }

    private TargetKeyScan newScan(Databases databases, TargetKeyScan.PageHandler handler)
            throws RetryLaterException, InterruptedException {
        return new TargetKeyScan(primaries, slots, selection, databases, /* onlyExpiring= */ false, handler);
    }

    private static void remove(TargetNode primary, List<byte[]> keys) throws RetryLaterException, InterruptedException {
        callForEach(primary, keys, UNLINK, /* extraArguments= */ null, _ -> {});
    }

    /** Pipelines {@code command key [extraArgument]} for each key, and waits for the replies. Throws if one is an error. */
    private static void callForEach(
            TargetNode primary,
            List<byte[]> keys,
            byte[] command,
            @Nullable List<byte[]> extraArguments,
            Consumer<Reply> receiver)
            throws RetryLaterException, InterruptedException {
        if (keys.isEmpty()) {
            return;
        }
        // Only deletions are rate-limited. Removing the grace restarts whenever the replication stream lags by a
        // second, and waiting for the rate limit would cause such a lag.
        boolean throttled = Arrays.equals(command, UNLINK);
        if (throttled) {
            primary.throttleKeys(keys.size());
        }
        ByteBuf out = primary.link().buffer(64 * keys.size());
        for (int i = 0; i < keys.size(); i++) {
            Resp.writeHeader(out, '*', extraArguments == null ? 2 : 3);
            Resp.writeBulk(out, command);
            Resp.writeBulk(out, keys.get(i));
            if (extraArguments != null) {
                Resp.writeBulk(out, extraArguments.get(i));
            }
        }
        Consumer<Reply> checkedReceiver = reply -> {
            if (reply instanceof Reply.Failure failure) {
                String name = new String(command, StandardCharsets.US_ASCII);
                Message reason = Message.of("sync.server.rejected", primary.address(), name, failure.text());
                primary.fail(new TargetNode.WriteFailure(reason, failure, /* position= */ -1));
            }
            receiver.accept(reply);
        };
        primary.send(out, keys.size(), checkedReceiver, throttled);
        primary.drain();
    }
}
