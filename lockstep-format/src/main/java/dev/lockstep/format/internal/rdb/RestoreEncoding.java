package dev.lockstep.format.internal.rdb;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The RDB type and version under which the target's RESTORE accepts a value, or the reason why it accepts none.
 *
 * @param targetType the value's own type, or the encoding that it must be converted to
 * @param version 0 if the value is refused
 * @param refusal a sentence for the user; null if the target accepts the value
 */
public record RestoreEncoding(
        RdbType targetType, int version, @Nullable String refusal) {

    /* RESTORE compares the version under a payload with its own, and then reads the value by its type byte alone. So the oldest
     * version that has the type is the right one for every target: it describes the bytes correctly, and is accepted wherever the
     * type is known. The version of the snapshot does not matter. */

    /** @param target the format that the target writes itself */
    public static RestoreEncoding of(RdbType type, RdbFormat target) {
        for (RdbType targetType : type.restorableAs()) {
            if (target.supports(targetType.since())) {
                return new RestoreEncoding(targetType, targetType.since().version(), null);
            }
        }
        String needed = type.since().firstRelease() + " or later"
                + (target.isValkey() && !type.since().isValkey() ? " (not Valkey)" : "");
        return new RestoreEncoding(
                type, 0, type + " requires " + needed + ", but the target runs " + target.describe() + ".");
    }

    /**
     * Lists the types of the source's format that the target refuses, or accepts only without the expiry times of their elements. Streams
     * are left out, since few of them use a feature that an older encoding lacks.
     */
    public static List<RestoreEncoding> refusals(RdbFormat source, RdbFormat target) {
        List<RestoreEncoding> refusals = new ArrayList<>();
        for (RdbType type : RdbType.values()) {
            if (source.mayContain(type.since()) && !type.isStream() && !type.isOfReleaseCandidate()) {
                RestoreEncoding encoding = of(type, target);
                if (!encoding.isAccepted()) {
                    refusals.add(encoding);
                }
                type.possibleLossesAs(encoding.targetType())
                        .forEach(loss -> refusals.add(new RestoreEncoding(
                                type, 0, type + " can be copied only with --lose " + loss.optionValue() + ".")));
            }
        }
        return refusals;
    }

    public boolean isAccepted() {
        return refusal == null;
    }
}
