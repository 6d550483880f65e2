package dev.lockstep.sync.internal.rdb;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The type and version under which the target accepts a value, or the reason why it accepts none.
 *
 * @param as the type itself, or another form of it
 * @param version 0 if the value is refused
 * @param refusal a sentence for the user; null if the target accepts the value
 */
public record RestoreStamp(
        RdbType as, int version, @Nullable String refusal) {

    /* RESTORE compares the version under a payload with its own, and then reads the value by its type byte alone. So the oldest
     * version that has the type is the right one for every target: it describes the bytes correctly, and is accepted wherever the
     * type is known. The version of the snapshot does not matter. */

    /** @param target the form that the target writes itself, see {@link RdbFormat#ofPayload} */
    public static RestoreStamp of(RdbType type, RdbFormat target) {
        for (RdbType as : type.forms()) {
            if (target.knows(as.since())) {
                return new RestoreStamp(as, as.since().version(), null);
            }
        }
        String needed = type.since().isValkey()
                ? "only " + type.since().earliest() + " and later releases read it"
                : "it needs " + type.since().earliest() + " or a later release"
                        + (target.isValkey() ? " of Redis, not Valkey" : "");
        return new RestoreStamp(
                type, 0, type + " cannot be restored: " + needed + "; the target is " + target.described() + ".");
    }

    /**
     * The types that the source's format may hold and the target refuses, or takes only without the times of their elements.
     * Streams are not among them: few have what an older form lacks.
     */
    public static List<RestoreStamp> refusals(RdbFormat source, RdbFormat target) {
        List<RestoreStamp> refusals = new ArrayList<>();
        for (RdbType type : RdbType.values()) {
            if (source.mayHave(type.since()) && !type.isStream()) {
                RestoreStamp stamp = of(type, target);
                if (!stamp.isAccepted()) {
                    refusals.add(stamp);
                }
                type.mayLoseAs(stamp.as())
                        .forEach(loss ->
                                refusals.add(new RestoreStamp(type, 0, type + " needs --lose " + loss.word() + ".")));
            }
        }
        return refusals;
    }

    public boolean isAccepted() {
        return refusal == null;
    }
}
