package dev.lockstep.sync.internal.sink;

/** An error reply of the target that a retry would get again. The shard's copy can look up which key was at its {@link #place}. */
public final class TargetRefusedException extends RuntimeException {

    private final long place;

    TargetRefusedException(TargetNode.Trouble trouble) {
        super(trouble.why());
        this.place = trouble.place();
    }

    /** The position of the refused item in the snapshot or the stream; -1 if unknown. */
    public long place() {
        return place;
    }
}
