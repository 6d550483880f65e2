package dev.lockstep.watch;

import java.util.concurrent.ThreadFactory;

/** Makes threads that have a name, and that keep no JVM alive. */
final class Threads {

    private Threads() {}

    static ThreadFactory named(String name) {
        return task -> {
            Thread thread = new Thread(task, name);
            thread.setDaemon(true);
            return thread;
        };
    }
}
