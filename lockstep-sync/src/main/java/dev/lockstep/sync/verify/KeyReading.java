package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.HashKey;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads one key on one side, in rounds: its type and expiry, its size, then its value. Not thread-safe.
 *
 * @param <E> what takes the elements
 */
final class KeyReading<E extends ElementSink> {

    private static final Map<String, String> LENGTH =
            Map.of("list", "LLEN", "set", "SCARD", "hash", "HLEN", "zset", "ZCARD", "stream", "XLEN");

    /** How many elements one reading deduplicates. */
    private static final int SHARE = 200_000;

    private final byte[] key;
    private final HashKey hashKey;
    private final Function<HashKey, E> sinks;
    private final boolean withValue;

    private @Nullable String type;
    private long expiry;
    private boolean relative;
    private Expiry expires = Expiry.NEVER;
    private long readAt;

    private boolean sized;
    private long length;
    private long bytes;
    private @Nullable Content content;
    private E elements;
    private int share;
    private int shares;
    private boolean unreadable;

    private KeyReading(byte[] key, HashKey hashKey, Function<HashKey, E> sinks, boolean withValue) {
        this.key = key;
        this.hashKey = hashKey;
        this.sinks = sinks;
        this.withValue = withValue;
        this.elements = sinks.apply(hashKey);
    }

    /** @param sinks makes what takes the elements; asked again when they have to be read again */
    static <E extends ElementSink> KeyReading<E> of(byte[] key, HashKey hashKey, Function<HashKey, E> sinks) {
        return new KeyReading<>(key, hashKey, sinks, true);
    }

    /** Reads only whether there is such a key. */
    static KeyReading<ElementSink> ofPresence(byte[] key, HashKey hashKey) {
        return new KeyReading<>(key, hashKey, unused -> ElementSink.NONE, false);
    }

    /** A new reading of the same key. */
    KeyReading<E> fresh() {
        return new KeyReading<>(key, hashKey, sinks, withValue);
    }

    byte[] key() {
        return key;
    }

    /** The next commands, once the previous ones are answered; empty when everything was read. */
    List<ReadCommand> next(ServerTraits traits, Allowance allowed) {
        if (type == null) {
            relative = !traits.absoluteExpiry();
            ReadCommand ofType = ReadCommand.of((text, depth, index) -> type = ReadConnection.text(text), "TYPE", key);
            return withValue
                    ? List.of(
                            ofType,
                            ReadCommand.of(number(reply -> expiry = reply), relative ? "PTTL" : "PEXPIRETIME", key))
                    : List.of(ofType);
        }
        if (!withValue || isAbsent() || unreadable) {
            return List.of();
        }
        if (!sized) {
            sized = true;
            if (!type.equals("string")) {
                return sizes(type);
            }
        }
        if (content == null) {
            content = content(type, traits, elements);
            if (unreadable) {
                return List.of();
            }
        }
        List<ReadCommand> commands = content.next(allowed);
        if (!commands.isEmpty()) {
            return commands;
        }
        if (shares == 0 && content.mayHaveDuplicates()) {
            shares = (int) Math.min(Integer.MAX_VALUE, 1 + length / SHARE);
            elements = sinks.apply(hashKey);
            return readNextShare(traits, allowed);
        }
        if (share + 1 < shares) {
            share++;
            return readNextShare(traits, allowed);
        }
        return List.of();
    }

    private List<ReadCommand> readNextShare(ServerTraits traits, Allowance allowed) {
        content = content(String.valueOf(type), traits, new Distinct(elements, share, shares));
        return content.next(allowed);
    }

    private List<ReadCommand> sizes(String typeName) {
        length = 1;
        bytes = 0;
        List<ReadCommand> commands = new ArrayList<>();
        String command = LENGTH.get(typeName);
        if (command != null) {
            commands.add(ReadCommand.of(number(reply -> length = reply), command, key));
        }
        commands.add(ReadCommand.ifAllowed(number(reply -> bytes = reply), "MEMORY", "USAGE", key));
        return commands;
    }

    private Content content(String typeName, ServerTraits traits, ElementSink sink) {
        Size size = Size.of(length, bytes);
        ElementHasher to = new ElementHasher(hashKey, sink);
        return switch (typeName) {
            case "string" -> new StringContent(key, to);
            case "list" -> new OrderedContent(key, false, size, to);
            case "set" -> new UnorderedContent(key, false, false, size, to);
            case "hash" -> new UnorderedContent(key, true, traits.fieldExpiry(), size, to);
            case "zset" -> new OrderedContent(key, true, size, to);
            case "stream" -> new StreamContent(key, traits, size, to);
            default -> {
                unreadable = size.bytes() > OpaqueContent.MOST_BYTES;
                yield new OpaqueContent(key, size, to);
            }
        };
    }

    private static StreamedReply.Tokens number(LongConsumer consumer) {
        return new StreamedReply.Tokens() {
            @Override
            public void text(@Nullable ByteBuffer text, int depth, int index) {
                consumer.accept(0); // a null: there is no such key any more
            }

            @Override
            public void number(long number, int depth, int index) {
                consumer.accept(number);
            }
        };
    }

    /** Whether the server's clock must be read before and after the next commands. */
    boolean wantsClock() {
        return withValue && type == null;
    }

    /** What the server's clock said in milliseconds, before and after it was asked for the expiry. */
    void clock(long before, long after) {
        readAt = before;
        expires = relative ? Expiry.in(expiry, before, after) : Expiry.at(expiry);
    }

    Size size() {
        return content == null ? Size.NONE : content.size();
    }

    /** How many elements were read; bytes for a string. */
    long elementsRead() {
        return content == null ? 0 : content.elementsRead;
    }

    E elements() {
        return elements;
    }

    boolean isAbsent() {
        return KeyState.NONE.equals(type) || expiry == -2;
    }

    String type() {
        return isAbsent() ? KeyState.NONE : String.valueOf(type);
    }

    Expiry expiry() {
        return isAbsent() ? Expiry.NEVER : expires;
    }

    long readAt() {
        return readAt;
    }

    /** False if the key kept changing its type or its node, or is too large to compare. */
    boolean isWhole() {
        return type != null && !unreadable;
    }

    /** Marks the key as absent, because this side lacks its database. */
    void absent() {
        type = KeyState.NONE;
        readAt = Long.MIN_VALUE;
    }
}
