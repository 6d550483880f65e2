package dev.lockstep.sync.internal.keywise;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SipHash;
import dev.lockstep.sync.internal.server.Reply;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a cheap question shows of a stream or a HyperLogLog: all of it that can change without a report of a feed.
 *
 * @param digest of the answer; null if the answer does not show all that, so that only a DUMP does
 * @param pending the most entries that are pending in one group
 * @param bytes about how long the answer to {@link #askAgain} is
 */
record Summary(@Nullable Long digest, int pending, long bytes) {

    /* Only XINFO STREAM FULL shows when and how often each pending entry was delivered, which XCLAIM or a second XREADGROUP change
     * without changing any count. Its COUNT limits the pending entries and the stream's entries alike.
     *
     * The digest leaves out the entries, whose changes the feeds report, and when a consumer was last seen. Each poll changes that
     * time, and a primary does not tell its replicas of it either. */

    static final Summary NONE = new Summary(null, 0, 0);

    /** With more pending entries the question is not cheap. */
    private static final int MOST_PENDING = 256;

    /** So many more entries than last time may be pending at a read. */
    private static final int ROOM = 32;

    /** PFCOUNT changes only the header. */
    private static final String LAST_BYTE_OF_HEADER = "15";

    /** What a word of a reply takes beside its text. */
    private static final long FRAME = 8;

    /** The question that goes with a read of the key, of which this was the last summary. */
    CommandWords askWithRead(DatabaseKey key, boolean isStream) {
        return question(key, isStream, pending > MOST_PENDING ? 1 : Math.min(MOST_PENDING, pending + ROOM));
    }

    /** The question whose answer has the same digest unless the key has changed. */
    CommandWords askAgain(DatabaseKey key, boolean isStream) {
        return question(key, isStream, Math.max(1, pending));
    }

    private static CommandWords question(DatabaseKey key, boolean isStream, int count) {
        return isStream
                ? CommandWords.of(
                        ascii("XINFO"),
                        ascii("STREAM"),
                        key.bytes(),
                        ascii("FULL"),
                        ascii("COUNT"),
                        ascii(Integer.toString(count)))
                : CommandWords.of(ascii("GETRANGE"), key.bytes(), ascii("0"), ascii(LAST_BYTE_OF_HEADER));
    }

    /** @param answer to one of the two questions; it may be an error */
    static Summary of(Reply answer, SipHash hash) {
        hash.reset();
        if (answer instanceof Reply.Bulk) {
            long bytes = add(answer, hash);
            hash.finish();
            return new Summary(hash.low(), 0, bytes);
        }
        if (!(answer.field("groups") instanceof Reply.Many groups)) {
            return NONE;
        }
        long bytes = addFields(answer, hash, "entries", "groups");
        long pending = 0;
        boolean showsAll = true;
        for (Reply group : groups.elements()) {
            long count = group.field("pel-count").number(-1);
            pending = Math.max(pending, count);
            showsAll &= count == group.field("pending").elements().size();
            bytes += addFields(group, hash, "consumers");
            for (Reply consumer : group.field("consumers").elements()) {
                bytes += addFields(consumer, hash, "seen-time");
            }
        }
        hash.finish();
        bytes += answer.field("entries").elements().stream()
                .limit(Math.max(1, pending))
                .mapToLong(Summary::length)
                .sum();
        return new Summary(showsAll ? hash.low() : null, (int) Math.min(pending, Integer.MAX_VALUE), bytes);
    }

    /** Returns the length of what it has added. */
    private static long addFields(Reply fields, SipHash hash, String... except) {
        List<Reply> words = fields.elements();
        long bytes = 0;
        hash.add(words.size());
        for (int i = 0; i + 1 < words.size(); i += 2) {
            if (!List.of(except).contains(String.valueOf(words.get(i).string()))) {
                bytes += add(words.get(i), hash) + add(words.get(i + 1), hash);
            }
        }
        return bytes;
    }

    private static long add(Reply reply, SipHash hash) {
        byte[] text = reply.bytes();
        hash.add(text == null ? -1 - reply.elements().size() : text.length);
        if (text == null) {
            hash.add(reply.number(Long.MIN_VALUE));
        } else {
            hash.add(ByteBuffer.wrap(text));
        }
        long bytes = FRAME + (text == null ? 0 : text.length);
        for (Reply element : reply.elements()) {
            bytes += add(element, hash);
        }
        return bytes;
    }

    private static long length(Reply reply) {
        byte[] text = reply.bytes();
        return FRAME
                + (text == null ? 0 : text.length)
                + reply.elements().stream().mapToLong(Summary::length).sum();
    }
}
