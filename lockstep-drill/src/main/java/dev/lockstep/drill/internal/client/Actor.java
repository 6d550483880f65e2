package dev.lockstep.drill.internal.client;

import java.io.Serializable;

/**
 * One thread of the workload, and the session in which it calls.
 *
 * @param thread its number, from 0
 * @param session {@link #SHARED}, or the number of its own session
 * @param boundNanos how old its bounded reads may be; 0 if it makes none
 */
record Actor(int thread, int session, long boundNanos) implements Serializable {

    /** The session of the threads that share one client's views, and therefore one floor of what they have seen. */
    static final int SHARED = -1;

    String label() {
        return session == SHARED ? "thread " + thread + " (shared view)" : "session " + session;
    }
}
