package dev.lockstep.sync.internal.sink;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.Resp;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.spool.KeyList;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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

/**
 * Scans the copied keys in some slots of the target, to remove those that do not belong there or to restore their true expiry
 * times. Skips the copy's own keys. Confined to one thread.
 */
public final class Sweep {

    private static final int FEW_PAGES = 100;
    private static final int PAGE_KEYS = 1_000;
    private static final byte[] UNLINK = ascii("UNLINK");
    private static final byte[] PEXPIREAT = ascii("PEXPIREAT");

    private final TargetNodes primaries;
    private final BitSet slots;
    private final Selection selection;

    /** @param slots the slots of the keys' names at the source, even if that is not a cluster */
    public Sweep(TargetNodes primaries, BitSet slots, Selection selection) {
        this.selection = selection;
        this.primaries = primaries;
        this.slots = slots;
    }

    /** Removes all keys, of one database or (-1) of all. */
    public void all(int only) throws RetryLaterException, InterruptedException {
        all(only, slot -> false);
    }

    /** As {@link #all(int)}, except for the keys that are in these slots of the target. */
    public void all(int only, IntPredicate spared) throws RetryLaterException, InterruptedException {
        removal(only, spared).run();
    }

    /** As {@link #all(int, IntPredicate)}, page by page. */
    public KeyWalk removal(int only, IntPredicate spared) throws RetryLaterException, InterruptedException {
        return walk(only, (primary, database, keys) -> {
            keys.removeIf(key -> spared.test(KeySlot.of(key)));
            remove(primary, keys);
        });
    }

    /** Removes the keys that are known not to be in this set. */
    public void allBut(KeyHashes present) throws RetryLaterException, InterruptedException {
        walk(-1, (primary, database, keys) -> {
                    keys.removeIf(key -> !present.lacks(database, ByteBuffer.wrap(key)));
                    remove(primary, keys);
                })
                .run();
    }

    /** As {@link #allBut(KeyHashes)}, but scans only if this list of the target's keys is not complete. */
    public void allBut(KeyHashes present, KeyList known) throws RetryLaterException, InterruptedException {
        Map<TargetNode, List<byte[]>> page = new HashMap<>();
        int most = primaries.distance().batch(PAGE_KEYS);
        int database = 0;
        int count = 0;
        for (Iterator<DatabaseKey> keys = known.keys(); keys.hasNext(); ) {
            DatabaseKey key = keys.next();
            if (present.lacks(key.database(), key.name().duplicate())) {
                if (key.database() != database || ++count % most == 0) {
                    removeAndClear(page, database);
                    database = key.database();
                }
                byte[] name = key.bytes();
                page.computeIfAbsent(primaries.of(KeySlot.of(name)), primary -> new ArrayList<>())
                        .add(name);
            }
        }
        removeAndClear(page, database);
        if (!known.isComplete()) {
            allBut(present);
        }
    }

    private static void removeAndClear(Map<TargetNode, List<byte[]>> page, int database)
            throws RetryLaterException, InterruptedException {
        for (Map.Entry<TargetNode, List<byte[]>> each : page.entrySet()) {
            each.getKey().connection().enter(database);
            remove(each.getKey(), each.getValue());
            each.getKey().connection().leave(database);
        }
        page.clear();
    }

    /** How many keys the target has, and how many of them {@link #allBut} would remove. */
    public record Count(long all, long lacking) {}

    /** Counts, and changes nothing. The temporary keys of a restore into the source do not count. */
    public Count count(KeyHashes present) throws RetryLaterException, InterruptedException {
        long[] all = {0};
        long[] lacking = {0};
        walk(-1, (primary, database, keys) -> {
                    keys.removeIf(key -> Staging.kind(key) != null);
                    all[0] += keys.size();
                    lacking[0] += keys.stream()
                            .filter(key -> present.lacks(database, ByteBuffer.wrap(key)))
                            .count();
                })
                .run();
        return new Count(all[0], lacking[0]);
    }

    /** Whether the target has no such key. Returns false if a few pages of a scan do not settle that. */
    public boolean findsNothing() throws RetryLaterException, InterruptedException {
        return isEmpty(FEW_PAGES);
    }

    /** Whether the target has such a key. Scans as far as needed. */
    public boolean findsSome() throws RetryLaterException, InterruptedException {
        return !isEmpty(Long.MAX_VALUE);
    }

    private boolean isEmpty(long mostPages) throws RetryLaterException, InterruptedException {
        boolean[] found = {false};
        KeyWalk walk = walk(-1, (primary, database, keys) -> found[0] |= !keys.isEmpty());
        boolean more = true;
        for (long page = 0; more && !found[0] && page < mostPages; page++) {
            more = walk.page();
        }
        return !more && !found[0];
    }

    /** Decides on the expiry time of a key. */
    public interface Times {
        /** The time to write in place of this one; negative to leave it. */
        long of(int database, byte[] key, long time);
    }

    /** The {@link Times} that remove the {@link ExpiryGrace#GRACE grace}. */
    public static long withoutGrace(int database, byte[] key, long time) {
        return ExpiryGrace.isGraced(time) ? ExpiryGrace.trueTime(time) : -1;
    }

    /** Changes expiry times, page by page. A key may come more than once. */
    public KeyWalk times(Times written) throws RetryLaterException, InterruptedException {
        return new KeyWalk(
                primaries,
                slots,
                selection,
                -1,
                true,
                (primary, database, keys) -> times(primary, database, keys, written));
    }

    /** Removes the grace from some keys in the selected database of one node. */
    public static void trueTimes(TargetNode primary, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        times(primary, -1, keys, Sweep::withoutGrace);
    }

    private static void times(TargetNode primary, int database, List<byte[]> keys, Times written)
            throws RetryLaterException, InterruptedException {
        if (keys.isEmpty()) {
            return;
        }
        long[] times = timesOf(primary, keys);
        List<byte[]> changed = new ArrayList<>();
        List<byte[]> newTimes = new ArrayList<>();
        for (int i = 0; i < times.length; i++) {
            long time = written.of(database, keys.get(i), times[i]);
            if (time >= 0) {
                changed.add(keys.get(i));
                newTimes.add(ascii(Long.toString(time)));
            }
        }
        call(primary, changed, PEXPIREAT, newTimes, reply -> {});
    }

    private static long[] timesOf(TargetNode primary, List<byte[]> keys)
            throws RetryLaterException, InterruptedException {
        ServerConnection node = primary.connection();
        ExpiryTimes expiries = node.expiries();
        long[] times = new long[keys.size()];
        if (expiries == ExpiryTimes.ABSOLUTE) {
            int[] index = {0};
            call(primary, keys, expiries.command(), null, reply -> times[index[0]++] = expiries.of(reply, 0));
        } else {
            List<ExpiryTimes.Asked> asked =
                    keys.stream().map(key -> expiries.ask(node, key)).toList();
            for (int i = 0; i < times.length; i++) {
                times[i] = asked.get(i).await();
            }
        }
        return times;
    }

    private KeyWalk walk(int only, KeyWalk.Step step) throws RetryLaterException, InterruptedException {
        return new KeyWalk(primaries, slots, selection, only, false, step);
    }

    private static void remove(TargetNode primary, List<byte[]> keys) throws RetryLaterException, InterruptedException {
        call(primary, keys, UNLINK, null, reply -> {});
    }

    /**
     * Sends a command for each of these keys, all at once, and waits for the replies.
     *
     * @param more the argument after each key; null for none
     */
    private static void call(
            TargetNode primary,
            List<byte[]> keys,
            byte[] command,
            @Nullable List<byte[]> more,
            Consumer<Reply> receiver)
            throws RetryLaterException, InterruptedException {
        if (keys.isEmpty()) {
            return;
        }
        // Removing the grace is not throttled. It starts over whenever the stream lags by a second,
        // and each throttled page would cause such a lag.
        boolean throttled = Arrays.equals(command, UNLINK);
        if (throttled) {
            primary.take(keys.size());
        }
        ByteBuf out = primary.link().buffer(64 * keys.size());
        for (int i = 0; i < keys.size(); i++) {
            Resp.header(out, '*', more == null ? 2 : 3);
            Resp.bulk(out, command);
            Resp.bulk(out, keys.get(i));
            if (more != null) {
                Resp.bulk(out, more.get(i));
            }
        }
        primary.send(
                out,
                keys.size(),
                reply -> {
                    if (reply instanceof Reply.Failure failure) {
                        primary.fail(new TargetNode.Trouble(
                                primary.node() + " answered " + new String(command, StandardCharsets.US_ASCII)
                                        + " with: " + failure.text(),
                                failure,
                                -1));
                    }
                    receiver.accept(reply);
                },
                throttled);
        primary.drain();
    }
}
