package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.rdb.ValueSize;
import java.util.Arrays;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/** Estimates how much memory a load takes at its peak in one server. It needs no server. Confined to one thread. */
final class MemoryNeed {

    /* The sizes of the keys are kept in a table of a fixed length. Keys that share a place add up, and a command that may shrink one of
     * them clears the place. So the sum is never more than the truth, however many keys there are. */

    /** No release needs less for a key, besides its name and its value. */
    private static final int KEY = 32;

    /** What an element takes more if the server does not pack it with the others. */
    private static final int UNPACKED = 12;

    /** An entry of a hash table, with its share of the table. */
    private static final int ENTRY = 28;

    /** The head of a value. Small numbers share theirs. */
    private static final int OBJECT = 16;

    /** What a member of a sorted set takes at least for its score and its place in the order. */
    private static final int RANK = 16;

    /** What servers commonly take for a key or an element beyond the least. */
    private static final int USUAL = 40;

    private final long[] sizes;
    private final boolean hasEntries;
    private final long mostPacked;
    private final boolean compressesLists;
    private long sum;
    private long peak;

    /** The bytes that were probably added besides {@link #sum}. */
    private long likelyExtra;

    private long likelyPeak;

    /**
     * @param places the length of the table
     * @param mostPacked how many elements the server packs into one piece at most
     * @param compressesLists whether it may do so
     * @param hasEntries whether it allocates an entry for each key of a hash table, as Redis does before 8.2
     */
    MemoryNeed(int places, long mostPacked, boolean compressesLists, boolean hasEntries) {
        this.hasEntries = hasEntries;
        this.sizes = new long[places];
        this.mostPacked = mostPacked;
        this.compressesLists = compressesLists;
    }

    /** The load takes at least so many bytes. */
    long least() {
        return Math.max(peak, sum);
    }

    /** What some files need at their peak and at their end, at least and probably. */
    record Bytes(long least, long leastAtEnd, long likely, long likelyAtEnd) {
        static final Bytes NONE = new Bytes(0, 0, 0, 0);

        /** With other files that are loaded after these. */
        Bytes then(Bytes next) {
            return new Bytes(
                    Math.max(least, leastAtEnd + next.least),
                    leastAtEnd + next.leastAtEnd,
                    Math.max(likely, likelyAtEnd + next.likely),
                    likelyAtEnd + next.likelyAtEnd);
        }
    }

    /** Returns the memory that the files so far need. The next files have other keys, so their count starts from zero. */
    Bytes end() {
        Bytes bytes = new Bytes(least(), sum, likely(), sum + sum / 4 + likelyExtra);
        flush();
        peak = 0;
        likelyPeak = 0;
        return bytes;
    }

    /** It may well take so many. */
    long likely() {
        return Math.max(likelyPeak, sum + sum / 4 + likelyExtra);
    }

    /** A server compares its memory with its limit before a write, so only a size that outlasts a command counts. */
    private void beforeWrite() {
        peak = least();
        likelyPeak = likely();
    }

    /** A key of a snapshot. */
    void value(byte[] key, ValueSize size, boolean expires) {
        boolean isSure = !(size.kind() == ValueSize.Kind.LIST && compressesLists);
        long unpacked = switch (size.kind()) {
            case HASH -> hasEntries ? ENTRY : UNPACKED;
            case SORTED_SET -> hasEntries ? ENTRY + RANK + 3 * Long.BYTES : UNPACKED + RANK;
            case LIST, OTHER -> UNPACKED;
        };
        long expiry = !expires ? 0 : hasEntries ? ENTRY : Long.BYTES;
        add(
                key,
                ofKey(key, isSure ? size.bytes() : 0)
                        + expiry
                        + (size.elements() > mostPacked ? unpacked * size.elements() : 0));
        likelyExtra += USUAL + (isSure ? 0 : size.bytes()) + (size.elements() > 128 ? USUAL * size.elements() : 0);
    }

    private long ofKey(byte[] key, long value) {
        return key.length + value + (hasEntries ? ENTRY + (value > 0 ? OBJECT : 0) : KEY);
    }

    /** A command in its {@link PlainForm}. */
    void command(CommandWords words) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null) {
            IntStream.range(1, words.count()).forEach(word -> clear(words.bytes(word)));
            return;
        }
        int[] keys = command.keys().ifAny(words);
        if (keys.length == 0) {
            return;
        }
        byte[] key = words.bytes(keys[0]);
        switch (command) {
            case SET, MSET, MSETEX ->
                Arrays.stream(keys).forEach(place -> set(words.bytes(place), text(words, place + 1, place + 2)));
            case RESTORE -> set(key, words.view(3).remaining() / 4);
            case HSET, HMSET, SADD -> {
                // The key has these elements now. It may have had them before.
                likelyExtra += sizes[place(key)] == 0 ? 0 : words.bytes() - key.length + USUAL;
                set(key, text(words, 2, words.count()));
            }
            case APPEND -> grow(key, text(words, 2, 3));
            case RPUSH, LPUSH -> {
                grow(key, compressesLists ? 0 : text(words, 2, words.count()));
                likelyExtra += compressesLists ? text(words, 2, words.count()) : 0;
            }
            case XADD -> {
                if (words.is(2, "MAXLEN") || words.is(2, "MINID") || words.is(2, "NOMKSTREAM")) {
                    clear(key);
                } else {
                    grow(key, text(words, words.count() - 1, words.count()));
                }
            }
            case ZADD, GEOADD -> likelyExtra += words.bytes() - key.length + USUAL;
            case PEXPIREAT, HPEXPIREAT, HPERSIST, SETRANGE, SETBIT, XCLAIM, XACK, XGROUP_CREATE, XGROUP_SETID -> {}
            case HDEL, SREM, ZREM -> {
                likelyExtra = Math.max(0, likelyExtra - (words.bytes() - key.length + USUAL));
                clear(key);
            }
            default -> Arrays.stream(keys).forEach(place -> clear(words.bytes(place)));
        }
    }

    /** Any key may be gone. */
    void flush() {
        if (sum > 0) {
            Arrays.fill(sizes, 0);
        }
        sum = 0;
        likelyExtra = 0;
    }

    private static long text(CommandWords words, int from, int to) {
        long bytes = 0;
        for (int i = from; i < to; i++) {
            bytes += ValueSize.ofText(words.view(i));
        }
        return bytes;
    }

    private void set(byte[] key, long bytes) {
        beforeWrite();
        clear(key);
        add(key, ofKey(key, bytes));
    }

    private void grow(byte[] key, long bytes) {
        add(key, bytes + (sizes[place(key)] == 0 ? KEY + key.length : 0));
    }

    private void add(byte[] key, long bytes) {
        beforeWrite();
        sizes[place(key)] += bytes;
        sum += bytes;
    }

    private void clear(byte[] key) {
        int place = place(key);
        sum -= sizes[place];
        sizes[place] = 0;
    }

    /** The database does not count, since SWAPDB would change it. */
    private int place(byte[] key) {
        CRC32C hash = new CRC32C();
        hash.update(key);
        return (int) (hash.getValue() % sizes.length);
    }
}
