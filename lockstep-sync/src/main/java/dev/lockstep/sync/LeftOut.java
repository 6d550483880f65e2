package dev.lockstep.sync;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports what the source has beside its keys and sync does not copy: once, although every shard has it. Thread-safe. */
final class LeftOut implements Consumer<String> {

    private static final Logger LOG = LoggerFactory.getLogger(LeftOut.class);

    private final SyncListener listener;
    private final Set<String> told = ConcurrentHashMap.newKeySet();

    LeftOut(SyncListener listener) {
        this.listener = listener;
    }

    @Override
    public void accept(String what) {
        if (!told.add(what)) {
            return;
        }
        LOG.warn("{}", what);
        try {
            listener.leftOut(what);
        } catch (RuntimeException e) {
            LOG.warn("A listener failed", e);
        }
    }
}
