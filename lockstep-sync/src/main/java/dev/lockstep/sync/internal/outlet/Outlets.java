package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.server.Link;
import dev.lockstep.sync.internal.server.LinkOpener;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.trouble.Setback;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * One source shard's connections to all primaries of the target. The first failure or change of topology ends them all. Confined to
 * one thread.
 */
public final class Outlets implements Route, AutoCloseable {

    private final Target target;
    private final boolean sharded;
    private final List<NodeAddress> owners;
    private final Map<NodeAddress, Outlet> byNode = new HashMap<>();
    private final Outlet[] bySlot;
    private final Outlet records;

    private Outlets(Target target, CopyContext context) throws Setback {
        this.target = target;
        this.sharded = target.isSharded();
        this.owners = target.owners();
        this.records = context.outlet(owners.get(0));
        for (NodeAddress owner : owners) {
            byNode.computeIfAbsent(owner, context::outlet);
        }
        this.bySlot = owners.stream().map(byNode::get).toArray(Outlet[]::new);
    }

    /** Connects to all primaries as the target's owner, and kills the connections of former owners. */
    static Outlets open(CopyContext context) throws Setback, InterruptedException {
        Outlets outlets = new Outlets(context.target(), context);
        List<Outlet> every = new ArrayList<>(outlets.byNode.values());
        every.add(outlets.records);
        boolean made = false;
        try {
            connect(every, context, context.ownership().connectionName());
            // A Valkey in import mode expires no keys for a client that sends this. Other servers refuse it.
            every.forEach(outlet -> outlet.link().call(Words.of("CLIENT", "IMPORT-SOURCE", "ON")));
            Replies records = outlets.records.replies();
            context.ownership().renew(records); // only the owner may kill connections
            for (Outlet outlet : outlets.all()) {
                context.ownership().expelOthers(outlet.replies());
            }
            context.ownership().renew(records); // after all connections have their names
            made = true;
            return outlets;
        } finally {
            if (!made) {
                outlets.close();
            }
        }
    }

    /** A single connection that carries no copied data. */
    static Outlet open(NodeAddress node, CopyContext context) throws Setback, InterruptedException {
        Outlet outlet = context.outlet(node);
        connect(List.of(outlet), context, "lockstep-keeper");
        return outlet;
    }

    private static void connect(List<Outlet> outlets, CopyContext context, String name)
            throws Setback, InterruptedException {
        List<CompletableFuture<Link>> links =
                outlets.stream().map(outlet -> context.open(outlet, name)).toList();
        boolean made = false;
        try {
            for (int i = 0; i < links.size(); i++) {
                Link link = opened(outlets.get(i).node(), links.get(i), context);
                link.tells(context.expiries());
                outlets.get(i).use(link);
            }
            made = true;
        } finally {
            if (!made) {
                links.forEach(link -> link.thenAccept(Link::close));
            }
        }
    }

    private static Link opened(NodeAddress node, CompletableFuture<Link> link, CopyContext context)
            throws Setback, InterruptedException {
        try {
            return LinkOpener.await(link, node, context.patience());
        } catch (Setback e) {
            if (link.isCompletedExceptionally()) {
                context.target().suspect(node, String.valueOf(e.getMessage()));
            }
            throw e;
        }
    }

    @Override
    public boolean isSharded() {
        return sharded;
    }

    @Override
    public Outlet of(int slot) {
        return bySlot[sharded ? slot : 0];
    }

    public boolean owns(Outlet outlet, int slot) {
        return of(slot) == outlet;
    }

    @Override
    public List<Outlet> all() {
        return new ArrayList<>(byNode.values());
    }

    public List<Replies> replies() {
        return byNode.values().stream().map(Outlet::replies).toList();
    }

    /** The connection for the copy's records: to the owner of slot 0, always in database 0. */
    public Outlet records() {
        return records;
    }

    /** Any slot that this node owns. */
    int slotOf(Outlet outlet) {
        return sharded ? owners.indexOf(outlet.node()) : 0;
    }

    /** @throws Setback if a connection has failed, or a shard has another primary now */
    public void check() throws Setback {
        records.check();
        for (Outlet outlet : byNode.values()) {
            outlet.check();
            if (!target.isPrimary(outlet.node())) {
                throw new Setback(outlet.node() + " is not a primary of the target any more");
            }
        }
    }

    @Override
    public void close() {
        records.close();
        byNode.values().forEach(Outlet::close);
    }
}
