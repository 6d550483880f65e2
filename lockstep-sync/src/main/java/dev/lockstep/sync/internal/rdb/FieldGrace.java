package dev.lockstep.sync.internal.rdb;

import java.util.Set;

/** Gives the fields of hashes {@link ProvisionalTimes}. */
public final class FieldGrace {

    private FieldGrace() {}

    /** Whether values of this type have fields that expire. */
    public static boolean concerns(RdbType type) {
        return type.losableParts().contains(Loss.FIELD_EXPIRY);
    }

    /** The same payload with grace; the same array if none of its fields can expire. The target must read it as it is. */
    public static byte[] of(byte[] payload, RdbFormat target, ProvisionalTimes times) {
        RdbType type = RdbType.of(Byte.toUnsignedInt(payload[0]), RdbFormat.ofPayload(payload));
        return type == null || !concerns(type)
                ? payload
                : DumpPayload.reading(
                        payload,
                        () -> DumpPayload.conversion(payload, target, Set.of())
                                .withFieldGrace(times)
                                .bytes());
    }
}
