package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.Way;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.source.PsyncOffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Whether a source is copied as a replica would copy it, or key by key: a pure decision.
 *
 * @param refusal why the source cannot be copied by PSYNC; empty if it can, or if that is not known
 */
public record CopyWay(Kind kind, String refusal) {

    /* Only a permanent refusal, or the user, leads to a copy key by key, which promises less. A copy that has begun by PSYNC never changes to it:
     * its user relies on the order of writes, and can grant a lost permission again. */

    enum Kind {
        REPLICA,
        KEYWISE,
        /** The source refuses PSYNC, but the target holds a copy that was made by it. */
        REPLICA_BEGUN,
        /** The source refuses the command that the user has named. */
        WRONG_NAME,
        /** The user wants PSYNC, and the source refuses it. */
        PSYNC_REFUSED,
        /** The user wants a copy key by key. */
        KEYWISE_CHOSEN,
        /** The user wants a copy key by key, but the target holds one that was made by PSYNC. */
        CHOSEN_TOO_LATE
    }

    private static final String PROMISE =
            "Each value in the target is one that the source had, and the target is equal once writes rest; but keys arrive in"
                    + " any order, and transactions not as one";

    /** @param records the target's records of a copy from this source */
    static CopyWay of(Way wanted, PsyncOffer offer, boolean renamed, List<ShardRecord> records) {
        boolean byPsync = records.stream().anyMatch(record -> !record.isKeywise());
        if (wanted == Way.KEY_BY_KEY) {
            return new CopyWay(byPsync ? Kind.CHOSEN_TOO_LATE : Kind.KEYWISE_CHOSEN, "");
        }
        Kind ifRefused = renamed
                ? Kind.WRONG_NAME
                : byPsync ? Kind.REPLICA_BEGUN : wanted == Way.PSYNC ? Kind.PSYNC_REFUSED : Kind.KEYWISE;
        return switch (offer.verdict()) {
            case OFFERED -> new CopyWay(Kind.REPLICA, "");
            case UNKNOWN, NOT_READY ->
                records.isEmpty() || ifRefused != Kind.KEYWISE
                        ? new CopyWay(Kind.REPLICA, "")
                        : new CopyWay(Kind.KEYWISE, "it did so when this copy began");
            case REFUSED -> new CopyWay(ifRefused, offer.why());
        };
    }

    public boolean isKeywise() {
        return kind == Kind.KEYWISE || kind == Kind.KEYWISE_CHOSEN;
    }

    /** What stands in the way of the copy; null if nothing does. */
    public @Nullable Finding obstacle(OwnKeys own) {
        return switch (kind) {
            case REPLICA, KEYWISE, KEYWISE_CHOSEN -> null;
            case PSYNC_REFUSED ->
                new Finding(
                        Weight.FAILS,
                        "The source refuses PSYNC (" + refusal + "), which --way psync asks for",
                        "Allow +psync and +replconf, or leave out --way for a copy key by key, which promises less");
            case CHOSEN_TOO_LATE ->
                new Finding(
                        Weight.FAILS,
                        "This copy was begun by PSYNC, and cannot go on key by key",
                        "Leave out --way. Or, for a new copy key by key, delete the keys of the target that begin with "
                                + own.prefix());
            case REPLICA_BEGUN ->
                new Finding(
                        Weight.FAILS,
                        "This copy was begun by PSYNC, which the source refuses now (" + refusal + ")",
                        "Allow it again. Or, for a copy key by key, which promises less, delete the keys of the target that"
                                + " begin with " + own.prefix());
            case WRONG_NAME ->
                new Finding(
                        Weight.FAILS,
                        "The source does not replicate under the name that was given (" + refusal + ")",
                        "Correct --psync-command, or leave it out for a copy key by key. If each node has another name, give"
                                + " --psync-command-at with the address that this message shows");
        };
    }

    /** Tells the user of a copy key by key why it is one, and what it promises. */
    public Finding warning(ChangeDetection detection) {
        if (kind == Kind.KEYWISE_CHOSEN) {
            return new Finding(
                    Weight.WARNING,
                    "The source is copied key by key, as --way asks. " + detection.describe() + ". " + PROMISE,
                    "See docs/sync-limits.md#copying-without-psync");
        }
        return new Finding(
                Weight.WARNING,
                "The source refuses PSYNC (" + refusal + "), so it is copied key by key. " + detection.describe() + ". "
                        + PROMISE,
                "For a copy in the source's order, allow +psync and +replconf, or give the name of a renamed PSYNC with"
                        + " --psync-command. See docs/sync-limits.md#copying-without-psync");
    }
}
