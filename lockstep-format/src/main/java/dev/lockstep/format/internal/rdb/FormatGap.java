package dev.lockstep.format.internal.rdb;

import java.util.EnumSet;
import java.util.Set;

/**
 * The features that a source's RDB format has and a target's lacks.
 *
 * @param losses the parts that values may lose
 * @param lacksTypes whether the source has types that the target lacks altogether
 * @param lacksMetadata whether any key may have metadata of modules that the target cannot read
 * @param lacksFunctions whether only the source has functions
 */
public record FormatGap(Set<Loss> losses, boolean lacksTypes, boolean lacksMetadata, boolean lacksFunctions) {

    public static FormatGap between(RdbFormat source, RdbFormat target) {
        Set<Loss> losses = EnumSet.noneOf(Loss.class);
        boolean lacksTypes = false;
        for (RdbType type : RdbType.values()) {
            if (source.mayContain(type.since()) && type != RdbType.FUNCTION) {
                RestoreEncoding encoding = RestoreEncoding.of(type, target);
                lacksTypes |= !encoding.isAccepted();
                losses.addAll(type.possibleLossesAs(encoding.targetType()));
            }
        }
        return new FormatGap(
                losses,
                lacksTypes,
                source.supports(KeyAttributes.METADATA_SINCE) && !target.supports(KeyAttributes.METADATA_SINCE),
                source.supports(RdbType.FUNCTION.since()) && !target.supports(RdbType.FUNCTION.since()));
    }

    /** Whether a copy may have to stop at some value, even though the user allows these losses. */
    public boolean mayRefuse(Set<Loss> allowedLosses) {
        return lacksTypes || lacksMetadata || lacksFunctions || !allowedLosses.containsAll(losses);
    }
}
