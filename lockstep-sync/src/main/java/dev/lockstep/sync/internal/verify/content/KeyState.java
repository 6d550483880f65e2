package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Part;
import java.util.EnumSet;
import java.util.Set;

/**
 * The state of one key at the source or the target of a comparison: its type, its expiry time and a digest of its value.
 *
 * @param type the reply to TYPE; {@code none} if there is no such key
 * @param readAtMillis the server's time at the read
 * @param isComplete false if the key kept changing during the read, or is too large to compare
 */
public record KeyState(
        String type, Expiry expiry, ValueDigest content, long readAtMillis, boolean isComplete, ContentSize size) {

    public static final String NONE = "none";

    boolean isAbsent() {
        return type.equals(NONE);
    }

    /** Whether the two sides differ, or one could not be read completely. */
    public static boolean mayDiffer(KeyState source, KeyState target) {
        return !source.isComplete
                || !target.isComplete
                || !differences(source, target).isEmpty();
    }

    /** Whether the only difference is that the key expires slightly later in the target. */
    public static boolean onlyExpiresLate(KeyState source, KeyState target) {
        return target.expiry.isSlightlyAfter(source.expiry)
                && differences(source, target).equals(Set.of(Difference.Kind.EXPIRY));
    }

    /** How the two sides of a key differ. A key that is missing on one side because it has expired there does not differ. */
    public static Set<Difference.Kind> differences(KeyState source, KeyState target) {
        EnumSet<Difference.Kind> kinds = EnumSet.noneOf(Difference.Kind.class);
        if (source.isAbsent() || target.isAbsent()) {
            KeyState present = source.isAbsent() ? target : source;
            KeyState absent = source.isAbsent() ? source : target;
            if (!present.isAbsent() && !present.expiry.hasPassed(absent.readAtMillis)) {
                kinds.add(source.isAbsent() ? Difference.Kind.EXTRA : Difference.Kind.MISSING);
            }
            return kinds;
        }
        if (!source.expiry.overlaps(target.expiry)) {
            kinds.add(Difference.Kind.EXPIRY);
        }
        if (!source.type.equals(target.type)) {
            kinds.add(Difference.Kind.TYPE);
            return kinds;
        }
        for (Part part : Part.values()) {
            if (!source.content.sameAs(target.content, part)) {
                kinds.add(part.kind);
            }
        }
        if (!kinds.isEmpty()) {
            kinds.removeAll(notReplicated(source.content, target.content));
        }
        return kinds;
    }

    /** The kinds of difference to ignore in these two streams, because even a replica of the source would show them. */
    private static Set<Difference.Kind> notReplicated(ValueDigest source, ValueDigest target) {
        EnumSet<Difference.Kind> kinds = EnumSet.noneOf(Difference.Kind.class);
        // Replicas of a 7.0 server lose entries-read. COUNTED says for which groups a side knows it.
        if (!source.sameAs(target, Part.COUNTED)) {
            kinds.add(Difference.Kind.READ_COUNT);
        }
        // A read that finds nothing creates a consumer only at the source. PENDING reports a missing one with entries.
        if (source.consumers().hasEachConsumerOf(target.consumers())) {
            kinds.add(Difference.Kind.CONSUMER);
        }
        // A consumer that rereads its own pending entries raises their delivery counts only at the source. OWNER is the
        // pending entries without those counts.
        if (source.sameAs(target, Part.OWNER) && source.consumers().hasEachDeliveryOf(target.consumers())) {
            kinds.add(Difference.Kind.PENDING);
        }
        return kinds;
    }

    /** Whether nothing seems to have happened to the key between the two readings of one side. */
    public boolean sameAs(KeyState earlier) {
        return isComplete
                && earlier.isComplete
                && type.equals(earlier.type)
                && expiry.overlaps(earlier.expiry)
                && content.sameAs(earlier.content);
    }
}
