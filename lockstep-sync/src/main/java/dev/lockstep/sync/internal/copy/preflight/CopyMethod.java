package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.Way;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import dev.lockstep.sync.internal.transfer.source.PsyncSupport;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The decision whether a source is copied by PSYNC, as a replica would copy it, or key by key with DUMP and RESTORE.
 *
 * @param refusal why the source cannot be copied by PSYNC; empty if it can, or if that is not known
 * @param lacksReplicationId whether the source hides its replication ID, so that no permission or command name would help
 */
public record CopyMethod(Kind kind, String refusal, boolean lacksReplicationId) {

    /* Only a permanent refusal, or the user's choice, leads to a key-by-key copy, which has weaker guarantees. A copy that has started
     * by PSYNC never switches: its user relies on the order of writes, and can grant a lost permission again. All kinds but PSYNC,
     * KEYWISE and KEYWISE_CHOSEN prevent the copy. */

    enum Kind {
        PSYNC,
        KEYWISE,
        /** The source refuses PSYNC, but the target holds a copy that was made by it. */
        PSYNC_REVOKED,
        /** The source refuses the command that the user has named. */
        WRONG_PSYNC_NAME,
        /** The user wants PSYNC, and the source refuses it. */
        PSYNC_REFUSED,
        /** The user wants a copy key by key. */
        KEYWISE_CHOSEN,
        /** The user wants a copy key by key, but the target holds one that was made by PSYNC. */
        KEYWISE_CHOSEN_TOO_LATE
    }

    private static final String REFUSED_IN_EARLIER_RUN = "as detected in an earlier run of this sync";

    private static final String KEYWISE_GUARANTEE =
            "A key-by-key copy does not preserve write order or transaction atomicity, so the target is"
                    + " consistent only after writes stop";

    private CopyMethod(Kind kind, String refusal) {
        this(kind, refusal, /* lacksReplicationId= */ false);
    }

    /**
     * Chooses the method.
     *
     * @param requested the user's {@code --way} option
     * @param support the result of probing PSYNC at the source
     * @param isPsyncRenamed whether the user has given another name for the PSYNC command
     * @param records the target's progress records of an earlier run of this copy; empty for a new copy
     */
    static CopyMethod of(Way requested, PsyncSupport support, boolean isPsyncRenamed, List<ShardRecord> records) {
        boolean startedByPsync = records.stream().anyMatch(record -> !record.isKeywise());
        if (requested == Way.KEY_BY_KEY) {
            return new CopyMethod(startedByPsync ? Kind.KEYWISE_CHOSEN_TOO_LATE : Kind.KEYWISE_CHOSEN, "");
        }
        Kind kindIfRefused = kindIfRefused(requested, isPsyncRenamed, startedByPsync);
        // If the probe has no answer, a key-by-key copy of an earlier run goes on, and any other tries PSYNC.
        boolean continuesKeywise = !records.isEmpty() && kindIfRefused == Kind.KEYWISE;
        return switch (support.verdict()) {
            case SUPPORTED -> new CopyMethod(Kind.PSYNC, "");
            case UNKNOWN, NOT_READY ->
                continuesKeywise
                        ? new CopyMethod(Kind.KEYWISE, REFUSED_IN_EARLIER_RUN)
                        : new CopyMethod(Kind.PSYNC, "");
            case REFUSED -> new CopyMethod(kindIfRefused, support.reason());
            case NO_REPLICATION_ID -> new CopyMethod(kindIfRefused, support.reason(), /* lacksReplicationId= */ true);
        };
    }

    private static Kind kindIfRefused(Way requested, boolean isPsyncRenamed, boolean startedByPsync) {
        if (isPsyncRenamed) {
            return Kind.WRONG_PSYNC_NAME;
        }
        if (startedByPsync) {
            return Kind.PSYNC_REVOKED;
        }
        return requested == Way.PSYNC ? Kind.PSYNC_REFUSED : Kind.KEYWISE;
    }

    public boolean isKeywise() {
        return kind == Kind.KEYWISE || kind == Kind.KEYWISE_CHOSEN;
    }

    /** The finding that prevents the copy; null if there is none. */
    public @Nullable Finding blockingFinding(MetadataKeys metadataKeys) {
        return switch (kind) {
            case PSYNC, KEYWISE, KEYWISE_CHOSEN -> null;
            case PSYNC_REFUSED ->
                new Finding(
                        Weight.FAILS,
                        "The source rejects PSYNC (" + refusal + "), which --way psync requires",
                        (lacksReplicationId ? "Omit" : "Grant +psync and +replconf, or omit")
                                + " --way to copy key by key. A key-by-key copy does not"
                                + " preserve the order of writes or the atomicity of transactions");
            case KEYWISE_CHOSEN_TOO_LATE ->
                new Finding(
                        Weight.FAILS,
                        "This sync was started with PSYNC and cannot be resumed key by key",
                        "Omit --way to resume with PSYNC. To start over key by key, " + metadataKeys.startOverAdvice());
            case PSYNC_REVOKED ->
                new Finding(
                        Weight.FAILS,
                        "This sync was started with PSYNC, which the source now rejects (" + refusal + ")",
                        "To resume, re-enable PSYNC. To start over key by key, " + metadataKeys.startOverAdvice()
                                + ". A key-by-key copy does not preserve the order of writes or the atomicity of"
                                + " transactions");
            case WRONG_PSYNC_NAME ->
                new Finding(
                        Weight.FAILS,
                        "The source rejects the configured PSYNC command name (" + refusal + ")",
                        lacksReplicationId
                                ? "Omit --psync-command to copy key by key"
                                : "Correct --psync-command, or omit it to copy key by key. If PSYNC has different names on"
                                        + " different nodes, specify each node's command name with --psync-command-at");
        };
    }

    /** Explains to the user why the copy is made key by key, and what it guarantees. */
    public Finding keywiseWarning(ChangeDetection detection) {
        if (kind == Kind.KEYWISE_CHOSEN) {
            return new Finding(
                    Weight.WARNING,
                    "Sync will copy key by key, as requested with --way. " + detection.describe() + ". "
                            + KEYWISE_GUARANTEE,
                    "See docs/reference/sync-limits.md#copying-without-psync");
        }
        return new Finding(
                Weight.WARNING,
                "The source rejects PSYNC (" + refusal + "), so sync will copy key by key. " + detection.describe()
                        + ". " + KEYWISE_GUARANTEE,
                (lacksReplicationId
                                ? ""
                                : "To preserve the order of writes, grant +psync and +replconf, or specify the name of"
                                        + " a renamed PSYNC with --psync-command. ")
                        + "See docs/reference/sync-limits.md#copying-without-psync");
    }
}
