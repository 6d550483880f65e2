package dev.lockstep.format.internal.command;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.RdbFormat;
import java.util.EnumSet;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The kinds of data, such as hash field expiry times, that the user allows a copy to drop ({@code --lose}) when the target does not support
 * them. Warns when each is first dropped. Confined to one thread.
 */
public final class AllowedLosses {

    private final Set<Loss> allowed;
    private final Consumer<String> warnings;
    private final Set<Loss> unwarned = EnumSet.noneOf(Loss.class);

    /** @param warnings receives one warning for each kind of loss; {@link #warn} and {@link #convertPayload} may repeat a warning */
    public AllowedLosses(Set<Loss> allowed, Consumer<String> warnings) {
        this.allowed = Set.copyOf(allowed);
        this.warnings = warnings;
        unwarned.addAll(allowed);
    }

    /** Returns whether the loss is allowed, and if so warns the first time. */
    boolean tryAccept(Loss loss) {
        if (unwarned.remove(loss)) {
            warnings.accept(loss.warning());
        }
        return allowed.contains(loss);
    }

    /** Warns of something that is dropped without needing permission, since it is not data. */
    void warn(String message) {
        warnings.accept(message);
    }

    /** Why the copy stops at a command whose loss is not allowed. */
    static String refusalMessage(ReplicatedCommand command, DatabaseKey key, Loss loss) {
        String type = switch (loss) {
            case FIELD_EXPIRY -> "a hash";
            case MEMBER_EXPIRY -> "a set";
            case RELEASED_ENTRIES, DUPLICATE_IDS -> "a stream";
        };
        return "the source ran " + command.commandName() + " on the " + key + ", which is " + type + ", but the target"
                + " does not support " + loss.description() + ". Restart with --lose " + loss.optionValue()
                + ", or with an --exclude pattern that matches the key";
    }

    /**
     * The payload for the target; the same array if nothing has to be changed.
     *
     * @throws OperatorNeededException if it is damaged, or would lose what is not allowed
     */
    byte[] convertPayload(byte[] payload, RdbFormat target) {
        return DumpPayload.forTarget(payload, target, allowed, warnings);
    }
}
