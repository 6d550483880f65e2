package dev.lockstep.format.internal.key;

import dev.lockstep.topology.internal.CutOverMarks;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * The names of the keys in which a copy stores its own state, in database 0 of the target. They are not user data. Each name consists of
 * {@code prefix()}, a hash tag that selects a slot, and a suffix. Keys that are not per slot live in slot 0.
 *
 * <p>docs/internals/sync.md describes the contents of the keys.
 *
 * @param name the name of a copy that shares its target with others; otherwise empty
 */
public record MetadataKeys(String name) {

    /** The lease, which lets one process write to the target, consists of {@link #leaseOwnerKey()} and {@link #leaseEpochKey()}. */
    public static final int LEASE_KEY_COUNT = 2;

    /** The prefix of the metadata keys of all copies. */
    public static final String PREFIX = "lockstep:ck:";

    public static final MetadataKeys UNNAMED = new MetadataKeys("");

    private static final byte[] PREFIX_BYTES = PREFIX.getBytes(StandardCharsets.US_ASCII);

    /** @throws IllegalArgumentException if the name could not be part of a key, a pattern and the name of a connection */
    public static MetadataKeys named(String name) {
        if (!name.matches("[A-Za-z0-9_.-]{1,40}")) {
            throw new IllegalArgumentException("Invalid copy name '" + name
                    + "': expected 1 to 40 characters from A-Z, a-z, 0-9, '_', '.' and '-'");
        }
        return new MetadataKeys(name);
    }

    public boolean isNamed() {
        return !name.isEmpty();
    }

    public String prefix() {
        return isNamed() ? PREFIX + name + ":" : PREFIX;
    }

    /** How to make a new copy in place of the recorded one, as the end of a sentence. */
    public String startOverAdvice() {
        return "delete sync's progress keys (prefix '" + prefix() + "') from the target, and add --existing replace";
    }

    /**
     * The hash with the source's identity, the key selection, and each shard's phase and position. The hash of {@code UNNAMED} also lists
     * the named copies.
     */
    public String recordsKey() {
        return checkpointKey(0) + ":lanes";
    }

    /** Names the process that holds the lease. */
    public String leaseOwnerKey() {
        return checkpointKey(0) + ":owner";
    }

    /** Counts how often the lease has changed hands. */
    public String leaseEpochKey() {
        return checkpointKey(0) + ":epoch";
    }

    /** The slots of each member, if several processes share the copy. */
    public String slotAssignmentKey() {
        return checkpointKey(0) + ":members";
    }

    /** The hash of completed cut-overs, shared by all copies. It keeps a restarted copy from overwriting the target. */
    public static String cutOverMarksKey() {
        return CutOverMarks.KEY;
    }

    /** The key through which a promotion asks the running processes for their state, or to stop receiving. */
    public String drainRequestKey() {
        return checkpointKey(0) + ":drain";
    }

    /** The hash with the report of a promotion. */
    public String promotionKey() {
        return checkpointKey(0) + ":promotion";
    }

    /** The set of keys that may differ, and must be copied again. */
    public String suspectKeysKey() {
        return checkpointKey(0) + ":doubts";
    }

    /** The hash that lists the existing {@link #largeValueTempKey} keys. */
    public String largeValueRegistryKey() {
        return checkpointKey(0) + ":parts";
    }

    /** The hash that lists the existing {@link #permitKey} keys. */
    public String permitRegistryKey() {
        return checkpointKey(0) + ":permits";
    }

    /**
     * The key that must exist for a connection's writes to execute. Used on nodes that refuse CLIENT KILL.
     *
     * @param writer the client name, whose part after the last hyphen is unique
     */
    public String permitKey(int slot, String writer) {
        return checkpointKey(slot) + ":permit:" + writer.substring(writer.lastIndexOf('-') + 1);
    }

    /** The key that exists while a load of RDB and AOF files is incomplete. */
    public String unfinishedLoadKey() {
        return checkpointKey(0) + ":load";
    }

    public String probeKey() {
        return probeKey(/* slot= */ 0);
    }

    /** A scratch key for probing the server. It expires within seconds. */
    public String probeKey(int slot) {
        return checkpointKey(slot) + ":trial";
    }

    /** The keys that outlast a transaction in a target that is not sharded. */
    public List<String> persistentUnshardedKeys() {
        return List.of(
                checkpointKey(0), recordsKey(), leaseOwnerKey(), leaseEpochKey(), waitMarkerKey(0), suspectKeysKey());
    }

    /**
     * The hash, in the given slot, with the offset that the slot has reached in each source shard's stream. In every 64th slot it also has
     * canary fields, whose absence reveals data loss. With {@code :copy:N} appended, it names a temporary key within one transaction.
     */
    public String checkpointKey(int slot) {
        return prefix() + "{" + SlotTags.of(slot) + "}";
    }

    /** The key that a connection writes so that WAIT has a write to wait for. */
    public String waitMarkerKey(int slot) {
        return checkpointKey(slot) + ":wait";
    }

    /** The key under which a large value of a slot is built, in that value's database. */
    public String largeValueTempKey(int slot) {
        return checkpointKey(slot) + ":part";
    }

    public static byte[] prefixBytes() {
        return PREFIX_BYTES.clone();
    }

    public static boolean isMetadataKey(ByteBuffer key) {
        return key.remaining() >= PREFIX_BYTES.length
                && key.slice(key.position(), PREFIX_BYTES.length).equals(ByteBuffer.wrap(PREFIX_BYTES));
    }
}
