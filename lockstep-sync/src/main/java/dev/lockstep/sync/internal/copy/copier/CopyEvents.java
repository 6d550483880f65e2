package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.sync.SyncListener;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Passes the events of a copy to the user's listener and to the log. Listener exceptions are logged and ignored. Thread-safe. */
public final class CopyEvents {

    private static final Logger LOG = LoggerFactory.getLogger(CopyEvents.class);

    private final SyncListener listener;
    private final Set<String> reportedSkips = ConcurrentHashMap.newKeySet();

    public CopyEvents(SyncListener listener) {
        this.listener = listener;
    }

    public void notifyListener(Consumer<SyncListener> event) {
        try {
            event.accept(listener);
        } catch (RuntimeException e) {
            LOG.warn("A SyncListener threw an exception", e);
        }
    }

    /**
     * Warns of non-key data, such as a search index, that is not copied. Each message is reported once, although every shard may raise it.
     */
    public void warnNotCopied(String message) {
        if (reportedSkips.add(message)) {
            LOG.warn("{}", message);
            notifyListener(listener -> listener.leftOut(message));
        }
    }

    public void warnHotKey(String warning) {
        LOG.warn("{}", warning);
        notifyListener(listener -> listener.hotKey(warning));
    }

    public void warnKeyByKey(String message) {
        LOG.warn("{}", message);
        notifyListener(listener -> listener.keyByKey(message));
    }
}
