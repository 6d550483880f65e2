package dev.lockstep.sync.internal.key;

import dev.lockstep.sync.Member;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * The keys that a copy keeps for itself in database 0 of its target. They are not part of the data.
 *
 * <pre>
 * {TAG}              how far a slot has come           written by SentTransaction, with the data
 *                    canaries, in every 64th slot      Canaries
 * {TAG}:wait         something that WAIT waits for     ReplicaWait
 * {TAG}:copy:N       only within one transaction       CrossSlots
 * {TAG}:part         a large value while it is built   LargeValues, in the database of the value
 * {TAG of 0}:parts   which of these there are          LargeValues
 * {TAG}:trial        expires within seconds            ModuleTrial, LimitedNode
 * {TAG of 0}:lanes   phase and position of each shard  TargetStore, for ShardRecordWriter
 *                    which keys, and from where        TargetStore
 *                    the register of named copies      CopyRegister, in the unnamed key
 * {TAG of 0}:load    a load has not finished           UnfinishedLoad
 * {TAG of 0}:doubts  keys to be copied again           DoubtStore
 * {TAG of 0}:owner   whose target it is, and :epoch    Ownership
 * {TAG of 0}:members the slots of each member          Membership; a member's keys end in :I
 * {TAG}:permit:ID    lets a connection write           Permits, on a node that refuses CLIENT KILL
 * {TAG of 0}:permits which of these there are          Permits
 * {TAG of 0}:order   an order to cut over, and :report OrderKeys
 * {TAG of 0}:ended   the marks of ordered cut-overs    CutOverMark, in the unnamed key
 * </pre>
 *
 * <p>docs/internals/sync.md says what they hold.
 *
 * @param name of a copy that shares its target with others, which stands before the tag; empty for one that does not
 */
public record OwnKeys(String name) {

    /** A lease consists of {@link #owner()} and {@link #epoch()}. */
    public static final int LEASE_KEY_COUNT = 2;

    /** The beginning of the own keys of all copies. */
    public static final String PREFIX = "lockstep:ck:";

    public static final OwnKeys UNNAMED = new OwnKeys("");

    private static final byte[] BEGINNING = PREFIX.getBytes(StandardCharsets.US_ASCII);

    /** @throws IllegalArgumentException if the name could not be part of a key, a pattern and the name of a connection */
    public static OwnKeys named(String name) {
        if (!name.matches("[A-Za-z0-9_.-]{1,40}")) {
            throw new IllegalArgumentException(
                    "'" + name + "' cannot be the name of a copy; expected 1 to 40 of A-Z, a-z, 0-9, '_', '.' and '-'");
        }
        return new OwnKeys(name);
    }

    public boolean isNamed() {
        return !name.isEmpty();
    }

    /** The beginning of this copy's keys. */
    public String prefix() {
        return isNamed() ? PREFIX + name + ":" : PREFIX;
    }

    public String records() {
        return checkpoints(0) + ":lanes";
    }

    public String owner() {
        return checkpoints(0) + ":owner";
    }

    public String epoch() {
        return checkpoints(0) + ":epoch";
    }

    public String deal() {
        return checkpoints(0) + ":members";
    }

    public String owner(Member member) {
        return owner() + (member.isOnly() ? "" : ":" + member.index());
    }

    public String epoch(Member member) {
        return epoch() + (member.isOnly() ? "" : ":" + member.index());
    }

    /** The operator's order goes to member 0, or to the only process. */
    public String order(Member member) {
        return checkpoints(0) + ":order" + (member.index() == 0 ? "" : ":" + member.index());
    }

    public String report(Member member) {
        return checkpoints(0) + ":report" + (member.index() == 0 ? "" : ":" + member.index());
    }

    /** One key for the copies of all names. */
    public static String marks() {
        return UNNAMED.checkpoints(0) + ":ended";
    }

    public String doubts() {
        return checkpoints(0) + ":doubts";
    }

    public String parts() {
        return checkpoints(0) + ":parts";
    }

    public String permits() {
        return checkpoints(0) + ":permits";
    }

    /** @param writer the name of its connections, whose part after the last hyphen is unique */
    public String permit(int slot, String writer) {
        return checkpoints(slot) + ":permit:" + writer.substring(writer.lastIndexOf('-') + 1);
    }

    public String unfinishedLoad() {
        return checkpoints(0) + ":load";
    }

    public String trial() {
        return trial(0);
    }

    public String trial(int slot) {
        return checkpoints(slot) + ":trial";
    }

    /** All that outlast a transaction in a target that is not sharded. */
    public List<String> unsharded() {
        return List.of(checkpoints(0), records(), owner(), epoch(), waitMarker(0), doubts());
    }

    /** The hash with a slot's checkpoints, one field for each source shard. The key is in that slot. */
    public String checkpoints(int slot) {
        return prefix() + "{" + SlotTags.of(slot) + "}";
    }

    /** The key that a connection writes so that WAIT has a write to wait for. */
    public String waitMarker(int slot) {
        return checkpoints(slot) + ":wait";
    }

    /** The key under which a large value of a slot is built. */
    public String part(int slot) {
        return checkpoints(slot) + ":part";
    }

    /** {@link #PREFIX} as bytes. */
    public static byte[] beginning() {
        return BEGINNING.clone();
    }

    public static boolean has(ByteBuffer key) {
        return key.remaining() >= BEGINNING.length
                && key.slice(key.position(), BEGINNING.length).equals(ByteBuffer.wrap(BEGINNING));
    }
}
