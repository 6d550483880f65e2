package dev.lockstep.sync.internal.copy.keywise;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.internal.copy.keywise.CommandCounts.Unreported;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.source.DumpCost;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the keys that can change without a notification: streams (as by XACK) and HyperLogLogs (by PFCOUNT). When the source's command
 * statistics show such a command, a key-by-key copy fetches a cheap {@link KeySummary} of each key, and copies only those that differ. That
 * avoids a full scan. Confined to one thread.
 */
final class SilentlyChangingKeys {

    private static final int ENTRY_OVERHEAD_BYTES = 220;
    /** The first byte of a DUMP payload is the value's RDB type. A HyperLogLog is a string that begins with HYLL. */
    private static final int RDB_TYPE_STRING = 0;

    private static final Set<Integer> RDB_STREAM_TYPES = Set.of(15, 19, 21);

    /** The RDB type of streams in Redis 8.6. All higher types are treated as streams too: they may be, and a needless read does no harm. */
    private static final int FIRST_RECENT_RDB_TYPE = 26;

    private static final byte[] HYLL = ascii("HYLL");

    /** HYLL appears within this many bytes of a payload, even a compressed one. */
    private static final int MAGIC_SEARCH_BYTES = 20;

    /** A summary up to this size is worth fetching even if the value is smaller, since it saves a write to the target. */
    private static final int SHORT_SUMMARY_BYTES = 4 << 10;

    /**
     * The state of a key at its last read.
     *
     * @param kind STREAMS or HYPERLOGLOGS
     * @param summary fetched in the same transaction as the value; a separate fetch could miss a change that was later undone
     * @param isCheap whether the summary reveals every change, and costs less than reading the value
     */
    private record TrackedKey(Unreported kind, KeySummary summary, boolean isCheap) {}

    private final long maxBytes;
    private final SipHash hash;
    private final Map<DatabaseKey, TrackedKey> keys = new HashMap<>();
    private final Set<Unreported> overflowedKinds = new HashSet<>();
    private long usedBytes;

    SilentlyChangingKeys(long maxBytes, SipHash hash) {
        this.maxBytes = maxBytes;
        this.hash = hash;
    }

    /** Tracks a key that was just read if it is a stream or a HyperLogLog, and forgets it otherwise. Returns whether it is one. */
    boolean onKeyRead(DatabaseKey key, byte @Nullable [] payload, Reply summaryReply) {
        int entryBytes = ENTRY_OVERHEAD_BYTES + key.name().remaining();
        usedBytes -= keys.remove(key) == null ? 0 : entryBytes;
        Unreported kind = payload == null ? null : kindOf(payload);
        if (payload == null || kind == null) {
            return false;
        }
        if (usedBytes + entryBytes > maxBytes) {
            overflowedKinds.add(kind);
        } else {
            KeySummary summary = KeySummary.of(summaryReply, hash);
            boolean isCheap = summary.digest() != null
                    && summary.bytes() <= Math.min(DumpCost.LARGE_BYTES, Math.max(SHORT_SUMMARY_BYTES, payload.length));
            keys.put(key, new TrackedKey(kind, summary, isCheap));
            usedBytes += entryBytes;
        }
        return true;
    }

    /** The command to send with the key's DUMP; null unless it was a stream or a HyperLogLog when last read. */
    @Nullable
    RespCommand summaryCommandForRead(DatabaseKey key) {
        TrackedKey tracked = keys.get(key);
        return tracked == null ? null : tracked.summary().commandForRead(key, tracked.kind() == Unreported.STREAMS);
    }

    /** The command whose reply {@link #isUnchanged} takes; null if only a full read can tell. */
    @Nullable
    RespCommand recheckCommand(DatabaseKey key) {
        TrackedKey tracked = keys.get(key);
        return tracked == null || !tracked.isCheap()
                ? null
                : tracked.summary().recheckCommand(key, tracked.kind() == Unreported.STREAMS);
    }

    /** The approximate size of the reply to {@link #recheckCommand}. */
    long summaryBytes(DatabaseKey key) {
        TrackedKey tracked = keys.get(key);
        return tracked == null ? 0 : tracked.summary().bytes();
    }

    /** Whether the key's summary is the same as at the last read. This need not detect changes for which the source sends notifications. */
    boolean isUnchanged(DatabaseKey key, Reply summaryReply) {
        TrackedKey tracked = keys.get(key);
        Long digest = KeySummary.of(summaryReply, hash).digest();
        return tracked != null
                && digest != null
                && digest.equals(tracked.summary().digest());
    }

    /** Whether all streams and HyperLogLogs have fitted into the memory limit. */
    boolean isComplete() {
        return overflowedKinds.isEmpty();
    }

    static boolean isString(byte[] payload) {
        return payload[0] == RDB_TYPE_STRING;
    }

    private static @Nullable Unreported kindOf(byte[] payload) {
        if (isString(payload)) {
            for (int index = 1; index < MAGIC_SEARCH_BYTES && index + HYLL.length <= payload.length; index++) {
                if (Arrays.equals(payload, index, index + HYLL.length, HYLL, 0, HYLL.length)) {
                    return Unreported.HYPERLOGLOGS;
                }
            }
            return null;
        }
        int type = payload[0] & 0xff;
        return RDB_STREAM_TYPES.contains(type) || type >= FIRST_RECENT_RDB_TYPE ? Unreported.STREAMS : null;
    }

    /** Queues all keys of a kind as possibly changed. Returns false if there were too many to track, so that a round is needed. */
    boolean queueAllOfKind(Unreported kind, DirtyKeyQueue dirtyKeys) {
        keys.forEach((key, tracked) -> {
            if (tracked.kind() == kind) {
                dirtyKeys.addSuspected(key);
            }
        });
        return !overflowedKinds.contains(kind);
    }
}
