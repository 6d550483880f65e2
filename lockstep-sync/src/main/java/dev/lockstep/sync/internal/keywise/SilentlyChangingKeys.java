package dev.lockstep.sync.internal.keywise;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.CommandCounts.Unreported;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The keys that can change without a report of a feed: streams and HyperLogLogs. When the source's command counts show such a change, the
 * copy reads these keys, and needs no round. Confined to one thread.
 */
final class SilentlyChangingKeys {

    private static final int OVERHEAD = 150;
    private static final int STRING = 0;
    private static final Set<Integer> EARLY_STREAMS = Set.of(15, 19, 21);

    /** The streams of Redis 8.6. Each later type may be a form of streams too, and reading a key in vain does no harm. */
    private static final int FIRST_LATER_TYPE = 26;

    private static final byte[] HYLL = ascii("HYLL");

    /** The magic word stands this early in a payload, even in a compressed one. */
    private static final int HEAD = 20;

    private final long mostBytes;
    private final Map<DatabaseKey, Unreported> keys = new HashMap<>();
    private final Set<Unreported> incomplete = new HashSet<>();
    private long bytes;

    SilentlyChangingKeys(long mostBytes) {
        this.mostBytes = mostBytes;
    }

    /** Notes what a key holds now. Returns whether that is a stream or a HyperLogLog. */
    boolean note(DatabaseKey key, byte @Nullable [] payload) {
        int weight = OVERHEAD + key.name().remaining();
        bytes -= keys.remove(key) == null ? 0 : weight;
        Unreported kind = payload == null ? null : kindOf(payload);
        if (kind != null && bytes + weight > mostBytes) {
            incomplete.add(kind);
        } else if (kind != null) {
            keys.put(key, kind);
            bytes += weight;
        }
        return kind != null;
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

    /** Marks all keys of a kind. Returns false if there were too many to remember, so that only a round finds them all. */
    boolean mark(Unreported kind, Marks marks) {
        keys.forEach((key, kindOfKey) -> {
            if (kindOfKey == kind) {
                marks.add(key);
            }
        });
        return !incomplete.contains(kind);
    }
}
