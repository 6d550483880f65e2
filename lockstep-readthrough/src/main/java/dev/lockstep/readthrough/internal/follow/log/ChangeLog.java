package dev.lockstep.readthrough.internal.follow.log;

import dev.lockstep.readthrough.internal.follow.rule.KeyCatalog;
import java.sql.SQLException;
import java.util.Map;
import java.util.function.Consumer;

/**
 * A stream of cache invalidations from a database's WAL or binlog, starting when it is opened. It stores no position and never reconnects:
 * anything it cannot interpret ends it with an exception. Confined to one thread, except for {@link #close}.
 */
public interface ChangeLog extends AutoCloseable {

    /** The text of the gate, and the ID of the server that returned it. */
    record GateReply(String state, String server) {}

    /**
     * The result of checking each cache's rules against the database's catalog.
     *
     * @param keysByCache for caches with valid rules
     * @param errorsByCache what is wrong, for the other caches
     */
    record ResolvedRules(Map<String, KeyCatalog> keysByCache, Map<String, String> errorsByCache) {}

    /** @param server the ID of the server that was checked */
    record CheckResult(ResolvedRules rules, String server) {}

    /**
     * Checks the server, the privileges and the rules, without side effects. Call it in place of {@link #open}.
     *
     * @param warnings receives settings that work, but clear the caches often
     * @throws WrongSetUpException if the log cannot be followed
     */
    CheckResult check(Consumer<String> warnings) throws SQLException, InterruptedException;

    /** Resolves the rules as {@link #open} does, without reading the log. Call it in place of that. */
    ResolvedRules resolve() throws SQLException;

    /**
     * When it returns, the log will have every commit that becomes visible later.
     *
     * @param onWaiting receives the reason if that takes long
     */
    ResolvedRules open(Consumer<String> onWaiting) throws SQLException, InterruptedException;

    /** Commits a heartbeat with a positive number, and reads the gate. When {@link #take} returns it, all earlier commits have arrived. */
    GateReply writeHeartbeat(long token) throws SQLException;

    /** Waits up to the timeout for changes, and returns them once they are visible to other connections. */
    ChangeBuffer.Batch take(long timeoutNanos) throws SQLException, InterruptedException;

    /** Also ends a call that another thread is in. */
    @Override
    void close();
}
