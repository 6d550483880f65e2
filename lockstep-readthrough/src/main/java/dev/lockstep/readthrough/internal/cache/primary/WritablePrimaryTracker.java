package dev.lockstep.readthrough.internal.cache.primary;

import dev.lockstep.readthrough.internal.cache.jdbc.Dialect;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the database primary for soon-equal caches. They keep no state in the database, so any server that accepts writes counts as a
 * primary. A Galera cluster has several primaries.
 */
public final class WritablePrimaryTracker extends PrimaryTracker {

    private static final Logger log = LoggerFactory.getLogger(WritablePrimaryTracker.class);

    private final Set<String> writableServers = ConcurrentHashMap.newKeySet();
    private boolean hasSeenAnyServer;

    public WritablePrimaryTracker(Dialect dialect, LongSupplier nanoClock) {
        super(dialect, nanoClock);
    }

    @Override
    boolean isPrimary(String server) {
        return writableServers.contains(server);
    }

    @Override
    public synchronized ReadOrigin classify(String server, boolean readOnly) {
        boolean isFirstServer = !hasSeenAnyServer;
        hasSeenAnyServer = true;
        if (readOnly) {
            if (writableServers.remove(server)) {
                log.debug("The database server {} has become read-only", server);
                formerPrimaries.add(server);
                onPrimaryChanged();
            }
            return classifyNonPrimary(server);
        }
        boolean isSuccessor = !isFirstServer && !writableServers.contains(server);
        if (isSuccessor) {
            formerPrimaries.remove(server);
            onPrimaryChanged(); // before add(), so that a known server implies the new count
        }
        if (writableServers.add(server)) {
            log.debug("The database server {} accepts writes", server);
        }
        return new ReadOrigin(isSuccessor ? ReadOrigin.Kind.SUCCESSOR : ReadOrigin.Kind.PRIMARY, server);
    }

    @Override
    public boolean isPrimaryAvailable() {
        return !writableServers.isEmpty();
    }

    @Override
    public boolean hasEverSeenPrimary() {
        return isPrimaryAvailable() || !formerPrimaries.isEmpty();
    }

    @Override
    boolean isCurrent() {
        return true;
    }

    /** PostgreSQL becomes a replica only by a restart, which changes its server ID. */
    @Override
    public boolean mayMissChanges() {
        return dialect.isMysql();
    }
}
