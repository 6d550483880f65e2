package dev.lockstep.sync.internal.sink;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Passes on which keys the source has changed, while a cut-over listens. Thread-safe. */
public final class TouchedKeys {

    /** Is called on the threads of the copy, so it must not block. */
    public interface Listener {
        void key(int database, byte[] key);

        /** Any key may have changed. */
        void everything();
    }

    private final List<Listener> listeners = new CopyOnWriteArrayList<>();

    public void add(Listener listener) {
        listeners.add(listener);
    }

    public void remove(Listener listener) {
        listeners.remove(listener);
    }

    /** Whether anybody listens. If not, the caller can save the work of finding the keys. */
    public boolean hasListeners() {
        return !listeners.isEmpty();
    }

    /** The copy calls this after the source has changed the key, and before it reports the change as applied. */
    public void key(int database, byte[] key) {
        listeners.forEach(listener -> listener.key(database, key));
    }

    /** As {@link #key}, if nobody knows which keys have changed. */
    public void everything() {
        listeners.forEach(Listener::everything);
    }
}
