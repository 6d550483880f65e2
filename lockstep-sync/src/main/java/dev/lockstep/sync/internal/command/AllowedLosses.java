package dev.lockstep.sync.internal.command;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.rdb.Loss;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.util.EnumSet;
import java.util.Set;
import java.util.function.Consumer;

/** What the user allows a stream's commands to lose. Warns of each loss when it first happens. Confined to one thread. */
public final class AllowedLosses {

    private final Set<Loss> allowed;
    private final Consumer<String> leftOut;
    private final Set<Loss> unwarned = EnumSet.noneOf(Loss.class);

    /** @param leftOut receives the warnings; those about payloads each time */
    public AllowedLosses(Set<Loss> allowed, Consumer<String> leftOut) {
        this.allowed = Set.copyOf(allowed);
        this.leftOut = leftOut;
        unwarned.addAll(allowed);
    }

    /** Whether the loss is allowed. If so, it counts as having happened. */
    boolean accept(Loss loss) {
        if (unwarned.remove(loss)) {
            leftOut.accept(loss.warning());
        }
        return allowed.contains(loss);
    }

    /** Warns of something that is left out without asking, since it is no data. */
    void warn(String what) {
        leftOut.accept(what);
    }

    /** Why the copy stops at a command whose loss is not allowed. */
    static String refusal(ReplicatedCommand command, DatabaseKey key, Loss loss) {
        String type = switch (loss) {
            case FIELD_EXPIRY -> "a hash";
            case MEMBER_EXPIRY -> "a set";
            case RELEASED_ENTRIES, DUPLICATE_IDS -> "a stream";
        };
        return command.words() + " writes the " + key + ", " + type + ", and the target cannot hold " + loss.what()
                + ". Start again with --lose " + loss.word() + ", or with --exclude and a pattern for the key";
    }

    /**
     * The payload for the target; the same array if nothing has to be changed.
     *
     * @throws OperatorNeededException if it is damaged, or would lose what is not allowed
     */
    byte[] payload(byte[] payload, RdbFormat target) {
        return DumpPayload.forTarget(payload, target, allowed, leftOut);
    }
}
