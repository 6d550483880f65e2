package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.command.InternalCommands;
import io.lettuce.core.protocol.CommandType;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** Kills old connections (links) on the server, so that an unanswered write cannot be executed after a later one. Thread-safe. */
public final class ConnectionFence {
    /* A write may wait in the socket of a frozen or slow server. If another connection writes the same key meanwhile, the server may
     * execute the old write after the new one, and the old value returns. So before the client sends anything to a process on a new
     * connection, it kills its former connections with unanswered writes to that process. CLIENT KILL ID replies only once the
     * connection is dead, whether it still existed (1) or not (0). A process with another run ID has none of the old connections. On a
     * connection that is in use already, the kill is queued like a call, and so precedes all later calls.
     *
     * Without a run ID, nobody knows whether a new connection has reached the same process, and an ID might name a stranger's
     * connection. There is no fence then. */

    /** The map key which records that a write went unanswered on a server without a run ID. */
    private static final String UNKNOWN_PROCESS = "";

    private static final int MAX_PROCESSES = 64;

    /** The connections that still have to be killed, by the run ID of their server. */
    private final Map<String, Set<LinkIdentity>> unfencedByRunId = new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Set<LinkIdentity>> eldest) {
            return size() > MAX_PROCESSES;
        }
    };

    /** Remembers that a write on a connection was never answered. */
    public synchronized void add(LinkIdentity link) {
        String runId = link.runId();
        if (runId == null) {
            unfencedByRunId.put(UNKNOWN_PROCESS, Set.of());
        } else {
            unfencedByRunId
                    .computeIfAbsent(runId, process -> new LinkedHashSet<>())
                    .add(link);
        }
    }

    /** Kills the client's former connections to the link's process. The result is false if the server does not allow that. */
    public CompletableFuture<Boolean> killOldConnections(NodeLink link) {
        String runId = link.identity.runId();
        Set<LinkIdentity> oldLinks;
        boolean allIdentified;
        synchronized (this) {
            // If the new link or an old one has no run ID, the two may share a server, but no kill is safe. The result
            // is then false, and the entries concerned are dropped so that this is reported only once.
            allIdentified = runId == null ? unfencedByRunId.isEmpty() : !unfencedByRunId.containsKey(UNKNOWN_PROCESS);
            oldLinks = runId == null ? null : unfencedByRunId.remove(runId);
            unfencedByRunId.keySet().removeIf(process -> runId == null || process.equals(UNKNOWN_PROCESS));
        }
        CompletableFuture<Boolean> allKilled = CompletableFuture.completedFuture(allIdentified);
        if (oldLinks != null) {
            for (LinkIdentity former : oldLinks) {
                allKilled = allKilled.thenCombine(kill(link, former), Boolean::logicalAnd);
            }
        }
        return allKilled;
    }

    private CompletableFuture<Boolean> kill(NodeLink link, LinkIdentity former) {
        LinkIdentity.KillFilter killFilter = former.killFilter();
        if (killFilter == null) {
            return CompletableFuture.completedFuture(false);
        }
        String peer = killFilter.peer();
        Object[] filters = peer == null
                ? new Object[] {"KILL", "ID", killFilter.id()}
                : new Object[] {"KILL", "ID", killFilter.id(), "ADDR", peer};
        CompletableFuture<Boolean> killed = new CompletableFuture<>();
        Attempt.Callback callback = new Attempt.Callback() {
            @Override
            public void onReply(Attempt attempt) {
                killed.complete(attempt.error() == null); // the usual error is NOPERM
            }

            @Override
            public void onConnectionLost() {
                add(former);
                killed.completeExceptionally(new IllegalStateException(
                        "The new connection was lost before CLIENT KILL of the previous connection completed"));
            }
        };
        if (!link.send(InternalCommands.number(CommandType.CLIENT, filters), callback)) {
            callback.onConnectionLost();
        }
        return killed;
    }
}
