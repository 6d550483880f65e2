package dev.lockstep.readthrough.internal.primary;

import dev.lockstep.readthrough.internal.jdbc.Database;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The primary of caches that are soon equal. They have no gate, so they take any server that accepts writes. Galera has several. */
public final class WritablePrimary extends KnownPrimary {

    private static final Logger log = LoggerFactory.getLogger(WritablePrimary.class);

    private final Set<String> writable = ConcurrentHashMap.newKeySet();
    private boolean heardOfAny;

    public WritablePrimary(Database database, LongSupplier clock) {
        super(database, clock);
    }

    @Override
    boolean is(String server) {
        return writable.contains(server);
    }

    @Override
    public synchronized Origin judge(String server, boolean onlyReads) {
        boolean first = !heardOfAny;
        heardOfAny = true;
        if (onlyReads) {
            if (writable.remove(server)) {
                log.debug("The database server {} has become read-only", server);
                former.add(server);
                changed();
            }
            return notPrimary(server);
        }
        boolean isSuccessor = !first && !writable.contains(server);
        if (isSuccessor) {
            former.remove(server);
            changed(); // first, so that no other thread finds the server known and the count unchanged
        }
        if (writable.add(server)) {
            log.debug("The database server {} accepts writes", server);
        }
        return new Origin(isSuccessor ? Origin.Kind.SUCCESSOR : Origin.Kind.PRIMARY, server);
    }

    @Override
    public boolean isThere() {
        return !writable.isEmpty();
    }

    @Override
    public boolean wasEverThere() {
        return isThere() || !former.isEmpty();
    }

    @Override
    boolean isCurrent() {
        return true;
    }

    /** PostgreSQL becomes a replica only by a new start, which gives it another name. */
    @Override
    public boolean mayMissChanges() {
        return database.isMysql();
    }
}
