package dev.lockstep.sync.internal.rdb;

import java.util.Set;

/** Makes the expiry times of hash fields late, as {@code ExpiryGrace} does those of keys. Redis takes times below 2^46 only. */
public final class FieldGrace {

    /** Milliseconds: 1,100 years. */
    public static final long GRACE = 1L << 45;

    private FieldGrace() {}

    /** Whether values of this type have fields that expire. */
    public static boolean concerns(RdbType type) {
        return type == RdbType.HASH_METADATA || type == RdbType.HASH_LISTPACK_EX || type == RdbType.HASH_2;
    }

    /** The same payload with grace; the same array if none of its fields can expire. The target must read it as it is. */
    public static byte[] of(byte[] payload, RdbFormat target) {
        RdbType type = RdbType.of(Byte.toUnsignedInt(payload[0]), RdbFormat.ofPayload(payload));
        return type == null || !concerns(type)
                ? payload
                : DumpPayload.reading(
                        payload,
                        () -> DumpPayload.conversion(payload, target, Set.of())
                                .withFieldGrace()
                                .bytes());
    }
}
