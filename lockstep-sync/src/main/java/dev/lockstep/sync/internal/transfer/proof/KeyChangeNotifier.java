package dev.lockstep.sync.internal.transfer.proof;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Notifies listeners, such as the comparison before a cut-over, of the keys that the source has changed. Thread-safe. */
public final class KeyChangeNotifier {

    /** Is called on the threads of the copy, so it must not block. */
    public interface Listener {
        void onKeyChanged(int database, byte[] key);

        /** Any key may have changed. */
        void onAllKeysChanged();
    }

    private final List<Listener> listeners = new CopyOnWriteArrayList<>();

    public void addListener(Listener listener) {
        listeners.add(listener);
    }

    public void removeListener(Listener listener) {
        listeners.remove(listener);
    }

    /** Whether anybody listens. If not, the caller can save the work of finding the keys. */
    public boolean hasListeners() {
        return !listeners.isEmpty();
    }

    /** The copy calls this after the source has changed the key, and before it reports the change as applied. */
    public void onKeyChanged(int database, byte[] key) {
        listeners.forEach(listener -> listener.onKeyChanged(database, key));
    }

    /** As {@link #onKeyChanged}, if nobody knows which keys have changed. */
    public void onAllKeysChanged() {
        listeners.forEach(Listener::onAllKeysChanged);
    }
}
