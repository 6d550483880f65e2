package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.RdbType.Family;
import dev.lockstep.format.internal.rdb.ValueSize;
import dev.lockstep.format.internal.rdb.ValueSize.StringSize;
import io.netty.util.collection.IntObjectHashMap;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Models the memory that one Redis key uses as writes are applied to it, without storing the value. Confined to one thread.
 *
 * <p>The lower bound and the estimate drift apart when a command's effect is not known exactly. After LPOP, for example, the lower bound
 * assumes that the largest element was removed, and the estimate an average one. The bare numbers in the estimate are safety margins.
 *
 * <p>An element is given as the sizes of a name and a value. The name is the hash field, member or list element; the value is that of a
 * hash field, or {@code StringSize.NONE}.
 */
final class KeySize {

    /** Slack counts only for the estimate. It covers hash tables that have just doubled, and rounding that the layout does not model. */
    private static final int KEY_SLACK_BYTES = 32;

    private static final int TABLE_ELEMENT_SLACK_BYTES = 32;

    /** The first node of a skip list has all levels, and XADD allocates the last node of a stream in advance. */
    private static final int SKIP_LIST_SLACK_BYTES = 700;

    private static final int STREAM_SLACK_BYTES = 4500;

    /** The assumed bytes in memory per payload byte, for module values and stream groups. */
    static final int OPAQUE_EXPANSION = 3;

    final Family family;
    /** The allocation sizes and encoding limits of the target server. */
    private final MemoryLayout layout;

    boolean expires;

    private StringSize string = StringSize.NONE;
    private long elementCount;
    /** A lower bound on the total size of the elements. */
    private long elementBytes;

    /** The bytes that the value may use beyond its lower bound. They count only for the estimate. */
    private long uncertainBytes;

    // The extremes among all elements that the key has ever had.
    private long minElementBytes = Integer.MAX_VALUE;
    private long maxElementBytes;
    /** The smallest number of extra bytes that an element needs in a hash table, compared to a listpack. */
    private long minTableOverhead = Integer.MAX_VALUE;

    /** The hash table overhead of the elements added since the last removal. */
    private long addedTableOverhead;

    /** The length of the longest element, which decides between listpack and hash table encoding. */
    private long maxLength;

    private boolean allIntegers = true;

    /** The sizes of a limited number of fields or members, by the hash of their names, to tell an update from an addition. */
    private @Nullable IntObjectHashMap<Integer> bytesByMemberHash;

    private boolean hasUntrackedMembers;

    KeySize(Family family, MemoryLayout layout) {
        this.family = family;
        this.layout = layout;
    }

    /** Measures a value of a snapshot or DUMP payload, and tracks up to {@code maxTracked} of its members. */
    static KeySize of(ConvertedValue value, MemoryLayout layout, long maxTracked)
            throws IOException, RetryLaterException, InterruptedException {
        KeySize size = new KeySize(value.family(), layout);
        // measure() reports each element, and returns the payload bytes that belong to no element.
        long opaqueBytes = value.measure((hash, name, elementValue) -> {
            switch (size.family) {
                case STRING -> size.set(name);
                case LIST, STREAM -> size.add(name, elementValue);
                default -> size.track(hash, size.add(name, elementValue), maxTracked);
            }
        });
        size.addUncertainBytes(OPAQUE_EXPANSION * opaqueBytes);
        if (size.family == Family.STREAM) { // its entries may differ in any way from their average
            size.minElementBytes = 0;
            size.maxElementBytes = size.elementBytes;
        } else if (value.isPacked()) {
            // A value that arrives as a listpack stays one, however long its elements are.
            size.maxLength = 0;
        }
        return size;
    }

    long minBytes() {
        if (family == Family.STRING) {
            return layout.stringBytes(string);
        }
        boolean isCompressed = family == Family.LIST && layout.compressesLists();
        return isCompressed ? 0 : collectionBytes(isHashTable(/* assumeDefaults= */ false));
    }

    /** Returns the known size, plus a proportional margin, the uncertain bytes, and slack per key, per type and per element. */
    long estimatedBytes() {
        boolean isHashTable = isHashTable(/* assumeDefaults= */ true);
        long knownBytes = family == Family.STRING ? minBytes() : collectionBytes(isHashTable);
        long slack = switch (family) {
            case STREAM -> STREAM_SLACK_BYTES;
            case SORTED_SET -> isHashTable ? SKIP_LIST_SLACK_BYTES : 0;
            default -> 0;
        };
        long perPackedElement = family == Family.SORTED_SET ? Long.BYTES : 2;
        long perElement = isHashTable ? TABLE_ELEMENT_SLACK_BYTES : perPackedElement;
        return knownBytes
                + knownBytes / (family == Family.STRING ? 16 : 5)
                + uncertainBytes
                + KEY_SLACK_BYTES
                + slack
                + perElement * elementCount;
    }

    /** @param assumeDefaults whether encoding limits that the server hides count as their defaults, instead of as unlimited */
    private boolean isHashTable(boolean assumeDefaults) {
        return layout.isHashTable(family, elementCount, maxLength, allIntegers, assumeDefaults);
    }

    private long collectionBytes(boolean isHashTable) {
        long overhead = isHashTable ? Math.max(addedTableOverhead, elementCount * minTableOverhead) : 0;
        return elementCount == 0 ? 0 : layout.collectionBytes(family, elementBytes + overhead, isHashTable);
    }

    /** False if a command may have taken its last element. */
    boolean surelyExists() {
        return family == Family.STRING || elementCount > 0;
    }

    boolean isEmpty() {
        return !surelyExists() && uncertainBytes == 0;
    }

    int trackedMembers() {
        return bytesByMemberHash == null ? 0 : bytesByMemberHash.size();
    }

    long length() {
        return family == Family.STRING ? string.length() : elementCount;
    }

    void set(StringSize value) {
        string = value;
    }

    /** Extends a string to at least this length. Redis preallocates as much again, up to 1 MiB. */
    void growTo(long length) {
        string = new StringSize(Math.max(length, string.length()), false);
        uncertainBytes = Math.max(uncertainBytes, Math.min(string.length(), 1 << 20));
    }

    void addUncertainBytes(long deltaBytes) {
        uncertainBytes = Math.max(0, uncertainBytes + deltaBytes);
    }

    /** Adds an element that is surely new, and returns its bytes. */
    long add(StringSize name, StringSize value) {
        long size = recordElementSize(name, value);
        elementCount++;
        addedTableOverhead += layout.tableOverhead(family, name, value);
        elementBytes += size;
        // If the server can share field names between hashes, the name's bytes are uncertain.
        uncertainBytes += family == Family.HASH && layout.sharesFieldNames() ? name.length() + 2 : 0;
        return size;
    }

    /** Updates the extremes and the facts that decide the encoding, and returns the element's bytes. Does not count the element. */
    private long recordElementSize(StringSize name, StringSize value) {
        long size = layout.elementBytes(family, name, value);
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
        if (bytesByMemberHash == null) {
            bytesByMemberHash = new IntObjectHashMap<>(2);
        }
        bytesByMemberHash.put(hash, Integer.valueOf((int) Math.min(size, Integer.MAX_VALUE)));
    }

    /** Adds or replaces a field or a member. */
    void put(ByteBuffer member, StringSize value, long maxTracked) {
        int hash = ValueSize.hashOf(member);
        StringSize name = StringSize.of(member);
        boolean wasTracked = removeTracked(hash);
        if (wasTracked || !hasUntrackedMembers) { // any former version is gone, so the member is surely new
            track(hash, add(name, value), maxTracked);
            return;
        }
        // An untracked member may be new, or in the worst case may replace the largest field.
        long size = recordElementSize(name, value);
        uncertainBytes += size + minTableOverhead;
        if (family == Family.HASH) {
            reduceLowerBound(elementBytes - maxElementBytes + size);
        }
    }

    private boolean removeTracked(int hash) {
        Integer size = bytesByMemberHash == null ? null : bytesByMemberHash.remove(hash);
        if (size != null) {
            elementCount = Math.max(0, elementCount - 1);
            addedTableOverhead = 0;
            elementBytes = Math.max(elementCount * minElementBytes, elementBytes - size);
        }
        return size != null;
    }

    void remove(ByteBuffer member) {
        if (!removeTracked(ValueSize.hashOf(member)) && hasUntrackedMembers) {
            removeAny(1);
        }
    }

    long averageElementBytes() {
        return Math.min(
                maxElementBytes + minTableOverhead, (elementBytes + uncertainBytes) / Math.max(1, elementCount));
    }

    /** Adds an element of unknown content. The lower bound counts it as empty. */
    void addEstimated(long estimatedBytes) {
        long minBytes = add(StringSize.NONE, StringSize.NONE);
        uncertainBytes += Math.max(0, estimatedBytes - minBytes);
        maxElementBytes = Math.max(maxElementBytes, estimatedBytes);
    }

    /** Removes {@code count} unknown elements. The lower bound assumes the largest elements, and the estimate average ones. */
    void removeAny(long count) {
        long removed = Math.max(0, Math.min(count, elementCount));
        long average = averageElementBytes();
        elementCount -= removed;
        reduceLowerBound(elementBytes - (long) ((double) removed * maxElementBytes)); // the cast saturates
        // Even if no certain element was left, the command has removed one of the uncertain ones.
        uncertainBytes = Math.max(0, uncertainBytes - Math.max(Math.min(1, count), removed) * average);
    }

    /** Lowers {@code elementBytes} to the candidate, or to the least that the remaining elements need. The difference becomes uncertain. */
    private void reduceLowerBound(long candidateBytes) {
        long bound = Math.min(elementBytes, Math.max(elementCount * minElementBytes, candidateBytes));
        uncertainBytes += elementBytes - bound;
        elementBytes = bound;
        addedTableOverhead = 0;
    }

    /** Records that any number of elements may be gone: the lower bound drops to 0, and their bytes become uncertain. */
    void removeUnknownCount() {
        uncertainBytes += elementBytes
                + elementBytes / 5
                + elementCount * (minTableOverhead == 0 ? 2 : minTableOverhead + TABLE_ELEMENT_SLACK_BYTES);
        elementCount = 0;
        elementBytes = 0;
        addedTableOverhead = 0;
        bytesByMemberHash = null;
        hasUntrackedMembers = false;
    }
}
