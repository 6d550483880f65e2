package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.internal.verify.side.ReadConnection;
import dev.lockstep.sync.internal.verify.side.ServerTraits;
import dev.lockstep.sync.internal.verify.side.StreamedReply.ReplyHandler;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A state machine that reads one key at the source or the target, for a comparison. Not thread-safe.
 *
 * <p>It does no I/O, so that the commands of many keys can share a pipeline. The caller sends what {@code nextCommands} returns until that
 * is empty, and the commands' reply handlers update this object. The value is not kept: its elements are hashed as they arrive.
 *
 * @param <E> receives the hashed elements of the value
 */
public final class KeyReadState<E extends ElementSink> {

    private static final Map<String, String> LENGTH_COMMAND_BY_TYPE =
            Map.of("list", "LLEN", "set", "SCARD", "hash", "HLEN", "zset", "ZCARD", "stream", "XLEN");

    /**
     * If HSCAN or SSCAN may have returned duplicates, the value is scanned again with deduplication. To bound the memory, its elements are
     * partitioned by hash, with one scan per partition of this size.
     */
    private static final int ELEMENTS_PER_PARTITION = 200_000;

    private final byte[] key;
    /** The random key of the hash function; not a Redis key. */
    private final HashKey hashKey;

    private final Function<HashKey, E> sinkFactory;
    private final boolean withValue;

    private @Nullable String type;
    /** The reply to PTTL or PEXPIRETIME; -1 for no expiry. */
    private long expiryReplyMillis = -1;

    private boolean usesRelativeExpiry;
    private long readAtMillis;
    private long readUntilMillis;

    private boolean sizeRequested;
    /** The number of elements, from LLEN or its equivalent. */
    private long length;
    /** The reply to MEMORY USAGE; 0 if the server refuses it. */
    private long bytes;

    private @Nullable ContentReader content;
    private E elements;
    private int partition;
    /** The number of deduplicating scans; 0 until they have begun. */
    private int partitionCount;

    /** Whether the value has an unknown type, which only DUMP can read, and is too large for that. */
    private boolean isTooLarge;

    private KeyReadState(byte[] key, HashKey hashKey, Function<HashKey, E> sinkFactory, boolean withValue) {
        this.key = key;
        this.hashKey = hashKey;
        this.sinkFactory = sinkFactory;
        this.withValue = withValue;
        this.elements = sinkFactory.apply(hashKey);
    }

    /** @param sinkFactory creates the receiver of the elements; called again whenever the value is read again */
    static <E extends ElementSink> KeyReadState<E> of(byte[] key, HashKey hashKey, Function<HashKey, E> sinkFactory) {
        return new KeyReadState<>(key, hashKey, sinkFactory, /* withValue= */ true);
    }

    /** Reads only whether there is such a key. */
    static KeyReadState<ElementSink> ofPresence(byte[] key, HashKey hashKey) {
        return new KeyReadState<>(key, hashKey, _ -> ElementSink.NONE, /* withValue= */ false);
    }

    /** Returns a new instance that reads the same key from the beginning. */
    KeyReadState<E> fresh() {
        return new KeyReadState<>(key, hashKey, sinkFactory, withValue);
    }

    byte[] key() {
        return key;
    }

    /** Returns the next commands; empty when everything was read. Call it only after the previous commands were answered. */
    List<ReadCommand> nextCommands(ServerTraits traits, ReadBudget budget) {
        // Step 1: the type. A TTL is read here too, between two readings of the server's clock.
        if (type == null) {
            usesRelativeExpiry = !traits.absoluteExpiry();
            ReadCommand ofType = ReadCommand.of((text, _, _) -> type = ReadConnection.text(text), "TYPE", key);
            return withValue && usesRelativeExpiry ? List.of(ofType, expiryCommand("PTTL")) : List.of(ofType);
        }
        if (!withValue || isAbsent() || isTooLarge) {
            return List.of();
        }
        // Step 2: the size, which strings do not need.
        if (!sizeRequested) {
            sizeRequested = true;
            if (!type.equals("string")) {
                return sizeCommands(type);
            }
        }
        // Step 3: the value, page by page.
        List<ReadCommand> commands = new ArrayList<>(2);
        if (content == null) {
            content = startReading(type, traits, elements); // may find that it is too large
            // Directly before the first page, so that no write comes between the expiry and a small value.
            if (!usesRelativeExpiry) {
                commands.add(expiryCommand("PEXPIRETIME"));
            }
        }
        if (isTooLarge) {
            return Collections.unmodifiableList(commands);
        }
        commands.addAll(content.nextCommands(budget));
        if (!commands.isEmpty()) {
            return Collections.unmodifiableList(commands);
        }
        // The value has been read. A hash without fields counts as absent: they have all expired, but a server whose
        // writes are paused cannot delete it.
        if (type.equals("hash") && content.elementsRead == 0) {
            type = KeyState.NONE;
            return List.of();
        }
        // Step 4, if needed: the deduplicating scans.
        if (partitionCount == 0 && content.mayHaveDuplicates()) {
            partitionCount = (int) Math.min(Integer.MAX_VALUE, 1 + length / ELEMENTS_PER_PARTITION);
            elements = sinkFactory.apply(hashKey); // discards the first scan
            return readNextPartition(traits, budget);
        }
        if (partition + 1 < partitionCount) {
            partition++;
            return readNextPartition(traits, budget);
        }
        return List.of();
    }

    private ReadCommand expiryCommand(String name) {
        return ReadCommand.of(ReplyHandler.ofInteger(reply -> expiryReplyMillis = reply), name, key);
    }

    private List<ReadCommand> readNextPartition(ServerTraits traits, ReadBudget budget) {
        ElementSink deduplicated = new DeduplicatingSink(elements, partition, partitionCount);
        content = startReading(String.valueOf(type), traits, deduplicated);
        return content.nextCommands(budget);
    }

    private List<ReadCommand> sizeCommands(String typeName) {
        length = 1; // for a type that has no length command
        bytes = 0;
        List<ReadCommand> commands = new ArrayList<>();
        String command = LENGTH_COMMAND_BY_TYPE.get(typeName);
        if (command != null) {
            commands.add(ReadCommand.of(ReplyHandler.ofInteger(reply -> length = reply), command, key));
        }
        commands.add(ReadCommand.ifAllowed(ReplyHandler.ofInteger(reply -> bytes = reply), "MEMORY", "USAGE", key));
        return commands;
    }

    private ContentReader startReading(String typeName, ServerTraits traits, ElementSink sink) {
        ContentSize size = ContentSize.of(length, bytes);
        ElementHasher hasher = new ElementHasher(hashKey, sink);
        return switch (typeName) {
            case "string" -> new StringContentReader(key, hasher);
            case "list" -> OrderedContentReader.ofList(key, size, hasher);
            case "set" -> UnorderedContentReader.ofSet(key, size, hasher);
            case "hash" -> UnorderedContentReader.ofHash(key, traits.fieldExpiry(), size, hasher);
            case "zset" -> OrderedContentReader.ofSortedSet(key, size, hasher);
            case "stream" -> new StreamContentReader(key, traits, size, hasher);
            default -> {
                isTooLarge = size.bytes() > OpaqueContentReader.MAX_BYTES;
                yield new OpaqueContentReader(key, size, hasher);
            }
        };
    }

    /** Whether the server's clock must be read before and after the next commands. */
    boolean needsServerTime() {
        return withValue && type == null;
    }

    /** Sets the server's clock just before and just after the type and any TTL were queried. */
    void setServerTime(long beforeMillis, long afterMillis) {
        readAtMillis = beforeMillis;
        readUntilMillis = afterMillis;
    }

    /** Whether the expiry is known only as a TTL, which cannot be compared without the server's time. */
    boolean hasRelativeExpiry() {
        return usesRelativeExpiry && expiryReplyMillis >= 0;
    }

    ContentSize size() {
        return content == null ? ContentSize.NONE : content.size();
    }

    /** How many elements were read; bytes for a string. */
    public long elementsRead() {
        return content == null ? 0 : content.elementsRead;
    }

    public E elements() {
        return elements;
    }

    boolean isAbsent() {
        return KeyState.NONE.equals(type) || expiryReplyMillis == Expiry.NO_SUCH_KEY;
    }

    String type() {
        return isAbsent() ? KeyState.NONE : String.valueOf(type);
    }

    Expiry expiry() {
        if (isAbsent()) {
            return Expiry.NEVER;
        }
        return usesRelativeExpiry
                ? Expiry.fromTtl(expiryReplyMillis, readAtMillis, readUntilMillis)
                : Expiry.at(expiryReplyMillis);
    }

    long readAtMillis() {
        return readAtMillis;
    }

    /** False if the caller gave up after a restart, because the key kept changing its type, or if it is too large to compare. */
    boolean isComplete() {
        return type != null && !isTooLarge;
    }

    /** Marks the key as absent, because this side lacks its database. */
    void markAbsent() {
        type = KeyState.NONE;
        readAtMillis = Long.MIN_VALUE; // so that no expiry can explain the absence
    }
}
