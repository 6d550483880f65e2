package dev.lockstep.client.internal.route;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.OnUncovered;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.call.HeldBounds;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.near.Trackers;
import dev.lockstep.client.internal.replica.ReplicaPreference;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.Topology;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** All shards of a deployment, and which of them owns which slot. Thread-safe. */
public final class Routes {
    /* The table has the destination of each slot: its shard, or a crossing while the slot changes its owner. The table follows the
     * topology and the nodes' MOVED replies. Neither has to be right: a node executes no call for a slot that it does not own, so a
     * wrong entry only costs a redirect. But the order of the calls must be right, so every change of an entry passes a crossing.
     *
     * One server or a Sentinel group has a single shard, and needs no table and no crossings. But a single server may turn out to be
     * a cluster. The table is then made, the calls that the single shard has held are dispatched again, and only after that do new
     * calls get slots. */

    private static final long QUIET_PAUSE = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long SEEK_PAUSE = TimeUnit.MILLISECONDS.toNanos(50);
    private static final int PATIENT_REDIRECTS = 2;
    private static final Backoff REDIRECTS = new Backoff(5, 50, TimeUnit.MILLISECONDS);

    public final Trackers trackers = new Trackers();
    /** Completes when the first shards are known, or when calls to all shards should stop waiting for that. */
    public final CompletableFuture<Boolean> discovery = new CompletableFuture<>();

    /** Runs whenever the lane of a shard has a new link. */
    public volatile Runnable onNewPrimary = () -> {};

    /** Takes the calls that were made for a single server, which has turned out to be a cluster. */
    final Consumer<Call> dispatchInCluster;

    final Scans scans = new Scans();
    final Scripts scripts = new Scripts();
    final Environment environment;
    final ReplicaPreference replicaPreference;

    /** The limits that all crossings share. */
    final HeldBounds crossingBounds;

    private final Limits limits;
    private final LinkOpener opener;
    private final Scheduler scheduler;
    private final DispatchBarrier barrier = new DispatchBarrier();
    private volatile AtomicReferenceArray<@Nullable CallDestination> owners = new AtomicReferenceArray<>(0);
    /** The owner of each slot according to the topology. */
    private volatile AtomicReferenceArray<@Nullable ShardRoute> byTopology = new AtomicReferenceArray<>(0);

    private final Set<Crossing> crossings = ConcurrentHashMap.newKeySet();
    private final AtomicInteger changes = new AtomicInteger();
    private final AtomicInteger slotVersion = new AtomicInteger();
    private volatile AtomicIntegerArray moves = new AtomicIntegerArray(0);
    private final AtomicInteger turn = new AtomicInteger();

    private volatile List<ShardRoute> shards = List.of();
    /** The only shard outside a Redis Cluster. */
    private volatile @Nullable ShardRoute only;

    private volatile boolean sharded;
    private volatile boolean closed;
    private volatile @Nullable SlotLabels labels;

    @GuardedBy("this")
    private final Map<String, ShardRoute> byName = new LinkedHashMap<>();

    @GuardedBy("this")
    private long followed = -1;

    public Routes(
            Environment environment,
            Limits limits,
            ReplicaPreference replicaPreference,
            Consumer<Call> dispatchInCluster) {
        this.replicaPreference = replicaPreference;
        this.dispatchInCluster = dispatchInCluster;
        this.environment = environment;
        this.limits = limits;
        this.scheduler = environment.scheduler();
        this.opener = new LinkOpener(environment);
        this.crossingBounds = new HeldBounds(limits);
        if (environment.topology().slots() > 0) {
            makeTable();
            sharded = true;
        }
    }

    private void makeTable() {
        int slots = environment.topology().slots();
        AtomicReferenceArray<@Nullable CallDestination> table = new AtomicReferenceArray<>(slots);
        for (int slot = 0; slot < slots; slot++) {
            table.set(slot, uncovered(slot, null));
        }
        byTopology = new AtomicReferenceArray<>(slots);
        moves = new AtomicIntegerArray(slots);
        owners = table;
    }

    /** Whether a new call needs a slot. Once true, it stays so. */
    public boolean sharded() {
        return sharded;
    }

    /** Whether there is a table, which is so a moment before new calls need slots. */
    boolean hasSlots() {
        return owners.length() > 0;
    }

    /** Whether the user has named a single server, and all slots are in one shard: no command then needs to name its slot. */
    public boolean actsAsOneServer() {
        return !sharded
                || (environment.deployment().mode() == Deployment.Mode.STANDALONE
                        && shards.stream().filter(shard -> shard.ownsSlots).count() == 1);
    }

    private ShardRoute only() {
        return Objects.requireNonNull(only);
    }

    /** Whether a primary answers the topology, and its lane is not open yet. */
    public boolean isConnecting() {
        return shards.stream().anyMatch(shard -> {
            NodeAddress target = shard.primary.target();
            return shard.primary.address() == null && target != null && shard.context.answersAsPrimary(target);
        });
    }

    /** Why calls cannot be sent now, for people; null while they can, whatever their keys. */
    public @Nullable String trouble() {
        Topology topology = environment.topology().current();
        if (closed) {
            return "this Lockstep is closed";
        }
        for (ShardRoute shard : shards) {
            NodeAddress primary = shard.primary.address();
            if (shard.ownsSlots && primary == null) {
                return shard.trouble();
            }
            if (shard.ownsSlots && shard.isDoubted() && !shard.primary.answersPings()) {
                return "the primary of shard " + shard.name() + " (" + primary + ") did not answer";
            }
        }
        boolean uncovered =
                shards.isEmpty() || (sharded && !topology.uncovered().isEmpty());
        return uncovered ? "no shard owned the slots " + topology.uncovered() + environment.problem() : null;
    }

    public List<ShardRoute> all() {
        return shards;
    }

    /**
     * All shards, for a call that concerns each of them.
     *
     * @throws NoPrimaryException if no shard is known yet
     */
    public List<ShardRoute> allFor(String call) {
        List<ShardRoute> now = shards;
        if (now.isEmpty()) {
            throw new NoPrimaryException(
                    call + " was not sent: no shard of the cluster is known yet. Nothing was executed:"
                            + " it is safe to call it again");
        }
        return now;
    }

    public boolean isClosed() {
        return closed;
    }

    /** Opens the connections that a near cache needs, unless another one has done so. */
    public void track(Trackers.Reader reader) {
        trackers.add(reader);
        shards.forEach(shard -> shard.tracked.follow());
    }

    public void untrack(Trackers.Reader reader) {
        trackers.remove(reader);
        shards.forEach(shard -> shard.tracked.follow());
    }

    /** Hands the call to the owner of its slot, or to any shard if the call has no slot. */
    public void submit(Call call) {
        if (call.slot == Call.NO_CLUSTER) {
            only().submit(call);
            return;
        }
        ShardRoute any = call.slot < 0 ? any(turn.getAndIncrement()) : null;
        if (any != null) {
            any.submit(call);
            return;
        }
        int stripe = barrier.enter();
        try {
            destination(Math.max(0, call.slot)).submit(call); // a call without a slot waits at slot 0
        } finally {
            barrier.leave(stripe);
        }
    }

    /** Hands over the calls of one caller, in order. Only for calls without a cluster. */
    public void submitAll(List<Call> calls) {
        only().submitAll(calls);
    }

    /** Where calls to a slot go now. */
    public CallDestination destination(int slot) {
        CallDestination entry = owners.get(slot);
        if (entry == null) {
            throw new IllegalStateException("Slot " + slot + " has no entry");
        }
        return entry;
    }

    /** How many times the slot has begun to change its owner; 0 without a Redis Cluster. */
    int moves(int slot) {
        return slot < 0 ? 0 : moves.get(slot);
    }

    /** Rises before calls go to a slot's new owner, and before a shard leaves the deployment. */
    public int slotVersion() {
        return slotVersion.get();
    }

    /** The crossing is about to open to another shard than the slot's former owner. */
    void reassign(Crossing crossing, ShardRoute next) {
        next.slotArrives(crossing.from == null);
        if (crossing.from != null) {
            slotVersion.incrementAndGet();
        }
        crossing.owner = next;
        changes.incrementAndGet();
    }

    /** The shard that owns the slot; null while the slot changes its owner or has none. */
    @Nullable
    public ShardRoute owner(int slot) {
        if (slot < 0 || !hasSlots()) {
            return !hasSlots() ? only() : sharded ? owner(0) : null;
        }
        CallDestination entry = destination(slot);
        return entry instanceof Crossing crossing ? crossing.opened() : (ShardRoute) entry;
    }

    /** A shard for a call that any shard can execute: the same for the same hash, while its primary's lane is open. */
    public @Nullable ShardRoute any(int hash) {
        List<ShardRoute> now = shards;
        if (now.isEmpty()) {
            return null; // no shard is known yet
        }
        int start = Math.floorMod(hash, now.size());
        for (int i = 0; i < now.size(); i++) {
            ShardRoute shard = now.get((start + i) % now.size());
            if (shard.primary.address() != null) {
                return shard;
            }
        }
        return now.get(start);
    }

    /** Whether a call to this slot fails at once, since no shard owns it. */
    boolean refusesUncovered(int slot) {
        return limits.uncovered() == OnUncovered.FAIL && !shards.isEmpty() && namedOwner(slot) == null;
    }

    /** The shard that the topology names as the slot's owner; null if it names none. */
    @Nullable
    public ShardRoute namedOwner(int slot) {
        return hasSlots() ? byTopology.get(Math.max(0, slot)) : only();
    }

    /**
     * The shard's name in a token. Every process knows a Sentinel group by the same name. In a Redis Cluster, the label is a hash of
     * the slots that the shard owns now, as far as this client knows.
     */
    public String label(ShardRoute shard) {
        return sharded() ? labels().getOrDefault(shard, "") : shard.name();
    }

    private Map<ShardRoute, String> labels() {
        SlotLabels known = labels;
        int now = changes.get();
        if (known == null || known.changes() != now) {
            known = SlotLabels.of(now, shards, owners.length(), owners::get);
            labels = known;
        }
        return known.texts();
    }

    /** Follows a redirect that a node of {@code from} has sent. The lane has taken the call back. */
    void redirected(Call call, Redirect redirect, ShardRoute from) {
        int times = ++call.redirects;
        long pause = REDIRECTS.nanos(times);
        NodeAddress node = redirect.node();
        ShardRoute named = node == null ? null : shardOf(node);
        if (node != null) {
            from.context.suspect(node, "named by " + redirect.text());
        }
        if (redirect.kind() == Redirect.Kind.MOVED && redirect.slot() != call.slot && named != null) {
            named.ask(call); // the node computed another slot for the call, so the table stays as it is
            return;
        }
        if (call.slot < 0 || call.traits.blocks(call.request)) {
            scheduler.later(pause, () -> submit(call)); // such a call has no order to keep
            return;
        }
        switch (redirect.kind()) {
            case MOVED -> {
                from.suspectPrimary(redirect.text());
                cross(call, from, named, times > PATIENT_REDIRECTS ? pause : 0, redirect.text());
            }
            case ASK -> {
                boolean waiting = destination(call.slot) instanceof Crossing crossing && crossing.from == from;
                if (named == null || waiting) {
                    cross(call, from, from, pause, redirect.text());
                } else {
                    named.ask(call);
                }
            }
            case TRYAGAIN -> cross(call, from, from, pause, redirect.text());
            case CLUSTERDOWN -> {
                if (limits.uncovered() == OnUncovered.FAIL && redirect.isOfUncoveredSlot()) {
                    call.refuse(redirect.text());
                } else {
                    cross(call, from, from, pause, redirect.text());
                }
            }
        }
    }

    private @Nullable ShardRoute shardOf(NodeAddress primary) {
        for (ShardRoute shard : shards) {
            if (primary.equals(shard.primary.target())) {
                return shard;
            }
        }
        return null;
    }

    /** Sends the call through a crossing from one shard to another. {@code to} is null if the next owner is not known yet. */
    private void cross(Call call, ShardRoute from, @Nullable ShardRoute to, long pauseNanos, String why) {
        CallDestination now = cross(call.slot, from, to, pauseNanos, why);
        if (now instanceof Crossing crossing && crossing.from == from) {
            crossing.giveBack(call);
        } else if (pauseNanos > 0) {
            scheduler.later(pauseNanos, () -> submit(call));
        } else {
            submit(call);
        }
    }

    /** Replaces the slot's entry with a crossing if the entry is {@code from}. Returns the entry as it is afterwards. */
    private CallDestination cross(int slot, ShardRoute from, @Nullable ShardRoute to, long pauseNanos, String why) {
        CallDestination now = destination(slot);
        if (now == from) {
            Crossing made = new Crossing(slot, from, this, why);
            made.leadsTo(to, why);
            if (pauseNanos > 0) {
                made.pause();
            }
            crossings.add(made);
            if (owners.compareAndSet(slot, from, made)) {
                begin(from, Map.of(slot, made));
                if (pauseNanos > 0) {
                    scheduler.later(pauseNanos, made::resume);
                }
                seekDestination(made);
            } else {
                crossings.remove(made);
            }
            now = destination(slot);
        }
        if (now instanceof Crossing crossing && crossing.from == from && to != null && !crossing.hasDestination()) {
            crossing.leadsTo(to, why);
        }
        return now;
    }

    /** A redirect may name an unknown node. After a pause, the slot then goes to its owner in the topology, right or not. */
    private void seekDestination(Crossing crossing) {
        if (!crossing.hasDestination() && crossing.opened() == null) {
            scheduler.later(SEEK_PAUSE, () -> {
                ShardRoute owner = namedOwner(crossing.slot);
                if (owner != null && !crossing.hasDestination()) {
                    crossing.leadsTo(owner, "the topology has it there");
                } else {
                    seekDestination(crossing);
                }
            });
        }
    }

    /** The heir's new primary lacks keys that came with its last slot. Reports a rollback to the sessions of every shard. */
    void reportLossAt(ShardRoute heir) {
        known().forEach(shard -> shard.history.reportLossAt(heir.history));
    }

    private synchronized List<ShardRoute> known() {
        return List.copyOf(byName.values());
    }

    /** Takes a redirect that a node of {@code from} has sent on an exclusive connection, whose calls are never repeated. */
    public void moved(int slot, Redirect redirect, ShardRoute from) {
        NodeAddress node = redirect.node();
        from.suspectPrimary(redirect.text());
        if (redirect.kind() == Redirect.Kind.MOVED && node != null && !from.has(node) && slot >= 0) {
            from.context.suspect(node, "named by " + redirect.text());
            cross(slot, from, shardOf(node), 0, redirect.text());
        }
    }

    /** Begins the evacuation, after the crossings have taken their slots' entries in the table. */
    private void begin(ShardRoute from, Map<Integer, Crossing> made) {
        made.keySet().forEach(moves::incrementAndGet); // before any of them can open
        await(barrier.begin(), new Evacuation(from, made));
    }

    private void await(DispatchBarrier.Wait wait, Evacuation evacuation) {
        if (wait.isOver()) {
            evacuation.go();
        } else {
            scheduler.later(QUIET_PAUSE, () -> await(wait, evacuation));
        }
    }

    /** Replaces an open crossing with its shard, so that calls go there directly. */
    void leave(Crossing crossing) {
        owners.compareAndSet(crossing.slot, crossing, crossing.opened());
        crossings.remove(crossing);
        ShardRoute from = crossing.from;
        if (from != null && !shards.contains(from)) {
            scheduler.later(QUIET_PAUSE, this::dissolve);
        }
    }

    private Crossing uncovered(int slot, @Nullable ShardRoute from) {
        Crossing crossing = new Crossing(slot, from, this, "no shard covers it");
        crossings.add(crossing);
        return crossing;
    }

    /** Takes the replicas of a single shard that has had no primary yet. */
    public synchronized void followUnverified(Topology topology) {
        if (!closed && followed <= 0 && !hasSlots()) {
            topology.shards().forEach(only()::follow);
        }
    }

    /** Takes a new topology. Makes routes for new shards, and crossings for slots that have another owner. */
    public synchronized void follow(Topology topology) {
        if (closed || topology.version() < followed) {
            return;
        }
        followed = topology.version();
        boolean becomesCluster = !sharded && environment.topology().slots() > 0;
        if (becomesCluster) {
            byName.clear();
            makeTable();
        }
        List<ShardRoute> now = new ArrayList<>();
        @Nullable ShardRoute[] covering = new ShardRoute[byTopology.length()];
        for (Shard shard : topology.shards()) {
            ShardRoute route = byName.computeIfAbsent(
                    shard.name(), name -> new ShardRoute(new ShardContext(name, environment, opener), this, limits));
            now.add(route);
            for (SlotRange range : hasSlots() ? shard.slots() : List.<SlotRange>of()) {
                Arrays.fill(covering, range.first(), range.last() + 1, route);
            }
        }
        only = hasSlots() || now.isEmpty() ? only : now.get(0);
        if (!becomesCluster && !now.containsAll(shards)) {
            slotVersion.incrementAndGet();
        }
        boolean otherShards = !now.equals(shards);
        shards = List.copyOf(now);
        if (otherShards) {
            changes.incrementAndGet();
        }
        for (Shard shard : topology.shards()) {
            ShardRoute route = byName.get(shard.name());
            if (route != null) {
                route.follow(shard);
            }
        }
        assign(covering);
        dissolve();
        if (becomesCluster) {
            ShardRoute single = only;
            if (single != null) {
                single.primary.handOver();
                single.close(true);
            }
            sharded = true;
        }
        if (!now.isEmpty()) {
            discovery.complete(true);
        }
    }

    private void assign(@Nullable ShardRoute[] covering) {
        Map<ShardRoute, Map<Integer, Crossing>> leaving = new LinkedHashMap<>();
        for (int slot = 0; slot < covering.length; slot++) {
            ShardRoute to = covering[slot];
            boolean stranded = destination(slot) instanceof ShardRoute owner && !shards.contains(owner);
            if (to != byTopology.get(slot) || stranded) {
                byTopology.set(slot, to);
                assign(slot, to, leaving);
            }
        }
        leaving.forEach(this::begin);
    }

    private void assign(int slot, @Nullable ShardRoute to, Map<ShardRoute, Map<Integer, Crossing>> leaving) {
        String why = to == null ? "no shard covers it any more" : "it goes to shard " + to.name();
        while (true) {
            CallDestination now = destination(slot);
            if (now instanceof Crossing crossing) {
                if (crossing.leadsTo(to, why)) {
                    return;
                }
                leave(crossing); // the crossing has just opened to another shard
            } else if (now == to) {
                return;
            } else {
                ShardRoute from = (ShardRoute) now;
                Crossing made = new Crossing(slot, from, this, why);
                made.leadsTo(to, why);
                crossings.add(made);
                if (owners.compareAndSet(slot, now, made)) {
                    leaving.computeIfAbsent(from, shard -> new HashMap<>()).put(slot, made);
                    return;
                }
                crossings.remove(made);
            }
        }
    }

    /** Closes the routes of shards that have left the deployment, once no slot and no crossing refers to them. */
    private synchronized void dissolve() {
        byName.values().removeIf(route -> {
            boolean gone =
                    !shards.contains(route) && crossings.stream().noneMatch(crossing -> crossing.refersTo(route));
            for (int slot = 0; gone && slot < owners.length(); slot++) {
                gone = owners.get(slot) != route;
            }
            if (gone) {
                route.close(true);
            }
            return gone;
        });
    }

    public void sweep() {
        shards.forEach(ShardRoute::sweep);
        crossings.forEach(Crossing::sweep);
    }

    public void close() {
        List<ShardRoute> left;
        synchronized (this) {
            closed = true;
            left = List.copyOf(byName.values());
        }
        String when = "before Lockstep was closed";
        crossings.forEach(crossing -> crossing.close().forEach(call -> call.giveUp(when, "it waited")));
        left.forEach(shard -> shard.close(false));
    }
}
