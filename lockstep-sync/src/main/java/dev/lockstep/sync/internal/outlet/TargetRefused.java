package dev.lockstep.sync.internal.outlet;

/** The target's refusal of something that it will refuse again; for the lane, which knows what stood at its place. */
public final class TargetRefused extends RuntimeException {

    private final long place;

    TargetRefused(Outlet.Trouble trouble) {
        super(trouble.why());
        this.place = trouble.place();
    }

    /** Where what was refused stood in the snapshot or the stream; -1 if that is not known. */
    public long place() {
        return place;
    }
}
