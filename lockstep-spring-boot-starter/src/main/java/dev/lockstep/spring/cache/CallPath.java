package dev.lockstep.spring.cache;

import java.time.Duration;
import java.util.Objects;

/**
 * The stack of a caller. The callers of a stampede share a few paths, whereas a call that a running load has caused, on whichever thread or
 * process, comes by another path than that load.
 */
final class CallPath {

    /** How long a caller waits for a load of another path, which may be waiting for it. */
    static final Duration MAX_WAIT_FOR_OTHER = Duration.ofSeconds(2);

    /** Cheap until its frames are read, which only a miss does. */
    private final Throwable stack = new Throwable();

    /** A hash that is the same in all processes of an application. It leaves out class names, since those of proxies vary. */
    int id() {
        int hash = 0;
        for (StackTraceElement frame : stack.getStackTrace()) {
            hash = 31 * hash + Objects.hash(frame.getMethodName(), frame.getLineNumber());
        }
        return hash;
    }
}
