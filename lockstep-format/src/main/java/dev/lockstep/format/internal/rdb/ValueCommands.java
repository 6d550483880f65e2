package dev.lockstep.format.internal.rdb;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;

/** Turns an RDB value that is too large for one RESTORE payload into the commands that build it. Not thread-safe. */
final class ValueCommands {

    private static final int MAX_ARGUMENTS = 1024;
    private static final int MAX_COMMAND_BYTES = 64 << 10;
    private static final int FLAG_DELETED = 1;
    private static final int FLAG_SAME_FIELDS = 2;

    private final StoredValue value;
    private final byte[] key;
    private final long maxArgumentBytes;
    private final ConvertedValue.CommandSink commands;
    private final List<byte[]> pendingArguments = new ArrayList<>();
    private final List<List<byte[]>> expiries = new ArrayList<>();
    private long pendingBytes;
    private long persistentElements;

    ValueCommands(StoredValue value, byte[] key, long maxArgumentBytes, ConvertedValue.CommandSink commands) {
        this.value = value;
        this.key = key;
        this.maxArgumentBytes = maxArgumentBytes;
        this.commands = commands;
    }

    /**
     * Emits batched RPUSH, SADD, ZADD or HSET commands. Each is followed by the commands that set its elements' expiry times.
     *
     * @param supportsExpiry whether the target supports expiry times of elements
     * @param expiryMapper maps an element's expiry time to the time that is written
     */
    void buildCollection(boolean supportsExpiry, LongUnaryOperator expiryMapper)
            throws IOException, InterruptedException, RetryLaterException {
        String addCommand = addCommand();
        boolean isHash = value.type().family == RdbType.Family.HASH;
        ElementReader.forEach(value, (name, valueOrScore, expireAtMillis) -> {
            byte[] member = name.bytes();
            // ZADD takes the score before the member, but HSET takes the value after the field.
            if (valueOrScore != null && !isHash) {
                addArgument(valueOrScore.bytes());
            }
            addArgument(member);
            if (valueOrScore != null && isHash) {
                addArgument(valueOrScore.bytes());
            }
            if (supportsExpiry && expireAtMillis != ElementReader.NO_EXPIRY) {
                expiries.add(List.of(
                        ascii(isHash ? "HPEXPIREAT" : "SPEXPIREAT"),
                        key,
                        PackedCursor.toDecimal(expiryMapper.applyAsLong(expireAtMillis)),
                        ascii(isHash ? "FIELDS" : "MEMBERS"),
                        ascii("1"),
                        member));
            } else {
                persistentElements++;
            }
            if (pendingArguments.size() >= MAX_ARGUMENTS || pendingBytes >= MAX_COMMAND_BYTES) {
                send(addCommand);
            }
        });
        send(addCommand);
    }

    /** How many elements without an expiry time have been emitted. */
    long persistentElements() {
        return persistentElements;
    }

    private String addCommand() {
        return switch (value.type().family) {
            case LIST -> "RPUSH";
            case SET -> "SADD";
            case SORTED_SET -> "ZADD";
            case HASH -> "HSET";
            case STRING -> throw tooLarge("APPEND cannot build a string larger than that limit");
            case STREAM, OTHER -> throw tooLarge("this type cannot be written in parts");
        };
    }

    /**
     * Restores the consumer groups first, and then adds the messages. The groups cannot be built by commands: XCLAIM cannot make a deleted
     * message pending, and no command sets a consumer's times.
     *
     * @param groups the RESTORE payload of the stream without its messages
     * @param hasCounters whether both the value and the target have the stream counters of Redis 7.0
     */
    void buildStream(byte[] groups, boolean hasCounters) throws IOException, InterruptedException, RetryLaterException {
        commands.accept(List.of(ascii("RESTORE"), key, ascii("0"), groups));
        RdbWindow window = value.open();
        for (long nodes = window.readCount(); nodes > 0; nodes--) {
            ByteBuffer first =
                    ByteBuffer.wrap(LazyString.read(window, value.bytes()).bytes());
            if (first.capacity() != 2 * Long.BYTES) {
                throw new RdbDamageException("invalid stream ID of length " + first.capacity());
            }
            addStreamNode(
                    first.getLong(),
                    first.getLong(),
                    PackedCursor.listpack(LazyString.read(window, value.bytes()).bytes()));
        }
        window.readLength(); // the length
        addArgument(id(window.readLength(), window.readLength())); // the last ID, for the final XSETID
        if (hasCounters) {
            id(window.readLength(), window.readLength()); // skips the first ID, which the server derives itself
            addArgument(ascii("MAXDELETEDID"));
            addArgument(id(window.readLength(), window.readLength()));
            addArgument(ascii("ENTRIESADDED"));
            addArgument(PackedCursor.toDecimal(window.readLength()));
        }
        send("XSETID");
    }

    /**
     * Emits an XADD for each message in one listpack node of a stream. A message stores its ID as a difference to the node's, and omits its
     * field names if they are those of the node's first message.
     */
    private void addStreamNode(long millis, long sequence, PackedCursor node)
            throws InterruptedException, RetryLaterException {
        node.next(); // the count of messages
        node.next(); // the count of deleted ones
        List<byte[]> firstFields = new ArrayList<>();
        for (long left = node.nextNumber(); left > 0; left--) {
            firstFields.add(node.next());
        }
        node.next(); // the terminator
        while (node.hasNext()) {
            long flags = node.nextNumber();
            List<byte[]> message = new ArrayList<>();
            message.add(id(millis + node.nextNumber(), sequence + node.nextNumber()));
            if ((flags & FLAG_SAME_FIELDS) != 0) {
                for (byte[] field : firstFields) {
                    message.add(field);
                    message.add(node.next());
                }
            } else {
                for (long left = 2 * node.nextNumber(); left > 0; left--) {
                    message.add(node.next());
                }
            }
            node.next(); // how many entries the message took
            if ((flags & FLAG_DELETED) == 0) {
                message.forEach(this::addArgument);
                send("XADD");
                persistentElements++;
            }
        }
    }

    private void addArgument(byte[] argument) {
        if (argument.length > maxArgumentBytes) {
            throw tooLarge("a single element is " + argument.length + " bytes long");
        }
        pendingArguments.add(argument);
        pendingBytes += argument.length;
    }

    /** Emits the command with the key and the pending arguments, if there are any, and then the pending expiry commands. */
    private void send(String name) throws InterruptedException, RetryLaterException {
        if (!pendingArguments.isEmpty()) {
            List<byte[]> args = new ArrayList<>(List.of(ascii(name), key));
            args.addAll(pendingArguments);
            commands.accept(args);
        }
        for (List<byte[]> expiry : expiries) {
            commands.accept(expiry);
        }
        pendingArguments.clear();
        expiries.clear();
        pendingBytes = 0;
    }

    OperatorNeededException tooLarge(String reason) {
        return new OperatorNeededException(value.type() + " exceeds the target's payload limit of " + maxArgumentBytes
                + " bytes, and " + reason
                + ". Raise proto-max-bulk-len and client-query-buffer-limit on the target (Lockstep needs +config|get to"
                + " read them), or leave the key out with --exclude.");
    }

    private static byte[] id(long millis, long sequence) {
        return ascii(Long.toUnsignedString(millis) + "-" + Long.toUnsignedString(sequence));
    }

    private static byte[] ascii(String text) {
        return text.getBytes(US_ASCII);
    }
}
