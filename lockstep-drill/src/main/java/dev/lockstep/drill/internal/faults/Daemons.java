package dev.lockstep.drill.internal.faults;

/** Makes the threads of a drill, which must not keep their JVM alive. */
public final class Daemons {

    private Daemons() {}

    /** The thread is not started yet. */
    public static Thread create(String name, Runnable work) {
        return Thread.ofPlatform().name(name).daemon().unstarted(work);
    }

    public static Thread start(String name, Runnable work) {
        return Thread.ofPlatform().name(name).daemon().start(work);
    }
}
