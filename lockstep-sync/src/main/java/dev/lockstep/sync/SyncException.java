package dev.lockstep.sync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SourceLostDataException;
import dev.lockstep.topology.Message;
import org.jspecify.annotations.Nullable;

/** A copy or a comparison cannot continue. The message says what was seen, what was expected and what to do next. */
public final class SyncException extends RuntimeException implements Message.Carrier {

    private final boolean sourceLostData;
    private boolean serverWasNotReady;
    private @Nullable Message message;

    public SyncException(String message) {
        super(message);
        this.sourceLostData = false;
    }

    public SyncException(String message, @Nullable Throwable cause) {
        // A SourceLostDataException only sets the flag below. Kept as the cause, it would repeat the message.
        super(message, cause instanceof SourceLostDataException ? null : cause);
        this.sourceLostData = cause instanceof SourceLostDataException
                || (cause instanceof SyncException syncCause && syncCause.sourceLostData);
    }

    /**
     * <b>Internal:</b> Creates an exception whose message can be translated.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public static SyncException of(Message message, @Nullable Throwable cause) {
        SyncException exception = new SyncException(message.toString(), cause);
        exception.message = message;
        return exception;
    }

    /**
     * <b>Internal:</b> A failure as the API throws it.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public static SyncException from(OperatorNeededException failure) {
        // The constructor sets sourceLostData from the type of the cause.
        SyncException exception = of(
                failure.localizableMessage(),
                failure instanceof SourceLostDataException ? failure : failure.getCause());
        exception.setStackTrace(failure.getStackTrace());
        return exception;
    }

    /**
     * <b>Internal:</b> Any failure as the API throws it.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public static RuntimeException translate(RuntimeException failure) {
        return failure instanceof OperatorNeededException internal ? from(internal) : failure;
    }

    /**
     * <b>Internal:</b> The message in a form that can be translated.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    @Override
    public @Nullable Message localizableMessage() {
        return message;
    }

    /**
     * Whether the copy refuses to go on because the target has writes that the source lacks. {@link SyncSettings#acceptLoss} lets it
     * go on.
     */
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
        RuntimeException translated = translate(failure);
        if (translated instanceof SyncException syncException) {
            syncException.serverWasNotReady = syncException.getCause() instanceof RetryLaterException;
        }
        return translated;
    }
}
