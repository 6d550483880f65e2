package dev.lockstep.sync.internal.copy.keywise;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.internal.transfer.server.Reply;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A cheap fingerprint of the parts of a stream or HyperLogLog that can change without a key notification. It is computed from XINFO STREAM
 * FULL or from the HyperLogLog's header.
 *
 * @param digest the hash of the reply; null if the reply was incomplete, so that only a DUMP shows changes
 * @param maxPending the largest number of pending entries in one consumer group
 * @param bytes the approximate size of the reply to {@link #recheckCommand}
 */
record KeySummary(@Nullable Long digest, int maxPending, long bytes) {

    /* XCLAIM, or a second XREADGROUP, changes when and how often a pending entry was delivered, but no count. Only the FULL form of
     * XINFO STREAM shows that. Its COUNT must be high enough to list all pending entries, and it then returns as many of the stream's
     * entries.
     *
     * The digest leaves out the stream's entries, since the feeds report their changes. It also leaves out when a consumer was last
     * seen: each poll changes that time, and Redis does not replicate that change. */

    /** Stands for a key whose summary has not been read. */
    static final KeySummary NONE = new KeySummary(null, 0, 0);

    /** With more pending entries the query is no longer cheap. */
    private static final int PENDING_LIMIT = 256;

    /** Added to the last known count of pending entries for the next query's COUNT, in case there are more by then. */
    private static final int PENDING_HEADROOM = 32;

    /** PFCOUNT changes only the header. */
    private static final String LAST_BYTE_OF_HEADER = "15";

    private static final long RESP_OVERHEAD_BYTES = 8;

    /** The summary command for the key's next DUMP. Above {@link #PENDING_LIMIT} it uses COUNT 1, only to learn the pending count. */
    RespCommand commandForRead(DatabaseKey key, boolean isStream) {
        return summaryCommand(
                key, isStream, maxPending > PENDING_LIMIT ? 1 : Math.min(PENDING_LIMIT, maxPending + PENDING_HEADROOM));
    }

    /** The command whose reply has the same digest unless the key has changed. */
    RespCommand recheckCommand(DatabaseKey key, boolean isStream) {
        return summaryCommand(key, isStream, Math.max(1, maxPending));
    }

    private static RespCommand summaryCommand(DatabaseKey key, boolean isStream, int count) {
        return isStream
                ? RespCommand.of(
                        ascii("XINFO"), ascii("STREAM"), key.bytes(), ascii("FULL"), ascii("COUNT"), ascii(count))
                : RespCommand.of(ascii("GETRANGE"), key.bytes(), ascii("0"), ascii(LAST_BYTE_OF_HEADER));
    }

    /** @param reply the reply to either command; may be an error */
    static KeySummary of(Reply reply, SipHash hash) {
        hash.reset();
        // A bulk string is a HyperLogLog's header.
        if (reply instanceof Reply.Bulk) {
            long bytes = hashReply(reply, hash);
            hash.finish();
            return new KeySummary(hash.low(), 0, bytes);
        }
        if (!(reply.field("groups") instanceof Reply.Many groups)) {
            return NONE;
        }
        long bytes = hashFieldsExcept(reply, hash, "entries", "groups");
        long maxPending = 0;
        boolean isComplete = true;
        for (Reply group : groups.elements()) {
            long count = group.field("pel-count").number(-1);
            maxPending = Math.max(maxPending, count);
            isComplete &= count == group.field("pending").elements().size();
            bytes += hashFieldsExcept(group, hash, "consumers");
            for (Reply consumer : group.field("consumers").elements()) {
                bytes += hashFieldsExcept(consumer, hash, "seen-time");
            }
        }
        hash.finish();
        // The reply to a recheck will also have as many of the stream's entries as its COUNT.
        bytes += reply.field("entries").elements().stream()
                .limit(Math.max(1, maxPending))
                .mapToLong(KeySummary::sizeOf)
                .sum();
        return new KeySummary(isComplete ? hash.low() : null, (int) Math.min(maxPending, Integer.MAX_VALUE), bytes);
    }

    /** Hashes a list of names and values, without the named fields. Returns the approximate size of what it hashed. */
    private static long hashFieldsExcept(Reply fields, SipHash hash, String... except) {
        List<Reply> elements = fields.elements();
        long bytes = 0;
        hash.add(elements.size());
        for (int i = 0; i + 1 < elements.size(); i += 2) {
            if (!List.of(except).contains(String.valueOf(elements.get(i).string()))) {
                bytes += hashReply(elements.get(i), hash) + hashReply(elements.get(i + 1), hash);
            }
        }
        return bytes;
    }

    private static long hashReply(Reply reply, SipHash hash) {
        byte[] text = reply.bytes();
        // A length prefix keeps different structures apart. It is negative for anything but a string.
        hash.add(text == null ? -1 - reply.elements().size() : text.length);
        if (text == null) {
            hash.add(reply.number(Long.MIN_VALUE));
        } else {
            hash.add(ByteBuffer.wrap(text));
        }
        long bytes = RESP_OVERHEAD_BYTES + (text == null ? 0 : text.length);
        for (Reply element : reply.elements()) {
            bytes += hashReply(element, hash);
        }
        return bytes;
    }

    private static long sizeOf(Reply reply) {
        byte[] text = reply.bytes();
        return RESP_OVERHEAD_BYTES
                + (text == null ? 0 : text.length)
                + reply.elements().stream().mapToLong(KeySummary::sizeOf).sum();
    }
}
