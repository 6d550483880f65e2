package dev.lockstep.format.internal.rdb;

import java.util.Set;

/**
 * Postpones the expiry times of hash fields in a RESTORE payload, so that the fields do not expire while a load still replays commands that
 * need them.
 */
public final class FieldGrace {

    private FieldGrace() {}

    /** Whether values of this type have fields that expire. */
    public static boolean appliesTo(RdbType type) {
        return type.losableParts().contains(Loss.FIELD_EXPIRY);
    }

    /**
     * Returns the payload with postponed times; the same array if none of its fields can expire. The target must be able to read it as it
     * is.
     */
    public static byte[] apply(byte[] payload, RdbFormat target, ProvisionalTimes times) {
        RdbType type = RdbType.of(Byte.toUnsignedInt(payload[0]), RdbFormat.ofPayload(payload));
        if (type == null || !appliesTo(type)) {
            return payload;
        }
        ConvertedValue value = DumpPayload.convert(payload, target, Set.of());
        return DumpPayload.readInMemory(
                payload, () -> value.withFieldGrace(times).bytes());
    }
}
