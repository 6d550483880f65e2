package dev.lockstep.sync.internal.rdb;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;

/** Turns a value that is too large for one payload into the commands that build it. Not thread-safe. */
final class ValueCommands {

    private static final int MOST_WORDS = 1024;
    private static final int MOST_BYTES = 64 << 10;
    private static final int DELETED = 1;
    private static final int SAME_FIELDS = 2;

    private final StoredValue value;
    private final byte[] key;
    private final long longest;
    private final Conversion.Commands commands;
    private final List<byte[]> gathered = new ArrayList<>();
    private final List<List<byte[]>> expiries = new ArrayList<>();
    private long gatheredBytes;

    ValueCommands(StoredValue value, byte[] key, long longest, Conversion.Commands commands) {
        this.value = value;
        this.key = key;
        this.longest = longest;
        this.commands = commands;
    }

    /**
     * @param timed whether the target lets elements expire
     * @param times gives the expiry time that is written for each
     */
    void collection(boolean timed, LongUnaryOperator times)
            throws IOException, InterruptedException, RetryLaterException {
        String addCommand = addCommand();
        boolean isHash = value.type().family == RdbType.Family.HASH;
        Elements.of(value, (name, valueOrScore, expireAt) -> {
            byte[] member = name.bytes();
            if (valueOrScore != null && !isHash) {
                gather(valueOrScore.bytes());
            }
            gather(member);
            if (valueOrScore != null && isHash) {
                gather(valueOrScore.bytes());
            }
            if (timed && expireAt != Elements.NEVER) {
                expiries.add(List.of(
                        word(isHash ? "HPEXPIREAT" : "SPEXPIREAT"),
                        key,
                        Packed.digits(times.applyAsLong(expireAt)),
                        word(isHash ? "FIELDS" : "MEMBERS"),
                        word("1"),
                        member));
            }
            if (gathered.size() >= MOST_WORDS || gatheredBytes >= MOST_BYTES) {
                send(addCommand);
            }
        });
        send(addCommand);
    }

    private String addCommand() {
        return switch (value.type().family) {
            case LIST -> "RPUSH";
            case SET -> "SADD";
            case SORTED_SET -> "ZADD";
            case HASH -> "HSET";
            case STRING -> throw tooLarge("APPEND has the same limit");
            case STREAM, OTHER -> throw tooLarge("sync cannot build this type by commands");
        };
    }

    /**
     * Restores the groups first and adds the messages then. XCLAIM could not make a deleted message pending, and no command sets
     * the times of a consumer.
     *
     * @param groups the payload of the stream without its messages
     * @param counters whether both the value and the target have those of Redis 7.0
     */
    void stream(byte[] groups, boolean counters) throws IOException, InterruptedException, RetryLaterException {
        commands.take(List.of(word("RESTORE"), key, word("0"), groups));
        RdbWindow window = value.open();
        for (long nodes = window.count(); nodes > 0; nodes--) {
            ByteBuffer first = ByteBuffer.wrap(Piece.read(window, value.bytes()).bytes());
            if (first.capacity() != 2 * Long.BYTES) {
                throw new RdbDamageException("an ID of a stream has " + first.capacity() + " bytes");
            }
            node(
                    first.getLong(),
                    first.getLong(),
                    Packed.listpack(Piece.read(window, value.bytes()).bytes()));
        }
        window.number(); // the length
        gather(id(window.number(), window.number()));
        if (counters) {
            id(window.number(), window.number()); // the first ID, which the server has noted by itself
            gather(word("MAXDELETEDID"));
            gather(id(window.number(), window.number()));
            gather(word("ENTRIESADDED"));
            gather(Packed.digits(window.number()));
        }
        send("XSETID");
    }

    /** A node begins with two counts and the fields of its first message. The IDs in it count from that of the node. */
    private void node(long millis, long sequence, Packed node) throws InterruptedException, RetryLaterException {
        node.next();
        node.next();
        List<byte[]> usual = new ArrayList<>();
        for (long left = node.nextNumber(); left > 0; left--) {
            usual.add(node.next());
        }
        node.next();
        while (node.hasNext()) {
            long flags = node.nextNumber();
            List<byte[]> message = new ArrayList<>();
            message.add(id(millis + node.nextNumber(), sequence + node.nextNumber()));
            if ((flags & SAME_FIELDS) != 0) {
                for (byte[] field : usual) {
                    message.add(field);
                    message.add(node.next());
                }
            } else {
                for (long left = 2 * node.nextNumber(); left > 0; left--) {
                    message.add(node.next());
                }
            }
            node.next(); // how many entries the message took
            if ((flags & DELETED) == 0) {
                message.forEach(this::gather);
                send("XADD");
            }
        }
    }

    private void gather(byte[] word) {
        if (word.length > longest) {
            throw tooLarge("one of its elements alone has " + word.length + " bytes");
        }
        gathered.add(word);
        gatheredBytes += word.length;
    }

    private void send(String name) throws InterruptedException, RetryLaterException {
        if (!gathered.isEmpty()) {
            List<byte[]> words = new ArrayList<>(List.of(word(name), key));
            words.addAll(gathered);
            commands.take(words);
        }
        for (List<byte[]> expiry : expiries) {
            commands.take(expiry);
        }
        gathered.clear();
        expiries.clear();
        gatheredBytes = 0;
    }

    OperatorNeededException tooLarge(String why) {
        return new OperatorNeededException(value.type() + " needs a payload of more than the " + longest
                + " bytes that the target takes, and " + why
                + ". Raise proto-max-bulk-len and client-query-buffer-limit at the target and grant +config|get there, or"
                + " leave the key out with --exclude.");
    }

    private static byte[] id(long millis, long sequence) {
        return word(Long.toUnsignedString(millis) + "-" + Long.toUnsignedString(sequence));
    }

    private static byte[] word(String text) {
        return text.getBytes(US_ASCII);
    }
}
