package dev.lockstep.client.internal.route;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.StaleReadException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.durable.GroupCommit;
import dev.lockstep.client.internal.durable.Losses;
import dev.lockstep.client.internal.history.Floor;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.history.ShardHistory;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.near.TrackedLane;
import dev.lockstep.client.internal.primary.BlockingLane;
import dev.lockstep.client.internal.primary.IdlePool;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.primary.PrimaryLaneOwner;
import dev.lockstep.client.internal.replica.Replicas;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import io.lettuce.core.protocol.CommandType;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One shard as a call sees it. The route chooses a lane for the call, and notes what the reply shows before the caller gets it. Thread-safe. */
public final class ShardRoute implements CallDestination, PrimaryLaneOwner, Replicas.Owner, TrackedLane.Owner {

    /** Proxies close idle connections, often after 30 s, and load balancers drop them without a word. */
    private static final int BEATS_PER_KEEP_ALIVE = 10;

    private static final Logger log = LoggerFactory.getLogger(ShardRoute.class);

    public final ShardContext context;
    public final ShardHistory history;
    public final PrimaryLane primary;
    final TrackedLane tracked;
    public final BlockingLane blocking;
    public final GroupCommit commit;
    public final Losses losses;

    public final IdlePool<ExclusiveLink> idleExclusives = new IdlePool<>(ExclusiveLink::close);

    /** Borrowed or idle. */
    final Set<ExclusiveLink> exclusives = new CopyOnWriteArraySet<>();

    /** Whether the topology gives the shard any slot. */
    volatile boolean ownsSlots;

    /** The configuration epoch up to which the history's arrival covers all slots. */
    volatile long epoch;

    private final Routes routes;
    private final SlotOwnershipCheck ownership;
    final Replicas replicas;

    /** The servers that a REPLICAOF has reached. The log names each once. */
    private final Set<NodeAddress> roleChanged = ConcurrentHashMap.newKeySet();

    private int beats;

    ShardRoute(ShardContext context, Routes routes, Limits limits) {
        this.context = context;
        this.routes = routes;
        this.ownership = new SlotOwnershipCheck(this, routes);
        this.history = context.history;
        this.primary = new PrimaryLane(context, this, limits);
        this.replicas =
                new Replicas(context, primary, this, limits.replicaPatience().toNanos(), routes.replicaPreference);
        this.tracked = new TrackedLane(context, primary, this, routes.trackers);
        this.blocking = new BlockingLane(context, primary, this);
        this.commit = new GroupCommit(history, replicas::copies, context.counters);
        this.losses = new Losses(context, primary, replicas, this::has, limits.journalBytes());
    }

    public String name() {
        return history.name();
    }

    @Override
    public void submit(Call call) {
        CommandTraits traits = call.traits;
        call.goesTo(this);
        if (traits.access() == CommandTraits.Access.SCAN) {
            routes.scans.continues(call, name());
        } else if (call.command.getType() == CommandType.SCRIPT) {
            routes.scripts.seen(call);
        }
        if (traits.blocks(call.request)) {
            blocking.submit(call); // later calls may overtake it
        } else if (!call.policy.readsReplicas()) {
            primary.submit(call);
        } else if (traits.isRead()) {
            submitRead(call);
        } else {
            call.countAsPendingWrite();
            primary.submit(call);
        }
    }

    private void submitRead(Call call) {
        Floor floor = call.floor(history);
        if (floor.hasUncheckedToken() && primary.address() != null) {
            floor.checkToken(primary::now);
        }
        if (call.followsPendingWrite()) {
            replicas.submitToPrimary(call);
        } else if (call.keep != null && tracked.send(call)) {
            return;
        } else if (replicas.accepts(call)) {
            replicas.submit(call);
        } else {
            primary.submit(call);
        }
    }

    /** Submits the calls of one caller in order. Plain calls to the primary go to its link together. */
    void submitAll(List<Call> calls) {
        int from = 0;
        for (int i = 0; i < calls.size(); i++) {
            Call call = calls.get(i);
            if (isPlain(call)) {
                call.goesTo(this);
            } else {
                sendTogether(calls.subList(from, i));
                submit(call);
                from = i + 1;
            }
        }
        sendTogether(calls.subList(from, calls.size()));
    }

    private void sendTogether(List<Call> calls) {
        if (!calls.isEmpty()) {
            primary.submitAll(calls);
        }
    }

    private static boolean isPlain(Call call) {
        CommandTraits traits = call.traits;
        return !call.policy.readsReplicas()
                && traits.access() != CommandTraits.Access.SCAN
                && call.command.getType() != CommandType.SCRIPT
                && !traits.blocks(call.request);
    }

    /** Sends the call to the primary after an {@code ASKING}: the shard is importing the slot, and has the key already. */
    void ask(Call call) {
        call.goesTo(this);
        call.asking = true;
        primary.submit(call);
    }

    @Override
    public void answer(Attempt attempt, Call call) {
        Floor floor = call.floor(history);
        Mark mark = attempt.mark;
        Position seen = attempt.seen;
        if (mark != null && call.fellToPrimary) {
            context.counters.primaryReads.increment();
            if (call.foundNoReplica) {
                context.counters.fallbacks.increment();
            }
        }
        if (mark != null) {
            floor.raise(call.buckets, mark);
        } else if (seen != null) {
            floor.raise(call.buckets, seen);
        }
        if (call.policy.onRollback() == OnRollback.FAIL && call.traits.isRead() && floor.takeRollback()) {
            boolean thrown = call.fail(new StaleReadException("A failover of shard " + name()
                    + " took back writes that this session had seen. The session continues with the data of the"
                    + " new primary: read again what you need"));
            if (!thrown) { // the read had timed out, so the next one must tell
                floor.doubt();
            }
            return;
        }
        String error = attempt.replyError();
        boolean succeeded = error == null;
        if (succeeded && call.traits.access() == CommandTraits.Access.SCAN) {
            attempt.beforeDelivery = () -> routes.scans.answered(call, attempt.link.identity.process());
        } else if (succeeded && call.traits.access() == CommandTraits.Access.ROLE_CHANGE) {
            tellWhereItRan(call, attempt.link.address);
        } else if (call.mayHaveWritten(error)) {
            if (!call.foundKeyTaken(attempt::isBare)) {
                losses.wrote(call, mark);
            }
            call.policy.floors().wrote(call.buckets, mark, history);
        }
        if (succeeded && call.isDurable() && call.isWrite()) {
            replicas.hurry();
            commit.await(call, mark, attempt::deliver, context.scheduler.now());
        } else {
            attempt.deliver();
        }
    }

    /** The caller named no server, and the reply names none. */
    private void tellWhereItRan(Call call, NodeAddress server) {
        if (roleChanged.add(server)) {
            log.warn(
                    "{} reached {}, which was the primary of shard {}. A view follows the primary, so the next call may reach another"
                            + " server. To replace a primary, use Lockstep.switchover()",
                    call.name(),
                    server,
                    name());
        }
    }

    @Override
    public void redirected(Call call, Redirect redirect) {
        context.counters.retried.increment();
        routes.redirected(call, redirect, this);
    }

    @Override
    public boolean hasLeft(Call call) {
        if (!context.slotsMove) {
            return routes.hasSlots();
        }
        return !call.asking && (call.slot < 0 ? primary.isClosed() : routes.destination(call.slot) != this);
    }

    @Override
    public void passOn(Call call) {
        if (!call.isDone()) {
            call.takeBack();
            if (context.slotsMove) {
                context.scheduler.later(0, () -> routes.submit(call));
            } else {
                routes.dispatchInCluster.accept(
                        call); // at once, for the order. This lane has no link, and takes no call any more
            }
        }
    }

    @Override
    public void again(Call call) {
        call.takeBack();
        context.counters.retried.increment();
        routes.submit(call);
    }

    @Override
    public int moves(int slot) {
        return routes.moves(slot);
    }

    @Override
    public boolean owns(int slot, int moves) {
        return slot < 0 || (routes.moves(slot) == moves && routes.destination(slot) == this);
    }

    @Override
    public String trouble() {
        return primary.trouble();
    }

    /** Makes the replicas confirm soon, for a durable write that another connection has made. */
    public void hurry() {
        primary.demand();
        replicas.hurry();
    }

    public void suspectPrimary(String why) {
        NodeAddress node = primary.target();
        if (node != null) {
            context.suspect(node, why);
        }
    }

    @Override
    public boolean has(NodeAddress node) {
        return replicas.has(node) || node.equals(primary.target());
    }

    @Override
    public void checkSlotOwnership(Call read, Consumer<Boolean> onResult) {
        ownership.submit(read.slot, onResult);
    }

    @Override
    public void primaryUnavailable(NodeLink link) {
        replicas.primaryUnavailable(link);
    }

    /**
     * The shard serves one more slot, whose keys its replicas may still lack.
     *
     * @param initial whether the client knows of no earlier owner
     */
    void slotArrives(boolean initial) {
        // A client that has just started has seen no key elsewhere, so its reads need not wait for its first link.
        if (!initial || history.lineage() != null) {
            history.slotArrives(primary.now());
        }
    }

    /** Takes the shard as the topology has it now. */
    void follow(Shard shard) {
        ownsSlots = !context.slotsMove || !shard.slots().isEmpty();
        Node node = shard.primary();
        history.topologyNames(node); // before the replicas change: see agreedLineage
        if (node != null) {
            primary.primaryIs(node);
            pingIfDoubted();
        } else {
            primary.sample(); // a link that only reads would not notice a demotion for a while
        }
        if (context.slotsMove && shard.epoch() != epoch) {
            if (history.lineageForReads() != null) {
                history.requireOfReplicas(primary.now()); // a slot may have left and returned between two topologies
            }
            epoch = shard.epoch();
        }
        if (history.lineageForReads() == null && (node == null || !node.reachable())) {
            followFurthestReplica(shard);
        }
        ReplicationInfo leads = node == null ? null : node.info();
        if (leads != null) {
            replicas.listedIn(leads);
        }
        // While the topology seeks the primary at this address, further dials could always take its turn at a load
        // balancer.
        NodeAddress sought = node == null && context.isStandalone() ? primary.target() : null;
        replicas.are(shard.replicas().stream()
                .filter(replica -> !replica.address().equals(sought))
                .toList());
        tracked.follow();
        replicasChanged();
    }

    /** A replica without a backlog has never synchronized, and may be empty. */
    private void followFurthestReplica(Shard shard) {
        if (shard.nodes().allMatch(Node::isAsked)) {
            shard.replicas().stream()
                    .filter(Node::reachable)
                    .map(Node::info)
                    .filter(Objects::nonNull)
                    .filter(info -> info.role() == Role.REPLICA && info.backlogActive())
                    .max(Comparator.comparingLong(info -> info.position().offset()))
                    .ifPresent(history::followProvisionally);
        }
    }

    @Override
    public void follow(@Nullable ReplicationInfo previous, ReplicationInfo info) {
        history.follow(previous, info, changed -> {
            commit.rebased();
            losses.rebased(changed);
        });
        if (replicas.listedIn(info)) {
            replicasChanged();
        }
    }

    @Override
    public void movedTo(NodeLink link, Mark afterwards) {
        if (history.movedTo(link.address, afterwards)) {
            routes.reportLossAt(this);
        }
        if (context.slotsMove && history.arrival() == null) {
            history.slotArrives(afterwards); // the initial slots
        }
        String process = link.identity.process();
        blocking.movedTo(process);
        exclusives.forEach(exclusive -> exclusive.movedTo(process));
        tracked.follow();
        routes.onNewPrimary.run();
        replicas.resume();
        replicasChanged();
        routes.scripts.load(link);
    }

    @Override
    public boolean repairOn(NodeLink link) {
        return losses.repairOn(link);
    }

    @Override
    public void replicasChanged() {
        commit.heard();
        losses.letGo();
    }

    /** Whether the lane is open, and the topology has no answer from its primary. Perhaps that only takes no new connections. */
    boolean isDoubted() {
        NodeAddress open = primary.address();
        return open != null && context.isSilent(open);
    }

    private void pingIfDoubted() {
        if (isDoubted()) {
            primary.ping();
        }
    }

    /** One thread must call this method once a second. */
    public void beat() {
        replicas.measure();
        blocking.evictIdle();
        idleExclusives.evictExpired(context.scheduler.now());
        pingIfDoubted();
        if (++beats % BEATS_PER_KEEP_ALIVE == 0) {
            primary.ping();
            exclusives.forEach(ExclusiveLink::keepAlive);
        }
    }

    /** Forgets calls that have ended. */
    void sweep() {
        primary.sweep();
        commit.sweep();
    }

    /** @param dissolving whether only this shard has left the deployment. Its calls then go to the present owners of their slots */
    void close(boolean dissolving) {
        blocking.close(dissolving);
        idleExclusives.close();
        tracked.close();
        replicas.close();
        primary.close(dissolving);
        if (dissolving) {
            losses.close();
            history.dissolve();
        }
    }
}
