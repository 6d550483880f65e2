package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.format.internal.rdb.RdbType;
import dev.lockstep.format.internal.rdb.RdbType.Family;
import dev.lockstep.format.internal.rdb.ValueSize.StringSize;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.EnumMap;
import java.util.Map;

/**
 * Computes lower bounds of the bytes that one Redis or Valkey server allocates for keys and elements, from its version, allocator and
 * settings. The small numbers in the formulas are the header sizes of the server's C structures. Immutable.
 */
final class MemoryLayout {

    private static final int OBJECT_BYTES = 16;
    private static final int DICT_ENTRY_BYTES = 24;

    /** Less than a pointer, because a server that is nearly full puts off growing a table. */
    private static final int TABLE_BYTES_PER_ENTRY = 6;

    /** Since Valkey 8.1, a bucket of 64 bytes holds at most seven entries, and a full one gets a child bucket. */
    private static final int BUCKET_BYTES_PER_ENTRY = 9;

    private static final int MAX_EMBEDDED_LENGTH = 44;

    /** How an allocator rounds. Distributions link a jemalloc with a quantum of 16 bytes, and the server's own has 8. */
    enum Allocator {
        JEMALLOC_8,
        JEMALLOC_16,
        GLIBC,
        /** As with musl, where the server stores each size in a prefix. */
        PREFIXED,
        UNKNOWN
    }

    /** The maximum number and length of elements for which a collection is stored as a listpack. */
    private record PackingLimit(long entries, long length) {}

    private final Allocator allocator;

    /** Since 5.3.1, jemalloc rounds large allocations only to pages. */
    private final long maxRoundingBytes;

    /** Whether each key has an entry, a name and a value as three allocations, as in Redis before 8.2. */
    private final boolean hasDictEntries;

    /** Whether small lists and sets are single listpacks, and large sets need no entries, as since 7.2. */
    private final boolean packsListsAndSets;

    private final boolean sharesIntegers;
    /** Whether the server can store the field names of similar hashes once, in a shared template. */
    private final boolean sharesFieldNames;

    private final boolean compressesLists;
    private final boolean compressesBitmaps;
    /** The bytes per element in the bucket array of a collection's hash table. */
    private final int elementSlotBytes;

    /** What a sorted set's member needs for its score and its place in the order. Valkey 9.2 has a B+ tree in place of the skip list. */
    private final int orderBytes;

    private final int keyEntryBytes;
    /** The request size from which the server no longer allocates a spare buffer of the same size. */
    private final long maxDoubledRequestBytes;
    /** Whether the server certainly has that limit. Redis 8.0 and 8.2 were released without it, but a patch release may have it. */
    private final boolean alwaysLimitsSpareBuffer;

    private final long maxIntsetEntries;
    private final Map<Family, PackingLimit> packingLimits = new EnumMap<>(Family.class);

    /** @param facts the server's INFO and encoding settings. A hidden setting counts with the value that takes the least memory */
    MemoryLayout(ServerFacts facts, RdbFormat format, Allocator allocator) {
        ServerVersion version = facts.version();
        String policy = facts.text("maxmemory_policy");
        this.allocator = allocator;
        this.maxRoundingBytes = facts.text("mem_allocator").matches("jemalloc-([34]\\..*|5\\.[012]\\..*|5\\.3\\.0)")
                ? Long.MAX_VALUE
                : 4096;
        this.hasDictEntries = hasDictEntries(facts);
        this.packsListsAndSets = !hasDictEntries || version.atLeast(7, 2);
        this.sharesIntegers = !policy.endsWith("lru") && !policy.endsWith("lfu");
        this.sharesFieldNames = format.supports(RdbType.HASH_TEMPLATE_LISTPACK.since());
        this.compressesLists = facts.setting("list-compress-depth", 1) > 0;
        this.compressesBitmaps = format.supports(RdbType.BITMAP.since());
        boolean hasBuckets = version.isValkey() && version.atLeast(8, 1) && facts.number("arch_bits") == Long.SIZE;
        this.elementSlotBytes = hasBuckets ? BUCKET_BYTES_PER_ENTRY : TABLE_BYTES_PER_ENTRY;
        this.orderBytes = version.isValkey() && version.atLeast(9, 2) ? Double.BYTES : 32;
        // The clusters of 7.0 and 7.2 link the keys of each slot.
        boolean linksKeys = facts.number("cluster_enabled") == 1 && version.atLeast(7, 0) && !version.atLeast(7, 4);
        this.keyEntryBytes = DICT_ENTRY_BYTES + (linksKeys ? 2 * Long.BYTES : 0);
        this.maxDoubledRequestBytes =
                version.isValkey() || version.isRedisBefore(8, 0) ? Long.MAX_VALUE : facts.number("maxmemory") / 32;
        this.alwaysLimitsSpareBuffer = !version.isRedisBefore(8, 4);
        this.maxIntsetEntries = facts.setting("set-max-intset-entries", Long.MAX_VALUE);
        packingLimits.put(Family.HASH, limitOf(facts, "hash-max-ziplist"));
        packingLimits.put(Family.SORTED_SET, limitOf(facts, "zset-max-ziplist"));
        packingLimits.put(Family.SET, packsListsAndSets ? limitOf(facts, "set-max-listpack") : new PackingLimit(0, 0));
    }

    static boolean hasDictEntries(ServerFacts facts) {
        return facts.version().isRedisBefore(8, 2) && facts.number("arch_bits") == Long.SIZE;
    }

    private static PackingLimit limitOf(ServerFacts facts, String prefix) {
        return new PackingLimit(
                facts.setting(prefix + "-entries", Long.MAX_VALUE), facts.setting(prefix + "-value", Long.MAX_VALUE));
    }

    long allocationBytes(long bytes) {
        return switch (allocator) {
            case JEMALLOC_8, JEMALLOC_16 -> {
                int quantum = allocator == Allocator.JEMALLOC_16 && bytes > 8 ? 16 : 8;
                // jemalloc has four size classes per doubling, at least one quantum apart.
                yield roundUp(bytes, Math.max(quantum, Math.min(maxRoundingBytes, Long.highestOneBit(bytes - 1) / 4)));
            }
            case GLIBC -> Math.max(24, roundUp(bytes + 8, 16) - 8);
            case PREFIXED -> bytes + Long.BYTES;
            case UNKNOWN -> bytes;
        };
    }

    private static long roundUp(long bytes, long step) {
        return Math.ceilDiv(bytes, step) * step;
    }

    /** The allocation for an SDS (the server's string type), including its header and terminator. */
    private long sdsBytes(long length) {
        return allocationBytes(length + (length < 32 ? 2 : length < 256 ? 4 : 6));
    }

    /** After a large argument, a server allocates a buffer of that size for the next one. Redis 8.4 has a limit for that. */
    long spareBufferBytes(long requestBytes) {
        return alwaysLimitsSpareBuffer ? minSpareBufferBytes(requestBytes) : requestBytes;
    }

    /** A lower bound for {@link #spareBufferBytes}. */
    long minSpareBufferBytes(long requestBytes) {
        return requestBytes < maxDoubledRequestBytes ? requestBytes : 0;
    }

    /** The size of a key without its value. */
    long keyBytes(int nameLength, boolean expires) {
        if (!hasDictEntries) {
            return TABLE_BYTES_PER_ENTRY + nameLength + 3L + (expires ? Long.BYTES + TABLE_BYTES_PER_ENTRY : 0);
        }
        return TABLE_BYTES_PER_ENTRY
                + allocationBytes(keyEntryBytes)
                + sdsBytes(nameLength)
                + (expires ? allocationBytes(DICT_ENTRY_BYTES) + TABLE_BYTES_PER_ENTRY : 0);
    }

    long stringBytes(StringSize value) {
        if (value.isInteger()) {
            // Integers below 10,000 may be shared objects, which cost nothing.
            return hasDictEntries && sharesIntegers && value.length() <= 4 ? 0 : allocationBytes(OBJECT_BYTES);
        }
        if (!hasDictEntries && value.length() < 128) {
            return Long.BYTES + value.length() + 4; // it may share the key's allocation
        }
        return value.length() <= MAX_EMBEDDED_LENGTH
                ? allocationBytes(OBJECT_BYTES + value.length() + 4)
                : allocationBytes(OBJECT_BYTES) + sdsBytes(value.length());
    }

    /** An element's bytes in its most compact encoding. {@code name} is the field, member, element or entry; only hashes have a value. */
    long elementBytes(Family family, StringSize name, StringSize value) {
        return switch (family) {
            case HASH -> (sharesFieldNames ? 0 : textBytes(family, name)) + textBytes(family, value);
            case SORTED_SET -> textBytes(family, name) + 2;
            case STREAM -> name.length();
            default -> textBytes(family, name);
        };
    }

    /** A string that is too long for a listpack takes an allocation of its own. */
    private long textBytes(Family family, StringSize text) {
        PackingLimit limit = packingLimits.get(family);
        if (limit != null && text.length() > Math.max(128, limit.length)) {
            return sdsBytes(text.length());
        }
        return listpackEntryBytes(text);
    }

    static long listpackEntryBytes(StringSize text) {
        return text.isInteger() ? Math.max(2, text.length() * 2 / 5) : text.length() + 2;
    }

    /** Returns the bytes that an element needs in addition to {@code elementBytes} if its collection is encoded as a hash table. */
    long tableOverhead(Family family, StringSize name, StringSize value) {
        if (!packingLimits.containsKey(family)) {
            return 0;
        }
        long entry = hasDictEntries ? allocationBytes(DICT_ENTRY_BYTES) : 0;
        long packedBytes = elementBytes(family, name, value);
        // Newer releases put a field and its value, or a member and its skip list node, into one allocation.
        long tableBytes = switch (family) {
            case HASH ->
                hasDictEntries
                        ? entry + sdsBytes(name.length()) + sdsBytes(value.length())
                        : Math.max(packedBytes, sharesFieldNames ? 0 : mergedAllocationBytes(name, value.length() + 4));
            case SORTED_SET ->
                hasDictEntries
                        ? entry + sdsBytes(name.length()) + allocationBytes(40)
                        : mergedAllocationBytes(name, orderBytes);
            case SET -> (packsListsAndSets ? 0 : entry) + sdsBytes(name.length());
            default -> throw new IllegalArgumentException("Type " + family + " has no hash table layout");
        };
        return elementSlotBytes + tableBytes - packedBytes;
    }

    /** The size of an element whose parts share one allocation. A large one has separate allocations, so less rounding is assumed. */
    private long mergedAllocationBytes(StringSize name, long moreBytes) {
        long bytes = name.length() + 2 + moreBytes;
        return bytes <= 64 ? allocationBytes(bytes) : Math.max(bytes, sdsBytes(name.length()));
    }

    /**
     * Whether a collection is too large for a listpack or intset.
     *
     * @param assumeDefaults whether a setting that the server hides counts as its default, instead of as unlimited
     */
    boolean isHashTable(Family family, long elements, long maxLength, boolean allIntegers, boolean assumeDefaults) {
        PackingLimit limit = packingLimits.get(family);
        if (limit == null) {
            return false;
        }
        // An unlimited maxIntsetEntries means that the server hides its settings, whose defaults are 128 and 64.
        if (assumeDefaults && maxIntsetEntries == Long.MAX_VALUE && (elements > 128 || maxLength > 64)) {
            return true;
        }
        boolean isIntset = family == Family.SET && allIntegers && elements <= maxIntsetEntries;
        return !isIntset && (elements > limit.entries || maxLength > limit.length);
    }

    /** The size of a collection whose elements take {@code bytes} in total. */
    long collectionBytes(Family family, long bytes, boolean isHashTable) {
        return allocationBytes(OBJECT_BYTES)
                + switch (family) {
                    case LIST -> bytes + (packsListsAndSets ? 7 : 80);
                    case STREAM -> bytes + 100;
                    default -> isHashTable ? bytes + 48 : allocationBytes(bytes + 7);
                };
    }

    boolean sharesFieldNames() {
        return sharesFieldNames;
    }

    boolean compressesLists() {
        return compressesLists;
    }

    boolean compressesBitmaps() {
        return compressesBitmaps;
    }
}
