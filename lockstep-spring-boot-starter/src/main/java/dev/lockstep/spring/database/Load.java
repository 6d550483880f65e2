package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Lookup;
import java.sql.Connection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A value that a method of the application is loading, with the right to keep it for others. Belongs to one thread at a time. */
final class Load {

    final DatabaseCache cache;
    final String key;
    private final Lookup<Object> lookup;
    private final Source source;
    private final @Nullable Object connection;
    private final boolean older;
    private final boolean apart;
    private final Set<Connection> unasked = Collections.newSetFromMap(new IdentityHashMap<>(2));
    private boolean asked;
    private boolean wasApart;
    private boolean doubtful;

    /**
     * Begins when the key was looked up, and before anything is loaded.
     *
     * @param apart whether that will happen in a transaction of its own, as the method's annotation says
     */
    Load(DatabaseCache cache, String key, Lookup<Object> lookup, Source source, boolean apart) {
        this.cache = cache;
        this.key = key;
        this.lookup = lookup;
        this.source = source;
        connection = source.inUse();
        older = connection != null;
        this.apart = apart;
    }

    /** Whether it is known before the load that the value will not be kept. */
    boolean isInVain() {
        return older && !apart && !source.mayShow(true);
    }

    /** The method makes a statement. The connection of a transaction is asked before its commit, or when the method returns. */
    void uses(Source of, Connection used) {
        boolean inTransaction = TransactionSynchronizationManager.isActualTransactionActive() && source.inUse() != null;
        if (of == source && !inTransaction) {
            unasked.add(used);
        }
    }

    /** The last moment at which this connection can say which server has answered the method. */
    void leaves(Connection used) {
        if (unasked.remove(used)) {
            asked = true;
            doubtful = doubtful || !source.caches().mayKeepWhatWasReadBy(used, false);
        }
    }

    /** A transaction that began after the lookup is about to commit on this thread: the value may come from there. */
    void sawCommit() {
        boolean own = apart && source.inUse() != connection;
        wasApart |= own;
        asked = true;
        // One of another database, or of a replica of this one: nobody's locks reach that.
        doubtful |= (apart && !own) || !source.mayShow(older && !own);
    }

    /** A transaction was rolled back meanwhile, and what it had written may be in the value. */
    void sawRollback() {
        doubtful = true;
    }

    /** The method has returned on the thread that called it. */
    void loaded(@Nullable Object value) {
        List.copyOf(unasked).forEach(this::leaves);
        end(value, !doubtful && (apart ? wasApart : mayShow()));
    }

    private boolean mayShow() {
        boolean held = older || (source.canBeAsked() && source.inUse() != null);
        return held ? source.mayShow(older) : asked || mayShowUnseen();
    }

    private boolean mayShowUnseen() {
        return source.caches().mayKeepWhatWasReadByAnyConnection();
    }

    /** The method has come to its end on another thread, whose transactions nobody has watched. */
    void loadedElsewhere(@Nullable Object value) {
        end(value, !doubtful && !source.hasOtherServers() && mayShowUnseen());
    }

    private void end(@Nullable Object value, boolean mayKeep) {
        try (lookup) {
            if (mayKeep) {
                lookup.fill(value);
            }
        }
    }

    /** There is no value to keep. */
    void giveUp() {
        lookup.close();
    }
}
