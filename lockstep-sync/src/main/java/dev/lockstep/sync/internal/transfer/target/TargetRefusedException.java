package dev.lockstep.sync.internal.transfer.target;

/** A permanent error reply of the target. The caller can look up which key was at its position. */
public final class TargetRefusedException extends RuntimeException {

    private final long position;

    TargetRefusedException(TargetNode.WriteFailure failure) {
        super(failure.reason().toString());
        this.position = failure.position();
    }

    /** The position of the refused item in the snapshot or the stream; -1 if unknown. */
    public long position() {
        return position;
    }
}
