package dev.lockstep.sync.internal.key;

import dev.lockstep.topology.internal.KeySlot;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.BitSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Says which keys a load builds under private names, each in the slot of its real name. Immutable.
 *
 * <p>Such a name is {@code lockstep:load:{TAG}}, a {@link Kind}'s mark, and the real name. These keys are none of the {@link OwnKeys}:
 * a copy or a backup of the target needs them, to follow the command that gives them their real names.
 *
 * @param sharded whether the target is a cluster
 * @param all whether the target's keys are to be left alone
 * @param shared the slots of the source that several of its shards have keys of
 * @param parts whether the files have values that a copy built under its own keys
 */
public record Staging(boolean sharded, boolean all, BitSet shared, boolean parts) {

    public static final Staging NONE = new Staging(false, false, new BitSet(), false);
    public static final String PREFIX = "lockstep:load:{";

    private static final byte[] BEGINNING = PREFIX.getBytes(StandardCharsets.US_ASCII);
    private static final Pattern PART = Pattern.compile("\\}:(part(:\\d+)?|copy:\\d+)$");

    /** Why a key has a private name. */
    public enum Kind {
        /** It gets its real name at the end, unless the target has that key. */
        MISSING(':'),
        /** Another shard may hold a key of this name. */
        SHARED('+'),
        /** The files give it its real name. */
        PART('~'),
        /** It is on its way to another database. */
        SWAPPED('^');

        private final char mark;

        Kind(char mark) {
            this.mark = mark;
        }
    }

    public boolean isNone() {
        return !all && !parts && shared.isEmpty();
    }

    public Staging withParts() {
        return new Staging(sharded, all, shared, true);
    }

    /** The staging that is left once the files of all shards are loaded. */
    public Staging afterShards() {
        return new Staging(sharded, all, new BitSet(), false);
    }

    /** Whether this is one of the {@link OwnKeys} under which a copy builds a value, or keeps one during a transaction. */
    public static boolean isPart(byte[] key) {
        return OwnKeys.has(ByteBuffer.wrap(key))
                && PART.matcher(new String(key, StandardCharsets.ISO_8859_1)).find();
    }

    /** Whether this key of the source is loaded although it is an own key of a copy. */
    public boolean carries(byte[] source) {
        return parts && isPart(source);
    }

    /** The name under which a key is loaded. */
    byte[] name(byte[] source, byte[] real) {
        if (carries(source)) {
            return name(Kind.PART, source);
        }
        if (!shared.isEmpty() && shared.get(KeySlot.of(source))) {
            return name(Kind.SHARED, real);
        }
        return all ? name(Kind.MISSING, real) : real;
    }

    public byte[] name(Kind kind, byte[] real) {
        String tag = SlotTags.of(sharded ? KeySlot.of(real) : 0);
        byte[] head = (PREFIX + tag + "}" + kind.mark).getBytes(StandardCharsets.US_ASCII);
        return ByteBuffer.allocate(head.length + real.length)
                .put(head)
                .put(real)
                .array();
    }

    /** Null if this is no private name. */
    public static @Nullable Kind kind(byte[] name) {
        int at = mark(name);
        return at < 0
                ? null
                : Arrays.stream(Kind.values())
                        .filter(kind -> kind.mark == name[at])
                        .findFirst()
                        .orElse(null);
    }

    /** The same array if this is no private name. */
    public static byte[] realName(byte[] name) {
        return kind(name) == null ? name : Arrays.copyOfRange(name, mark(name) + 1, name.length);
    }

    private static int mark(byte[] name) {
        int length = BEGINNING.length;
        if (name.length > length && Arrays.equals(name, 0, length, BEGINNING, 0, length)) {
            for (int at = length; at + 1 < name.length; at++) {
                if (name[at] == '}') {
                    return at + 1;
                }
            }
        }
        return -1;
    }
}
