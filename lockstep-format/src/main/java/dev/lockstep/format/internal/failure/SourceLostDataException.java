package dev.lockstep.format.internal.failure;

/** Ends a copy whose source has lost writes, because the target may hold their only copy. */
public final class SourceLostDataException extends OperatorNeededException {

    public SourceLostDataException(String message) {
        super(message);
    }
}
