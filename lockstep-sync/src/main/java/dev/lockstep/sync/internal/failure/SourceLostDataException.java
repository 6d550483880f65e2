package dev.lockstep.sync.internal.failure;

/** Ends a copy whose source has lost its data, because the target may hold the last copy of that data. */
public final class SourceLostDataException extends OperatorNeededException {

    public SourceLostDataException(String message) {
        super(message);
    }
}
