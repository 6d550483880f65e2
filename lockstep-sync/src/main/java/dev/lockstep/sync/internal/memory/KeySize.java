package dev.lockstep.sync.internal.memory;

import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.rdb.RdbType.Family;
import dev.lockstep.sync.internal.rdb.ValueSize;
import dev.lockstep.sync.internal.rdb.ValueSize.Text;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import io.netty.util.collection.IntObjectHashMap;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Follows the size of one key through its writes: a lower bound, and a generous estimate. Confined to one thread. */
final class KeySize {

    /** Covers tables that have just doubled, and rounding that the layout does not know. */
    private static final int SLACK_PER_KEY = 32;

    private static final int SLACK_PER_TABLE_ELEMENT = 32;

    /** The first node of a skip list has all levels, and XADD allocates the last node of a stream in advance. */
    private static final int SLACK_PER_SKIP_LIST = 700;

    private static final int SLACK_PER_STREAM = 4500;

    /** A module's value or a stream's groups in memory, for each byte of its payload. */
    static final int OPAQUE_EXPANSION = 3;

    final Family family;
    private final MemoryLayout layout;
    boolean expires;

    private Text string = Text.NONE;
    private long elements;
    private long bytes;

    /** What the value may have beyond its lower bound. */
    private long uncertainBytes;

    private long minElementBytes = Integer.MAX_VALUE;
    private long maxElementBytes;
    private long minTableOverhead = Integer.MAX_VALUE;

    /** Of the elements that were added since the last removal. */
    private long addedTableOverhead;

    private long maxLength;
    private boolean allIntegers = true;

    /** The bytes of fields and members by their hashes, which tell an update from an addition. */
    private @Nullable IntObjectHashMap<Integer> members;

    private boolean hasUntrackedMembers;

    KeySize(Family family, MemoryLayout layout) {
        this.family = family;
        this.layout = layout;
    }

    /** @param maxTracked how many members it may remember */
    static KeySize of(Conversion value, MemoryLayout layout, long maxTracked)
            throws IOException, RetryLaterException, InterruptedException {
        KeySize size = new KeySize(value.family(), layout);
        long opaqueBytes = value.measure((hash, name, its) -> {
            switch (size.family) {
                case STRING -> size.set(name);
                case LIST, STREAM -> size.add(name, its);
                default -> size.track(hash, size.add(name, its), maxTracked);
            }
        });
        size.addUncertain(OPAQUE_EXPANSION * opaqueBytes);
        if (size.family == Family.STREAM) { // its entries may differ in any way from their average
            size.minElementBytes = 0;
            size.maxElementBytes = size.bytes;
        } else if (value.isPacked()) {
            size.maxLength = 0;
        }
        return size;
    }

    long minBytes() {
        if (family == Family.STRING) {
            return layout.string(string);
        }
        return family == Family.LIST && layout.compressesLists() ? 0 : collectionBytes(isHashTable(false));
    }

    long estimatedBytes() {
        boolean isHashTable = isHashTable(true);
        long known = family == Family.STRING ? minBytes() : collectionBytes(isHashTable);
        long slack = family == Family.STREAM
                ? SLACK_PER_STREAM
                : family == Family.SORTED_SET && isHashTable ? SLACK_PER_SKIP_LIST : 0;
        long perElement = isHashTable ? SLACK_PER_TABLE_ELEMENT : family == Family.SORTED_SET ? Long.BYTES : 2;
        return known
                + known / (family == Family.STRING ? 16 : 5)
                + uncertainBytes
                + SLACK_PER_KEY
                + slack
                + perElement * elements;
    }

    private boolean isHashTable(boolean assumeDefaults) {
        return layout.isHashTable(family, elements, maxLength, allIntegers, assumeDefaults);
    }

    private long collectionBytes(boolean isHashTable) {
        return elements == 0
                ? 0
                : layout.collection(
                        family,
                        bytes + (isHashTable ? Math.max(addedTableOverhead, elements * minTableOverhead) : 0),
                        isHashTable);
    }

    /** False if a command may have taken its last element. */
    boolean surelyExists() {
        return family == Family.STRING || elements > 0;
    }

    boolean isEmpty() {
        return !surelyExists() && uncertainBytes == 0;
    }

    int trackedMembers() {
        return members == null ? 0 : members.size();
    }

    long length() {
        return family == Family.STRING ? string.length() : elements;
    }

    void set(Text value) {
        string = value;
    }

    /** A string that grows gets spare capacity. */
    void growTo(long length) {
        string = new Text(Math.max(length, string.length()), false);
        uncertainBytes = Math.max(uncertainBytes, Math.min(string.length(), 1 << 20));
    }

    void addUncertain(long more) {
        uncertainBytes = Math.max(0, uncertainBytes + more);
    }

    /** Adds an element that is surely new, and returns its bytes. */
    long add(Text name, Text value) {
        long size = measure(name, value);
        elements++;
        addedTableOverhead += layout.tableOverhead(family, name, value);
        bytes += size;
        uncertainBytes += family == Family.HASH && layout.sharesFieldNames() ? name.length() + 2 : 0;
        return size;
    }

    private long measure(Text name, Text value) {
        long size = layout.element(family, name, value);
        minElementBytes = Math.min(minElementBytes, size);
        maxElementBytes = Math.max(maxElementBytes, size);
        minTableOverhead = Math.min(minTableOverhead, layout.tableOverhead(family, name, value));
        maxLength = Math.max(maxLength, Math.max(name.length(), family == Family.HASH ? value.length() : 0));
        allIntegers &= name.isInteger();
        return size;
    }

    private void track(int hash, long size, long maxTracked) {
        if (trackedMembers() >= maxTracked) {
            hasUntrackedMembers = true;
            return;
        }
        if (members == null) {
            members = new IntObjectHashMap<>(2);
        }
        members.put(hash, Integer.valueOf((int) Math.min(size, Integer.MAX_VALUE)));
    }

    /** Adds or replaces a field or a member. */
    void put(ByteBuffer member, Text value, long maxTracked) {
        int hash = ValueSize.hashOf(member);
        Text name = Text.of(member);
        if (removeTracked(hash) || !hasUntrackedMembers) {
            track(hash, add(name, value), maxTracked);
            return;
        }
        // It may be new, or may replace the largest field.
        long size = measure(name, value);
        uncertainBytes += size + minTableOverhead;
        if (family == Family.HASH) {
            lowerBoundTo(bytes - maxElementBytes + size);
        }
    }

    private boolean removeTracked(int hash) {
        Integer size = members == null ? null : members.remove(hash);
        if (size != null) {
            elements = Math.max(0, elements - 1);
            addedTableOverhead = 0;
            bytes = Math.max(elements * minElementBytes, bytes - size);
        }
        return size != null;
    }

    void remove(ByteBuffer member) {
        if (!removeTracked(ValueSize.hashOf(member)) && hasUntrackedMembers) {
            removeAny(1);
        }
    }

    long averageElementBytes() {
        return Math.min(maxElementBytes + minTableOverhead, (bytes + uncertainBytes) / Math.max(1, elements));
    }

    /** Adds an element that has about so many bytes, but may be empty. */
    void addEstimated(long estimatedBytes) {
        long minBytes = add(Text.NONE, Text.NONE);
        uncertainBytes += Math.max(0, estimatedBytes - minBytes);
        maxElementBytes = Math.max(maxElementBytes, estimatedBytes);
    }

    /** Removes so many elements, which may be the largest. */
    void removeAny(long count) {
        long removed = Math.max(0, Math.min(count, elements));
        long average = averageElementBytes();
        elements -= removed;
        lowerBoundTo(bytes - (long) ((double) removed * maxElementBytes)); // the cast saturates

        uncertainBytes = Math.max(0, uncertainBytes - Math.max(Math.min(1, count), removed) * average);
    }

    private void lowerBoundTo(long fewer) {
        long bound = Math.min(bytes, Math.max(elements * minElementBytes, fewer));
        uncertainBytes += bytes - bound;
        bytes = bound;
        addedTableOverhead = 0;
    }

    /** Any number of its elements may be gone. */
    void removeUnknown() {
        uncertainBytes +=
                bytes + bytes / 5 + elements * (minTableOverhead == 0 ? 2 : minTableOverhead + SLACK_PER_TABLE_ELEMENT);
        elements = 0;
        bytes = 0;
        addedTableOverhead = 0;
        members = null;
        hasUntrackedMembers = false;
    }
}
