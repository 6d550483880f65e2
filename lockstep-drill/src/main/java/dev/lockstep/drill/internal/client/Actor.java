package dev.lockstep.drill.internal.client;

import java.io.Serializable;

/**
 * One thread of a drill's workload, and the client session that it uses.
 *
 * @param thread the thread's index, from 0
 * @param session {@link #SHARED}, or the number of its own session
 * @param boundNanos the maximum staleness of its bounded reads; 0 if it makes none
 */
record Actor(int thread, int session, long boundNanos) implements Serializable {

    /** The session number of the threads that share the client's default session, and so must see each other's reads and writes. */
    static final int SHARED = -1;

    String label() {
        return session == SHARED ? "thread " + thread + " (shared session)" : "session " + session;
    }
}
