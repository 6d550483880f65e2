package dev.lockstep.drill.internal.faults;

/** The time of a drill, which is zero when its workload starts. Thread-safe. */
public final class DrillClock {

    private volatile long originNanos = System.nanoTime();

    /** Sets the clock to zero. */
    public void start() {
        originNanos = System.nanoTime();
    }

    /** The zero as a {@link System#nanoTime}, which all processes of this machine share. */
    public long originNanos() {
        return originNanos;
    }

    public long nowNanos() {
        return System.nanoTime() - originNanos;
    }
}
