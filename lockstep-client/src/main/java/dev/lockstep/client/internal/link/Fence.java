package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.command.OwnCommand;
import io.lettuce.core.protocol.CommandType;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** Keeps an unanswered write from being executed after a later one. Thread-safe. */
public final class Fence {
    /* A write may wait in the socket of a frozen or slow server. If another connection writes the same key meanwhile, the server may
     * execute the old write after the new one, and the old value returns. So before the client sends anything to a process on a new
     * connection, it kills its former connections with unanswered writes to that process. CLIENT KILL ID replies only once the
     * connection is dead, whether it still existed (1) or not (0). A process with another run ID has none of the old connections. On a
     * connection that is in use already, the kill is queued like a call, and so precedes all later calls. */

    private static final int PROCESSES_KEPT = 64;

    private final Map<String, Set<Long>> openByProcess = new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Set<Long>> eldest) {
            return size() > PROCESSES_KEPT;
        }
    };

    /** Remembers that a write on a connection was never answered. */
    public synchronized void unanswered(LinkIdentity link) {
        openByProcess.computeIfAbsent(link.runId(), process -> new HashSet<>()).add(link.connectionId());
    }

    /** Kills the client's former connections to the link's process. The result is false if the server does not allow that. */
    public CompletableFuture<Boolean> close(NodeLink link) {
        Set<Long> old;
        synchronized (this) {
            old = openByProcess.remove(link.identity.runId());
        }
        CompletableFuture<Boolean> all = CompletableFuture.completedFuture(true);
        if (old != null) {
            for (long id : old) {
                all = all.thenCombine(kill(link, id), Boolean::logicalAnd);
            }
        }
        return all;
    }

    private CompletableFuture<Boolean> kill(NodeLink link, long id) {
        CompletableFuture<Boolean> dead = new CompletableFuture<>();
        Attempt.Own kill = new Attempt.Own() {
            @Override
            public void answered(Attempt attempt) {
                dead.complete(attempt.error() == null); // the usual error is NOPERM
            }

            @Override
            public void lost() {
                unanswered(new LinkIdentity(link.identity.runId(), id));
                dead.completeExceptionally(
                        new IllegalStateException("The connection was lost before the former one was killed"));
            }
        };
        if (!link.send(OwnCommand.number(CommandType.CLIENT, "KILL", "ID", id), kill)) {
            kill.lost();
        }
        return dead;
    }
}
