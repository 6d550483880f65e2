package dev.lockstep.client.internal.runtime;

/** Recognizes virtual threads in code that is compiled for Java 17. */
public final class VirtualThreads {

    private VirtualThreads() {}

    public static boolean isVirtual(Thread thread) {
        return thread.getClass().getName().equals("java.lang.VirtualThread");
    }
}
