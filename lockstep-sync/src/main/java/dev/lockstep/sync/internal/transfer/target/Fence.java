package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.ClientLine;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Prevents the target from executing late requests of former writers: those that this process has closed, and those of a process that has
 * lost the lease. Thread-safe.
 *
 * <p>For example, an INCR is delayed in the network, and the copy reconnects and sends it again. If the old connection then delivered it,
 * it would run twice.
 */
public final class Fence {

    /* Before a new writer reads or writes anything, it fences all former writers, which it finds by their client names, with CLIENT KILL.
     * The writers of the copy's other members are spared. On a node that refuses CLIENT KILL, it deletes the former writers' permits.
     *
     * A writer gets its name and permits first, and only then checks that its process still holds the lease. So either a new lease holder
     * sees the writer and fences it, or the check comes after the takeover and fails. */

    private static final RespCommand CLIENT_LIST = RespCommand.of("CLIENT", "LIST", "TYPE", "NORMAL");

    /** Tests whether CLIENT KILL is allowed: no connection has this id. */
    private static final RespCommand KILL_PROBE = kill(Long.toString(Long.MAX_VALUE));

    private static final String WRITER_NUMBER_SEPARATOR = "/";

    private final WriteLease lease;
    private final Permits permits;
    private final boolean allowsUnfenced;
    private final Consumer<String> warnings;
    private final AtomicLong writerCounter = new AtomicLong();
    private final Set<String> openWriterNames = ConcurrentHashMap.newKeySet();
    private final Set<TargetNodes> unfencedClosedWriters = ConcurrentHashMap.newKeySet();

    private volatile boolean usesPermits = true;

    /** @param allowsUnfenced whether a writer is admitted although no successor could fence it */
    public Fence(WriteLease lease, MetadataKeys metadataKeys, boolean allowsUnfenced, Consumer<String> warnings) {
        this.allowsUnfenced = allowsUnfenced;
        this.lease = lease;
        this.permits = new Permits(metadataKeys);
        this.warnings = warnings;
    }

    WriteLease lease() {
        return lease;
    }

    /**
     * Turns permits off. Loading RDB or AOF files needs this, because it counts the target's keys and runs SWAPDB outside of transactions.
     */
    public void disablePermits() {
        usesPermits = false;
    }

    /** The name of a new writer, which counts as open from now on. */
    String registerWriter() {
        String name = lease.connectionNamePrefix() + WRITER_NUMBER_SEPARATOR + writerCounter.incrementAndGet();
        openWriterNames.add(name);
        return name;
    }

    /** @param mayHaveWritten false if the writer was closed before it was allowed to write */
    void onWriterClosed(TargetNodes writer, boolean mayHaveWritten) {
        if (openWriterNames.remove(writer.clientName()) && mayHaveWritten) {
            unfencedClosedWriters.add(writer);
        }
    }

    /** Fences the former writers, and ensures that a successor can fence this one. Only the lease holder may call it. */
    void admit(TargetNodes writer) throws RetryLaterException, InterruptedException {
        List<TargetNode> nodesWithoutKill = fenceFormerWriters(writer);
        for (TargetNode primary : nodesWithoutKill) {
            String refusal = usesPermits ? permits.tryEnforce(writer, primary, writer.clientName()) : null;
            if (refusal != null && !allowsUnfenced) {
                throw new OperatorNeededException("Target node " + primary.address()
                        + " rejects CLIENT LIST or CLIENT KILL, and " + refusal
                        + ". After a reconnect, a delayed write from the old connection could therefore be applied twice or"
                        + " overwrite a newer value. Grant the target user +client|list and +client|kill, or +watch."
                        + " To copy anyway, add --allow-unfenced-target, and run lockstep verify after each lost"
                        + " connection");
            }
        }
    }

    /** Fences the writers that this process has closed, if they have left a request unanswered. */
    public void fenceClosedWriters(TargetNodes currentWriter) throws RetryLaterException, InterruptedException {
        if (unfencedClosedWriters.stream().anyMatch(TargetNodes::mayHaveRequestsInTransit)) {
            fenceFormerWriters(currentWriter);
        }
    }

    /** Fences all former writers, and returns the nodes on which CLIENT KILL cannot be used. */
    public List<TargetNode> fenceFormerWriters(TargetNodes currentWriter)
            throws RetryLaterException, InterruptedException {
        List<TargetNodes> closedBefore = List.copyOf(unfencedClosedWriters);
        List<TargetNode> primaries = currentWriter.all();
        List<CompletableFuture<List<Reply>>> pendingReplies = primaries.stream()
                .map(primary -> primary.connection().sendAll(List.of(CLIENT_LIST, KILL_PROBE)))
                .toList();
        List<TargetNode> nodesWithoutKill = new ArrayList<>();
        for (int i = 0; i < primaries.size(); i++) {
            ServerConnection node = primaries.get(i).connection();
            if (!killFormerWriters(node, node.awaitAll(pendingReplies.get(i)), currentWriter.clientName())) {
                nodesWithoutKill.add(primaries.get(i));
            }
        }
        if (!nodesWithoutKill.isEmpty()) {
            permits.revoke(currentWriter, this::isFormerWriter);
            if (!usesPermits && closedBefore.stream().anyMatch(TargetNodes::mayHaveRequestsInTransit)) {
                warnOfLateWrites(nodesWithoutKill.getFirst().connection());
            }
        }
        closedBefore.forEach(unfencedClosedWriters::remove);
        return nodesWithoutKill;
    }

    /** Kills the former writers' connections on one node. Returns false if it refuses CLIENT KILL, or does not list client names. */
    private boolean killFormerWriters(ServerConnection node, List<Reply> listAndProbe, String ownName)
            throws RetryLaterException, InterruptedException {
        for (Reply reply : listAndProbe) {
            node.throwIfTransient(reply, CLIENT_LIST);
        }
        String clientList = String.valueOf(listAndProbe.get(0).string());
        boolean mayKill = listAndProbe.get(1) instanceof Reply.Count;
        boolean showsNames = false;
        List<RespCommand> kills = new ArrayList<>();
        for (String line : clientList.split("\n", -1)) {
            Map<String, String> client = ClientLine.fields(line);
            String name = client.get("name");
            String id = client.get("id");
            showsNames |= ownName.equals(name);
            if (name != null && id != null && lease.isOfThisCopy(name) && isFormerWriter(name)) {
                kills.add(kill(id));
            }
        }
        if (mayKill) {
            node.callInDatabase(0, kills, error -> !error.isTransient()); // a connection may be gone already
        }
        return mayKill && showsNames;
    }

    private boolean isFormerWriter(String writer) {
        return !openWriterNames.contains(writer) && !lease.isOfOtherMember(writer);
    }

    private void warnOfLateWrites(ServerConnection node) {
        warnings.accept("Target node " + node + " rejects CLIENT KILL, so it may still execute writes from "
                + "a connection that was lost. These writes could overwrite newer data. Run lockstep verify once that connection"
                + " has closed on the server");
    }

    private static RespCommand kill(String id) {
        return RespCommand.of("CLIENT", "KILL", "ID", id);
    }

    /** The names of the permits and of the hash that lists them. These keys must stay in database 0. */
    public List<String> keys() {
        return permits.keys();
    }

    /** The commands that recreate the open writers' permits, to be run in the same transaction as a FLUSHALL. */
    public List<RespCommand> restoreCommands(TargetNodes primaries, TargetNode primary) {
        return permits.restoreCommands(primaries, primary, openWriterNames);
    }

    /** Deletes all permits of the copy. The given writer continues without permit checks. */
    public void revokeAllPermits(TargetNodes currentWriter) throws RetryLaterException, InterruptedException {
        currentWriter.allWithRecordsNode().forEach(primary -> primary.link().setRequestWrapper(null));
        permits.revoke(currentWriter, name -> true);
    }

    /** Revokes the permits of this process, which may have lost the lease. */
    public void revokeOwnPermits(TargetAccess access) throws RetryLaterException, InterruptedException {
        if (permits.hasGranted()) {
            try (TargetNodes primaries = access.connectWithoutLease()) {
                permits.revoke(
                        primaries, name -> name.startsWith(lease.connectionNamePrefix() + WRITER_NUMBER_SEPARATOR));
            }
        }
    }
}
