package dev.lockstep.sync.internal.source;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerLink;
import dev.lockstep.sync.internal.server.ServerLinkOpener;
import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.sync.internal.trouble.SlotsMovedException;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.TopologyWatcher;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Sends questions to the primaries of a source. Connects on first use, even after {@link #close}. Confined to one thread. */
public final class SourceNodes implements AutoCloseable {

    private static final byte[] EXISTS = ascii("EXISTS");

    /** A primary's slots, and its position at the same moment. */
    public record Seen(SlotView slots, Position position) {}

    private final TopologyWatcher source;
    private final Function<NodeAddress, CompletableFuture<ServerLink>> connect;
    private final Duration patience;
    private final Map<NodeAddress, ServerLink> connected = new HashMap<>();

    public SourceNodes(
            TopologyWatcher source, Function<NodeAddress, CompletableFuture<ServerLink>> connect, Duration patience) {
        this.source = source;
        this.connect = connect;
        this.patience = patience;
    }

    /**
     * The current slots and position of a Redis Cluster shard's primary.
     *
     * @throws RetryLaterException if it does not answer, or no primary is known
     * @throws SlotsMovedException if there is no such shard any more
     */
    public Seen view(String shard) throws RetryLaterException, InterruptedException {
        Replies node = ofCluster(shard);
        node.send(CommandWords.of("MULTI"));
        node.send(CommandWords.of("CLUSTER", "NODES"));
        node.send(CommandWords.of("INFO", "replication"));
        List<Reply> told = Replies.elements(node.ask(CommandWords.of("EXEC")));
        if (told.size() != 2) {
            throw new OperatorNeededException("The primary of source shard " + shard
                    + " does not answer CLUSTER NODES and INFO in a transaction. Grant the user of the"
                    + " source +multi, +exec, +info and +cluster|nodes");
        }
        try {
            SlotView slots = SlotView.parse(String.valueOf(Replies.text(told.get(0))));
            Position position = Replies.ofPrimary(told.get(1));
            if (!slots.isPrimary() || position == null) {
                throw new RetryLaterException("source shard " + shard + " changes its primary");
            }
            return new Seen(slots, position);
        } catch (IllegalArgumentException e) {
            throw new OperatorNeededException(
                    "Source shard " + shard + " says what cannot be read: " + e.getMessage(), e);
        }
    }

    /** Whether the primary of a shard of a Redis Cluster has a key. */
    public boolean has(String shard, byte[] key) throws RetryLaterException, InterruptedException {
        Reply told = ofCluster(shard).askOrError(CommandWords.of(EXISTS, key));
        if (told instanceof Reply.Failure failure) {
            if (failure.is("ASK") || failure.is("MOVED")) {
                return false; // the node lacks the key, or its whole slot
            }
            throw new RetryLaterException("source shard " + shard + " answered EXISTS with: " + failure.text());
        }
        return told instanceof Reply.Count count && count.value() > 0;
    }

    private Replies ofCluster(String shard) throws RetryLaterException, InterruptedException {
        if (source.current().shards().stream().noneMatch(known -> known.name().equals(shard))) {
            throw new SlotsMovedException("source shard " + shard + " is not there any more");
        }
        return of(shard);
    }

    /**
     * The primary of a shard.
     *
     * @throws RetryLaterException if it cannot be connected to, or no primary is known
     */
    Replies of(String shard) throws RetryLaterException, InterruptedException {
        Node primary = primary(shard);
        if (primary == null) {
            throw new RetryLaterException("source shard " + shard + " has no primary that answers");
        }
        ServerLink link = connected.get(primary.address());
        if (link == null || link.isLost()) {
            link = ServerLinkOpener.await(connect.apply(primary.address()), primary.address(), patience);
            link.useExpiries(ExpiryTimes.of(primary.version()));
            connected.put(primary.address(), link);
        }
        return new Replies(link, patience);
    }

    private @Nullable Node primary(String name) {
        return source.current().shards().stream()
                .filter(shard -> shard.name().equals(name))
                .map(Shard::primary)
                .filter(node -> node != null && node.reachable())
                .findFirst()
                .orElse(null);
    }

    @Override
    public void close() {
        connected.values().forEach(ServerLink::close);
        connected.clear();
    }
}
