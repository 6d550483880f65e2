package dev.lockstep.sync.internal.source;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.Link;
import dev.lockstep.sync.internal.server.LinkOpener;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.trouble.Obstacle;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.sync.internal.trouble.SourceMoved;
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
    private final Function<NodeAddress, CompletableFuture<Link>> connect;
    private final Duration patience;
    private final Map<NodeAddress, Link> connected = new HashMap<>();

    public SourceNodes(
            TopologyWatcher source, Function<NodeAddress, CompletableFuture<Link>> connect, Duration patience) {
        this.source = source;
        this.connect = connect;
        this.patience = patience;
    }

    /**
     * The current slots and position of a Redis Cluster shard's primary.
     *
     * @throws Setback if it does not answer, or no primary is known
     * @throws SourceMoved if there is no such shard any more
     */
    public Seen view(String shard) throws Setback, InterruptedException {
        Replies node = ofCluster(shard);
        node.send(Words.of("MULTI"));
        node.send(Words.of("CLUSTER", "NODES"));
        node.send(Words.of("INFO", "replication"));
        List<Reply> told = Replies.elements(node.ask(Words.of("EXEC")));
        if (told.size() != 2) {
            throw new Obstacle("The primary of source shard " + shard
                    + " does not answer CLUSTER NODES and INFO in a transaction. Grant the user of the"
                    + " source +multi, +exec, +info and +cluster|nodes");
        }
        try {
            SlotView slots = SlotView.parse(String.valueOf(Replies.text(told.get(0))));
            Position position = Replies.ofPrimary(told.get(1));
            if (!slots.isPrimary() || position == null) {
                throw new Setback("source shard " + shard + " changes its primary");
            }
            return new Seen(slots, position);
        } catch (IllegalArgumentException e) {
            throw new Obstacle("Source shard " + shard + " says what cannot be read: " + e.getMessage(), e);
        }
    }

    /** Whether the primary of a shard of a Redis Cluster has a key. */
    public boolean has(String shard, byte[] key) throws Setback, InterruptedException {
        Reply told = ofCluster(shard).askOrError(Words.of(EXISTS, key));
        if (told instanceof Reply.Failure failure) {
            if (failure.is("ASK") || failure.is("MOVED")) {
                return false; // the node lacks the key, or its whole slot
            }
            throw new Setback("source shard " + shard + " answered EXISTS with: " + failure.text());
        }
        return told instanceof Reply.Count count && count.value() > 0;
    }

    private Replies ofCluster(String shard) throws Setback, InterruptedException {
        if (source.current().shards().stream().noneMatch(known -> known.name().equals(shard))) {
            throw new SourceMoved("source shard " + shard + " is not there any more");
        }
        return of(shard);
    }

    /**
     * The primary of a shard.
     *
     * @throws Setback if it cannot be connected to, or no primary is known
     */
    Replies of(String shard) throws Setback, InterruptedException {
        Node primary = primary(shard);
        if (primary == null) {
            throw new Setback("source shard " + shard + " has no primary that answers");
        }
        Link link = connected.get(primary.address());
        if (link == null || link.isLost()) {
            link = LinkOpener.await(connect.apply(primary.address()), primary.address(), patience);
            link.tells(ExpiryTimes.of(primary.version()));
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
        connected.values().forEach(Link::close);
        connected.clear();
    }
}
