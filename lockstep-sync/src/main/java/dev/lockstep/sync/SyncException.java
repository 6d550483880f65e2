package dev.lockstep.sync;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SourceLostDataException;
import org.jspecify.annotations.Nullable;

/** A copy or a comparison cannot continue. The message says what was seen, what was expected and what to do next. */
public final class SyncException extends RuntimeException {

    private final boolean sourceLostData;
    private boolean serverWasNotReady;

    public SyncException(String message) {
        super(message);
        this.sourceLostData = false;
    }

    public SyncException(String message, @Nullable Throwable cause) {
        // The internal exception only carries the flag. As a cause it would repeat the message.
        super(message, cause instanceof SourceLostDataException ? null : cause);
        this.sourceLostData = cause instanceof SourceLostDataException
                || (cause instanceof SyncException syncCause && syncCause.sourceLostData);
    }

    /** Whether the copy refuses to go on because its source has lost its data. {@link SyncSettings#acceptLoss} lets it go on. */
    public boolean sourceLostData() {
        return sourceLostData;
    }

    /**
     * Whether the copy did not start for a reason that may pass by itself, such as a server that loads its data or fails over. A later
     * start may succeed.
     */
    public boolean serverWasNotReady() {
        return serverWasNotReady;
    }

    /** Translates an internal startup failure into the exception that users see. */
    static RuntimeException fromStartupFailure(RuntimeException failure) {
        RuntimeException translated = OperatorNeededException.toApiException(failure);
        if (translated instanceof SyncException syncException) {
            syncException.serverWasNotReady = syncException.getCause() instanceof RetryLaterException;
        }
        return translated;
    }
}
