package dev.lockstep.sync.internal.copier;

import dev.lockstep.sync.SyncListener;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Passes the events of a copy to the user's listener, and to the log. A listener that throws does no harm. Thread-safe. */
public final class CopyEvents {

    private static final Logger LOG = LoggerFactory.getLogger(CopyEvents.class);

    private final SyncListener listener;
    private final Set<String> leftOut = ConcurrentHashMap.newKeySet();

    public CopyEvents(SyncListener listener) {
        this.listener = listener;
    }

    public void send(Consumer<SyncListener> event) {
        try {
            event.accept(listener);
        } catch (RuntimeException e) {
            LOG.warn("A listener failed", e);
        }
    }

    /** Reports something that the source has beside its keys and that is not copied: once, although every shard has it. */
    public void leftOut(String what) {
        if (leftOut.add(what)) {
            LOG.warn("{}", what);
            send(listener -> listener.leftOut(what));
        }
    }

    public void hotKey(String warning) {
        LOG.warn("{}", warning);
        send(listener -> listener.hotKey(warning));
    }

    public void keyByKey(String how) {
        LOG.warn("{}", how);
        send(listener -> listener.keyByKey(how));
    }
}
