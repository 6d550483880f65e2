package dev.lockstep.sync.internal.rdb;

import java.util.EnumSet;
import java.util.Set;

/**
 * What the values of a source may have and a target cannot hold, as far as their formats tell.
 *
 * @param losses the parts that values may lose
 * @param types whether the source has types that the target lacks altogether
 * @param metadata whether any key may have metadata of modules that the target cannot read
 * @param libraries whether only the source has functions
 */
public record Gap(Set<Loss> losses, boolean types, boolean metadata, boolean libraries) {

    public static Gap between(RdbFormat source, RdbFormat target) {
        Set<Loss> losses = EnumSet.noneOf(Loss.class);
        boolean types = false;
        for (RdbType type : RdbType.values()) {
            if (source.mayHave(type.since()) && type != RdbType.FUNCTION) {
                RestoreStamp stamp = RestoreStamp.of(type, target);
                types |= !stamp.isAccepted();
                losses.addAll(type.mayLoseAs(stamp.as()));
            }
        }
        return new Gap(
                losses,
                types,
                source.knows(KeyMarks.METADATA_SINCE) && !target.knows(KeyMarks.METADATA_SINCE),
                source.knows(RdbType.FUNCTION.since()) && !target.knows(RdbType.FUNCTION.since()));
    }

    /** Whether a copy with these losses may stop at a value. */
    public boolean mayRefuse(Set<Loss> allowed) {
        return types || metadata || libraries || !allowed.containsAll(losses);
    }
}
