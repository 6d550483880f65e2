package dev.lockstep.sync.internal.keywise;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SipHash;
import dev.lockstep.sync.internal.keywise.CommandCounts.Unreported;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.source.DumpCost;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The keys that can change without a report of a feed: streams and HyperLogLogs. When the source's command counts show such a change, the
 * copy asks for the {@link Summary} of each, reads those that differ, and needs no round. Confined to one thread.
 */
final class SilentlyChangingKeys {

    private static final int OVERHEAD = 220;
    private static final int STRING = 0;
    private static final Set<Integer> EARLY_STREAMS = Set.of(15, 19, 21);

    /** The streams of Redis 8.6. Each later type may be a form of streams too, and reading a key in vain does no harm. */
    private static final int FIRST_LATER_TYPE = 26;

    private static final byte[] HYLL = ascii("HYLL");

    /** The magic word stands this early in a payload, even in a compressed one. */
    private static final int HEAD = 20;

    /** A summary of this length is worth asking for even if the key is shorter, since the target is then spared a write. */
    private static final int SHORT_SUMMARY = 4 << 10;

    /**
     * @param summary from the transaction that read the key last. One from before or after could miss a change that was undone.
     * @param isCheap whether the summary tells of each change, for less than a read costs
     */
    private record Known(Unreported kind, Summary summary, boolean isCheap) {}

    private final long mostBytes;
    private final SipHash hash;
    private final Map<DatabaseKey, Known> keys = new HashMap<>();
    private final Set<Unreported> incomplete = new HashSet<>();
    private long bytes;

    SilentlyChangingKeys(long mostBytes, SipHash hash) {
        this.mostBytes = mostBytes;
        this.hash = hash;
    }

    /**
     * Notes what a key holds now. Returns whether that is a stream or a HyperLogLog.
     *
     * @param answer to {@link #askWithRead}
     */
    boolean note(DatabaseKey key, byte @Nullable [] payload, Reply answer) {
        int weight = OVERHEAD + key.name().remaining();
        bytes -= keys.remove(key) == null ? 0 : weight;
        Unreported kind = payload == null ? null : kindOf(payload);
        if (payload == null || kind == null) {
            return false;
        }
        if (bytes + weight > mostBytes) {
            incomplete.add(kind);
        } else {
            Summary summary = Summary.of(answer, hash);
            boolean isCheap = summary.digest() != null
                    && summary.bytes() <= Math.min(DumpCost.LARGE_BYTES, Math.max(SHORT_SUMMARY, payload.length));
            keys.put(key, new Known(kind, summary, isCheap));
            bytes += weight;
        }
        return true;
    }

    /** What to ask together with a read of the key; null unless it was a stream or a HyperLogLog at the last one. */
    @Nullable
    CommandWords askWithRead(DatabaseKey key) {
        Known known = keys.get(key);
        return known == null ? null : known.summary().askWithRead(key, known.kind() == Unreported.STREAMS);
    }

    /** The question for {@link #isUnchanged}; null if only a read shows that. */
    @Nullable
    CommandWords askAgain(DatabaseKey key) {
        Known known = keys.get(key);
        return known == null || !known.isCheap()
                ? null
                : known.summary().askAgain(key, known.kind() == Unreported.STREAMS);
    }

    /** About how long the answer to {@link #askAgain} is. */
    long summaryBytes(DatabaseKey key) {
        Known known = keys.get(key);
        return known == null ? 0 : known.summary().bytes();
    }

    /** Whether the key is as it was last read, but for changes that a feed reports. */
    boolean isUnchanged(DatabaseKey key, Reply answer) {
        Known known = keys.get(key);
        Long digest = Summary.of(answer, hash).digest();
        return known != null && digest != null && digest.equals(known.summary().digest());
    }

    /** Whether it remembers all such keys. */
    boolean isComplete() {
        return incomplete.isEmpty();
    }

    static boolean isString(byte[] payload) {
        return payload[0] == STRING;
    }

    private static @Nullable Unreported kindOf(byte[] payload) {
        if (isString(payload)) {
            for (int at = 1; at < HEAD && at + HYLL.length <= payload.length; at++) {
                if (Arrays.equals(payload, at, at + HYLL.length, HYLL, 0, HYLL.length)) {
                    return Unreported.HYPERLOGLOGS;
                }
            }
            return null;
        }
        int type = payload[0] & 0xff;
        return EARLY_STREAMS.contains(type) || type >= FIRST_LATER_TYPE ? Unreported.STREAMS : null;
    }

    /** Suspects all keys of a kind. Returns false if there were too many to remember, so that only a round finds them all. */
    boolean mark(Unreported kind, Marks marks) {
        keys.forEach((key, known) -> {
            if (known.kind() == kind) {
                marks.suspect(key);
            }
        });
        return !incomplete.contains(kind);
    }
}
