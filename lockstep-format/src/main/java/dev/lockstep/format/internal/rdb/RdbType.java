package dev.lockstep.format.internal.rdb;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The encodings of values in an RDB snapshot. Each constant has its type byte, the RDB version that introduced it (80 and above are
 * Valkey's), its data type, and a description for messages.
 *
 * <p>A template is a list of field names that several hashes share (Redis 8.10).
 */
public enum RdbType {
    STRING(0, 1, Family.STRING, "a string"),
    LIST(1, 1, Family.LIST, "a list"),
    SET(2, 1, Family.SET, "a set"),
    ZSET(3, 1, Family.SORTED_SET, "a sorted set with scores as text"),
    HASH(4, 1, Family.HASH, "a hash"),
    ZSET_2(5, 8, Family.SORTED_SET, "a sorted set"),
    MODULE_2(7, 8, Family.OTHER, "a module value"),
    HASH_ZIPMAP(9, 2, Family.OTHER, "a zipmap-encoded hash"),
    LIST_ZIPLIST(10, 2, Family.LIST, "a ziplist-encoded list"),
    SET_INTSET(11, 2, Family.SET, "a set of integers"),
    ZSET_ZIPLIST(12, 2, Family.SORTED_SET, "a ziplist-encoded sorted set"),
    HASH_ZIPLIST(13, 4, Family.HASH, "a ziplist-encoded hash"),
    LIST_QUICKLIST(14, 7, Family.LIST, "a list of ziplists"),
    STREAM(15, 9, Family.STREAM, "a Redis 5 stream"),
    HASH_LISTPACK(16, 10, Family.HASH, "a listpack-encoded hash"),
    ZSET_LISTPACK(17, 10, Family.SORTED_SET, "a listpack-encoded sorted set"),
    LIST_QUICKLIST_2(18, 10, Family.LIST, "a list of listpacks"),
    STREAM_2(19, 10, Family.STREAM, "a Redis 7.0 stream"),
    SET_LISTPACK(20, 11, Family.SET, "a listpack-encoded set"),
    STREAM_3(21, 11, Family.STREAM, "a Redis 7.2 stream"),
    HASH_2(22, 80, Family.HASH, "a Valkey hash with field TTLs"),
    HASH_METADATA_RC(22, 12, Family.HASH, "a hash with field TTLs of a Redis 7.4 release candidate"),
    HASH_LISTPACK_EX_RC(
            23, 12, Family.HASH, "a listpack-encoded hash with field TTLs of a Redis 7.4 release candidate"),
    HASH_METADATA(24, 12, Family.HASH, "a hash with field TTLs"),
    HASH_LISTPACK_EX(25, 12, Family.HASH, "a listpack-encoded hash with field TTLs"),
    STREAM_4(26, 13, Family.STREAM, "a Redis 8.6 stream"),
    STREAM_5(27, 14, Family.STREAM, "a Redis 8.8 stream"),
    ARRAY(28, 14, Family.OTHER, "an array"),
    HASH_TEMPLATE_LISTPACK(29, 15, Family.HASH, "a listpack-encoded hash with an inline template"),
    HASH_TEMPLATE_LISTPACK_REF(30, 15, Family.HASH, "a listpack-encoded hash with a shared template"),
    HASH_TEMPLATE_ARRAY(31, 15, Family.HASH, "a hash with an inline template"),
    HASH_TEMPLATE_ARRAY_REF(32, 15, Family.HASH, "a hash with a shared template"),
    BITMAP(33, 17, Family.STRING, "a compressed bitmap"),
    SET_LISTPACK_EX(34, 17, Family.SET, "a listpack-encoded set with member TTLs"),
    SET_METADATA(35, 17, Family.SET, "a set with member TTLs"),
    PATH_HASH(23, 81, Family.OTHER, "a path hash"),
    SET_2(24, 82, Family.SET, "a Valkey set with member TTLs"),
    /** Not a key's value, but FUNCTION RESTORE takes it as a payload of the same layout. */
    FUNCTION(245, 10, Family.OTHER, "a function library");

    /** What a value is to applications, whatever its layout. */
    public enum Family {
        STRING,
        LIST,
        SET,
        SORTED_SET,
        HASH,
        STREAM,
        /** Cannot be split into elements, and is copied only as a whole, with RESTORE. */
        OTHER
    }

    private static final @Nullable RdbType[] OF_REDIS = new @Nullable RdbType[256];
    private static final @Nullable RdbType[] OF_VALKEY = new @Nullable RdbType[256];

    static {
        RdbFormat anyValkey = new RdbFormat(Integer.MAX_VALUE);
        for (RdbType type : values()) {
            if (!type.since().isValkey()) {
                OF_REDIS[type.code] = type;
            }
            if (anyValkey.supports(type.since())) {
                OF_VALKEY[type.code] = type;
            }
        }
    }

    /** The type byte. */
    final int code;

    final Family family;
    final String description;

    private final int sinceVersion;

    RdbType(int code, int sinceVersion, Family family, String description) {
        this.code = code;
        this.sinceVersion = sinceVersion;
        this.family = family;
        this.description = description;
    }

    /** The encoding that a type byte denotes in an RDB version; null if it is unknown. Redis and Valkey use some bytes differently. */
    static @Nullable RdbType of(int code, RdbFormat format) {
        RdbType type = (format.isValkey() ? OF_VALKEY : OF_REDIS)[code];
        if (type == null || type == FUNCTION) {
            return type;
        }
        // An older version may use a recent byte otherwise: some builds of Redis 8.10 use 33 for rate limits.
        boolean isRecent = format.isValkey() || code >= ARRAY.code;
        return isRecent && !format.mayContain(type.since()) ? null : type;
    }

    /** The type behind a reply to TYPE, for the types that older servers lack altogether; null for any other reply. */
    static @Nullable RdbType newTypeNamed(String name) {
        return switch (name) {
            case "array" -> ARRAY;
            case "pathhash" -> PATH_HASH;
            default -> null;
        };
    }

    /** The first RDB version that has it. */
    public RdbFormat since() {
        return new RdbFormat(sinceVersion);
    }

    /**
     * The encodings in which a value of this type can be sent to RESTORE, in order of preference. The first is usually this type itself.
     * The others are conversions for older or different servers, which never produce a packed encoding such as a listpack.
     */
    List<RdbType> restorableAs() {
        return switch (this) {
            case HASH_LISTPACK, HASH_TEMPLATE_LISTPACK, HASH_TEMPLATE_ARRAY -> List.of(this, HASH);
            case HASH_TEMPLATE_LISTPACK_REF, HASH_TEMPLATE_ARRAY_REF ->
                List.of(HASH); // only the snapshot has the template
            case HASH_METADATA, HASH_LISTPACK_EX -> List.of(this, HASH_2, HASH);
            case HASH_METADATA_RC, HASH_LISTPACK_EX_RC -> List.of(HASH_METADATA, HASH_2, HASH);
            case HASH_2 -> List.of(this, HASH_METADATA, HASH);
            case SET_LISTPACK -> List.of(this, SET);
            case SET_METADATA, SET_LISTPACK_EX -> List.of(this, SET_2, SET);
            case SET_2 -> List.of(this, SET_METADATA, SET);
            case ZSET_LISTPACK -> List.of(this, ZSET);
            case LIST_QUICKLIST_2 -> List.of(this, LIST);
            case BITMAP -> List.of(this, STRING);
            case STREAM_5, STREAM_4, STREAM_3, STREAM_2 ->
                List.of(STREAM_5, STREAM_4, STREAM_3, STREAM_2, STREAM).stream()
                        .filter(this::isAtLeast)
                        .toList();
            case STRING, LIST, SET, ZSET, HASH, ZSET_2, STREAM, MODULE_2, ARRAY, PATH_HASH, FUNCTION -> List.of(this);
            case HASH_ZIPMAP, LIST_ZIPLIST, SET_INTSET, ZSET_ZIPLIST, HASH_ZIPLIST, LIST_QUICKLIST -> List.of(this);
        };
    }

    /** The parts that a value of this type may lose when it is converted to another encoding. */
    Set<Loss> possibleLossesAs(RdbType targetType) {
        Set<Loss> losses = EnumSet.noneOf(Loss.class);
        losses.addAll(losableParts());
        losses.removeAll(targetType.losableParts());
        return losses;
    }

    /**
     * The features of this encoding that some others lack: TTLs of fields or members, a stream's IDs for deduplicating messages, and
     * pending entries that XNACK has released.
     */
    Set<Loss> losableParts() {
        return switch (this) {
            case HASH_METADATA, HASH_LISTPACK_EX, HASH_METADATA_RC, HASH_LISTPACK_EX_RC, HASH_2 ->
                Set.of(Loss.FIELD_EXPIRY);
            case SET_METADATA, SET_LISTPACK_EX, SET_2 -> Set.of(Loss.MEMBER_EXPIRY);
            case STREAM_4 -> Set.of(Loss.DUPLICATE_IDS);
            case STREAM_5 -> Set.of(Loss.DUPLICATE_IDS, Loss.RELEASED_ENTRIES);
            case STRING, BITMAP, STREAM, STREAM_2, STREAM_3, MODULE_2, ARRAY, PATH_HASH, FUNCTION -> Set.of();
            case LIST, LIST_ZIPLIST, LIST_QUICKLIST, LIST_QUICKLIST_2, SET, SET_INTSET, SET_LISTPACK -> Set.of();
            case ZSET, ZSET_2, ZSET_ZIPLIST, ZSET_LISTPACK, HASH, HASH_ZIPMAP, HASH_ZIPLIST, HASH_LISTPACK -> Set.of();
            case HASH_TEMPLATE_LISTPACK, HASH_TEMPLATE_LISTPACK_REF, HASH_TEMPLATE_ARRAY, HASH_TEMPLATE_ARRAY_REF ->
                Set.of();
        };
    }

    /** Whether it is a hash or a set whose elements may have expiry times. */
    boolean hasElementExpiry() {
        return (family == Family.HASH || family == Family.SET)
                && !losableParts().isEmpty();
    }

    /** Whether a value in this encoding may contain listpacks. */
    boolean hasListpacks() {
        return isStream() || this == LIST_QUICKLIST_2 || this == HASH_TEMPLATE_ARRAY || name().contains("LISTPACK");
    }

    /** Whether no stable release writes it. */
    boolean isOfReleaseCandidate() {
        return this == HASH_METADATA_RC || this == HASH_LISTPACK_EX_RC;
    }

    boolean isStream() {
        return family == Family.STREAM;
    }

    /** Whether this stream encoding has the fields that the other one added. */
    boolean isAtLeast(RdbType other) {
        return sinceVersion >= other.sinceVersion;
    }

    @Override
    public String toString() {
        return description + " (RDB type " + code + ")";
    }
}
