package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.command.InternalCommands;
import io.lettuce.core.protocol.CommandType;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/** Kills old connections (links) on the server, so that an unanswered write cannot be executed after a later one. Lock-free. */
public final class ConnectionFence {
    /* A write may wait in the socket of a frozen or slow server. If another connection writes the same key meanwhile, the server may
     * execute the old write after the new one, and the old value returns. So before the client sends anything to a process on a new
     * connection, it kills its former connections with unanswered writes to that process. CLIENT KILL ID replies only once the
     * connection is dead, whether it still existed (1) or not (0). A process with another run ID has none of the old connections. On a
     * connection that is in use already, the kill is queued like a call, and so precedes all later calls.
     *
     * Without a run ID, nobody knows whether a new connection has reached the same process, and an ID might name a stranger's
     * connection. There is no fence then. */

    /** Servers that have gone never get their kill, so the oldest are forgotten. */
    private static final int MAX_PROCESSES = 64;

    /** The connections that are not known to be dead, oldest first. Each stays until the server has answered its kill. */
    private final Queue<LinkIdentity> unfenced = new ConcurrentLinkedQueue<>();

    /** Remembers that a write on a connection was never answered. */
    public void add(LinkIdentity link) {
        if (link.runId() == null) {
            unfenced.removeIf(earlier -> earlier.runId() == null); // one stands for all
        }
        unfenced.add(link);
    }

    /** Kills the client's former connections to the link's process. The result is false if the server does not allow that. */
    public CompletableFuture<Boolean> killOldConnections(NodeLink link) {
        // If the new link or an old one has no run ID, the two may share a server, but no kill is safe. The result
        // is then false, and the entries concerned are dropped so that this is reported only once.
        boolean allIdentified = !unfenced.removeIf(former -> link.identity.runId() == null || former.runId() == null);
        CompletableFuture<Boolean> allKilled = CompletableFuture.completedFuture(allIdentified);
        for (LinkIdentity former : new LinkedHashSet<>(unfenced)) {
            allKilled = allKilled.thenCombine(kill(link, former), Boolean::logicalAnd);
        }
        List<@Nullable String> runIds =
                unfenced.stream().map(LinkIdentity::runId).distinct().toList();
        if (runIds.size() > MAX_PROCESSES) {
            unfenced.removeIf(former -> Objects.equals(former.runId(), runIds.getFirst()));
        }
        return allKilled;
    }

    /** Kills one former connection, if it led to the link's process. The result is false if the server does not allow that. */
    public CompletableFuture<Boolean> kill(NodeLink link, LinkIdentity former) {
        if (former.runId() == null || !former.runId().equals(link.identity.runId())) {
            return CompletableFuture.completedFuture(true);
        }
        LinkIdentity.KillFilter killFilter = former.killFilter();
        if (killFilter == null) {
            unfenced.remove(former);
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
                unfenced.removeIf(former::equals);
                killed.complete(attempt.error() == null); // the usual error is NOPERM
            }

            @Override
            public void onConnectionLost() {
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
