package dev.lockstep.format.internal.key;

import dev.lockstep.topology.internal.KeySlot;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.BitSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Decides which keys a load of RDB and AOF files writes under temporary (staged) names, so that replaying their commands cannot damage
 * another key of the same name. The load renames them afterwards. Immutable.
 *
 * <p>A staged name consists of {@code lockstep:load:{TAG}}, the marker of a {@code Kind}, and the final name. The tag puts it into the same
 * slot as the final name. The prefix is not that of metadata keys, since a copy or backup of the target skips those, but needs the staged
 * keys to replay the final rename.
 *
 * @param sharded whether the target is a cluster
 * @param stagesAllKeys whether every key is staged, so that clients see no replayed command, and existing keys can stay untouched
 * @param sharedSlots the source slots in which several shards have keys
 * @param includesTempKeys whether the files come from the target of a copy, and have values that this copy built under temporary metadata
 *     keys
 */
public record Staging(boolean sharded, boolean stagesAllKeys, BitSet sharedSlots, boolean includesTempKeys) {

    public static final Staging NONE = new Staging(false, false, new BitSet(), false);
    public static final String PREFIX = "lockstep:load:{";

    private static final byte[] PREFIX_BYTES = PREFIX.getBytes(StandardCharsets.US_ASCII);
    private static final Pattern TEMP_KEY_SUFFIX = Pattern.compile("\\}:(part(:\\d+)?|copy:\\d+)$");

    /** Why a key is staged. */
    public enum Kind {
        /** All keys are staged ({@code stagesAllKeys}), so clients miss this one until it is renamed at the end of the load. */
        MISSING(':'),
        /** Another shard may hold a key of this name. */
        SHARED('+'),
        /** It is a copy's temporary key, which a later command in the files renames or reads. */
        PART('~'),
        /** It is being moved to another database, to emulate SWAPDB. */
        SWAPPED('^');

        private final char marker;

        Kind(char marker) {
            this.marker = marker;
        }
    }

    public boolean isNone() {
        return !stagesAllKeys && !includesTempKeys && sharedSlots.isEmpty();
    }

    public Staging withTempKeys() {
        return new Staging(sharded, stagesAllKeys, sharedSlots, true);
    }

    /** The staging that remains once the files of all shards are loaded: only {@link Kind#MISSING}. */
    public Staging afterShards() {
        return new Staging(sharded, stagesAllKeys, new BitSet(), false);
    }

    /** Whether this is one of the {@link MetadataKeys} under which a copy builds a value, or keeps one during a transaction. */
    public static boolean isCopyTempKey(byte[] key) {
        return MetadataKeys.isMetadataKey(ByteBuffer.wrap(key))
                && TEMP_KEY_SUFFIX
                        .matcher(new String(key, StandardCharsets.ISO_8859_1))
                        .find();
    }

    /** Whether this source key is loaded although it is a metadata key of a copy. */
    public boolean loadsTempKey(byte[] source) {
        return includesTempKeys && isCopyTempKey(source);
    }

    /** The name under which a key is loaded. */
    byte[] loadName(byte[] source, byte[] finalName) {
        if (loadsTempKey(source)) {
            return stagedName(Kind.PART, source);
        }
        if (!sharedSlots.isEmpty() && sharedSlots.get(KeySlot.of(source))) {
            return stagedName(Kind.SHARED, finalName);
        }
        return stagesAllKeys ? stagedName(Kind.MISSING, finalName) : finalName;
    }

    public byte[] stagedName(Kind kind, byte[] finalName) {
        String tag = SlotTags.of(sharded ? KeySlot.of(finalName) : 0);
        byte[] head = (PREFIX + tag + "}" + kind.marker).getBytes(StandardCharsets.US_ASCII);
        return ByteBuffer.allocate(head.length + finalName.length)
                .put(head)
                .put(finalName)
                .array();
    }

    /** Returns null if this is not a staged name. */
    public static @Nullable Kind kindOf(byte[] name) {
        int index = markerIndex(name);
        return index < 0
                ? null
                : Arrays.stream(Kind.values())
                        .filter(kind -> kind.marker == name[index])
                        .findFirst()
                        .orElse(null);
    }

    /** Returns the same array if this is not a staged name. */
    public static byte[] finalNameOf(byte[] name) {
        return kindOf(name) == null ? name : Arrays.copyOfRange(name, markerIndex(name) + 1, name.length);
    }

    private static int markerIndex(byte[] name) {
        int length = PREFIX_BYTES.length;
        if (name.length > length && Arrays.equals(name, 0, length, PREFIX_BYTES, 0, length)) {
            for (int index = length; index + 1 < name.length; index++) {
                if (name[index] == '}') {
                    return index + 1;
                }
            }
        }
        return -1;
    }
}
