package dev.lockstep.spring.internal.cache.common;

import java.time.Duration;
import java.util.Objects;

/**
 * The stack of a caller. The callers of a stampede share a few paths, whereas a call that a running load has caused, on whichever thread or
 * process, comes by another path than that load.
 */
public final class CallPath {

    /** How long a caller waits for a load of another path, which may be waiting for it. */
    public static final Duration MAX_WAIT_FOR_OTHER = Duration.ofSeconds(2);

    /** Cheap until its frames are read, which only a miss does. */
    private final Throwable stack = new Throwable();

    /**
     * A hash of the frames that have called the creating method. It is the same in all processes of an application, and so leaves out class
     * names, since those of proxies vary.
     */
    public int id() {
        StackTraceElement[] frames = stack.getStackTrace();
        int hash = 0;
        for (int i = 2; i < frames.length; i++) { // after the constructor and its caller
            hash = 31 * hash + Objects.hash(frames[i].getMethodName(), frames[i].getLineNumber());
        }
        return hash;
    }
}
