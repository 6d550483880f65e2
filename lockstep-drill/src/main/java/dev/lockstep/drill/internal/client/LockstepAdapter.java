package dev.lockstep.drill.internal.client;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Durability;
import dev.lockstep.client.Lockstep;
import dev.lockstep.client.LockstepListener;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.NotDurableException;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OnRollback;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.Rollback;
import dev.lockstep.client.SessionToken;
import dev.lockstep.client.StaleReadException;
import dev.lockstep.client.View;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.nearcache.NearCache;
import dev.lockstep.nearcache.NearCacheSpec;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.Topology;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the workload of a drill on the Lockstep client, using only its public API, and records the losses that Lockstep reports.
 *
 * <ul>
 *   <li>The unqualified type {@code Session} is the drill's interface for the calls of one thread.
 *   <li>A <em>hand-over</em> continues a session in a new session object, as when a request moves to another process.
 * </ul>
 */
final class LockstepAdapter implements ClientAdapter {
    static final String NOT_DURABLE = "NotDurableException";

    /** Long enough for a healthy replica, and short enough that a failed replica does not stall the callers. */
    private static final Duration REPLICATION_TIMEOUT = Duration.ofMillis(300);

    private static final Durability ONE_REPLICA = Durability.replicas(1).within(REPLICATION_TIMEOUT);
    private static final Durability ALL_REPLICAS = Durability.allReplicas().within(REPLICATION_TIMEOUT);

    /** How long after the primary's last reply a near cache may serve hits. This is the default, named because a checker needs it. */
    static final Duration NEAR_CACHE_LEASE = Duration.ofMillis(500);

    /** Too small for all keys, so that values are also evicted. */
    private static final int NEAR_CACHE_ENTRIES = 40;

    private static final NearCacheSpec NEAR_CACHE_SPEC =
            NearCacheSpec.entries(NEAR_CACHE_ENTRIES).lease(NEAR_CACHE_LEASE);

    private final String name;
    private final Context context;
    private final Lockstep client;
    private final Map<Promise, String> unsupportedPromises;
    private final RollbackLog rollbackLog = new RollbackLog();
    private final NearCache<String, String> sharedNearCache;
    private final Map<String, Long> lostWritesByKey = new ConcurrentHashMap<>();
    private final List<ClientReports.ShardEmptied> emptiedShards = new CopyOnWriteArrayList<>();

    LockstepAdapter(Context context) {
        this(context, "Lockstep");
    }

    /** @param name must differ between clients that share servers, because it is part of their keys */
    LockstepAdapter(Context context, String name) {
        this.name = name;
        this.context = context;
        this.client = Lockstep.builder(deployment(context.uris(), context.timeout()))
                .listener(new LockstepListener() {
                    @Override
                    public void onRollback(Rollback rollback) {
                        rollbackLog.onRollback(
                                rollback.session(),
                                context.shardNumber().applyAsInt(rollback.shard()),
                                context.nanoClock().getAsLong());
                    }

                    @Override
                    public void onWritesLost(LostWrites writes) {
                        writes.writes().forEach(write -> lostWritesByKey.merge(write.keyText(), 1L, Long::sum));
                        // confirmedToo(): even writes that replicas had confirmed may be lost, as when a primary
                        // restarts empty.
                        if (writes.confirmedToo()) {
                            emptiedShards.add(new ClientReports.ShardEmptied(
                                    context.nanoClock().getAsLong(),
                                    context.shardNumber().applyAsInt(writes.shard())));
                        }
                    }
                })
                .connect();
        // An endpoint may block commands that some guarantees need. unkeptPromises() lists those guarantees. With
        // direct access to the servers, all guarantees are checked.
        this.unsupportedPromises = context.endpoint() == null ? Map.of() : awaitUnsupportedPromises();
        this.sharedNearCache = NearCache.over(client.session(), NEAR_CACHE_SPEC);
    }

    /** Waits until a replica replies or replica reads are known to be unsupported, since {@code connect()} waits only for the primary. */
    private Map<Promise, String> awaitUnsupportedPromises() {
        long startNanos = context.nanoClock().getAsLong();
        while (true) {
            Topology topology = client.topology();
            if (topology.unkeptPromises().containsKey(Promise.REPLICA_READS)
                    || topology.shards().stream()
                            .flatMap(shard -> shard.replicas().stream())
                            .anyMatch(Node::reachable)
                    || context.nanoClock().getAsLong() - startNanos
                            > context.timeout().toNanos()
                    || Thread.currentThread().isInterrupted()) {
                return topology.unkeptPromises();
            }
            LockSupport.parkNanos(Duration.ofMillis(10).toNanos());
        }
    }

    static Deployment deployment(List<String> uris, Duration timeout) {
        return Deployment.parse(uris.getFirst()).toBuilder()
                .seeds(uris.stream()
                        .flatMap(uri -> Deployment.parse(uri).seeds().stream())
                        .toList())
                .timeout(timeout)
                .build();
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public List<String> settings() {
        String timeout = "timeout " + Formats.duration(context.timeout());
        if (context.basicCallsOnly()) {
            return List.of(timeout);
        }
        return List.of(
                timeout,
                "every session is notified if a failover loses data that it has read or written; in a quarter of"
                        + " the sessions, the next read also throws (OnRollback.FAIL)",
                "to test session handover, sessions are periodically exported as a token and restored from it",
                usesDurableWrites()
                        ? "2% of calls are writes that wait for all replicas, and 2% are writes that wait for one replica"
                                + " (replication timeout " + Formats.duration(REPLICATION_TIMEOUT) + ")"
                        : "writes do not wait for replicas",
                "every 10th read uses a near cache of " + NEAR_CACHE_ENTRIES + " entries; the cache is bypassed if"
                        + " the primary has not responded for " + Formats.duration(NEAR_CACHE_LEASE));
    }

    /**
     * There are three kinds of actors: readers with a staleness bound, actors that share the client's default session, and actors with a
     * dedicated session. Only a dedicated session can be handed over, so the others have a null successor.
     */
    @Override
    public Session openSession(Actor actor) {
        if (actor.boundNanos() > 0 && !context.basicCallsOnly()) {
            Consistency bounded = Consistency.boundedStaleness(Duration.ofNanos(actor.boundNanos()));
            View<String, String> view = client.session().reading(bounded);
            return createSession(view, view, view, NearCache.over(view, NEAR_CACHE_SPEC), null);
        }
        if (actor.session() == Actor.SHARED) {
            return createSession(client.primary(), client.replica(), client.session(), sharedNearCache, null);
        }
        dev.lockstep.client.Session session = client.newSession();
        rollbackLog.onSessionStarted(
                session, actor.session(), context.nanoClock().getAsLong());
        return dedicatedSession(actor, session);
    }

    private ViewSession createSession(
            View<String, String> primary,
            View<String, String> replica,
            View<String, String> session,
            NearCache<String, String> nearCache,
            @Nullable Supplier<Session> successor) {
        return usesDurableWrites()
                ? new ViewSession(
                        primary,
                        replica,
                        session,
                        primary.writing(ALL_REPLICAS),
                        primary.writing(ONE_REPLICA),
                        nearCache,
                        successor)
                : new ViewSession(primary, replica, session, primary, primary, nearCache, successor);
    }

    /**
     * Sends each call through the matching view of one session.
     *
     * @param session the view that reads from any node that is fresh enough for the session
     * @param successor creates the session that replaces this one in a hand-over; null for a shared session
     */
    private record ViewSession(
            View<String, String> primary,
            View<String, String> replica,
            View<String, String> session,
            View<String, String> allReplicasView,
            View<String, String> oneReplicaView,
            NearCache<String, String> nearCache,
            @Nullable Supplier<Session> successor)
            implements Session {

        @Override
        public Session handOver() {
            return successor == null ? this : successor.get();
        }

        @Override
        public void set(String key, String value) {
            primary.sync().set(key, value);
        }

        @Override
        public @Nullable String get(String key, Op op) {
            if (op == Op.READ_NEAR || op == Op.READ_NEAR_BOUNDED) {
                return nearCache.get(key);
            }
            View<String, String> view = switch (op) {
                case READ_PRIMARY -> primary;
                case READ_REPLICA -> replica;
                default -> session;
            };
            return view.sync().get(key);
        }

        @Override
        public long increment(String key) {
            return Objects.requireNonNull(primary.sync().incr(key));
        }

        @Override
        public void append(String key, String element, Op op) {
            View<String, String> view = switch (op) {
                case APPEND_DURABLE -> allReplicasView;
                case APPEND_TO_ONE -> oneReplicaView;
                default -> primary;
            };
            view.sync().rpush(key, element);
        }
    }

    /**
     * Wraps an actor's own session. A hand-over serializes the session's token and continues in a new session created from it, as another
     * process would.
     */
    private Session dedicatedSession(Actor actor, dev.lockstep.client.Session session) {
        // A rollback fails the read in every fourth thread. In the other threads, it is only reported to the listener.
        OnRollback rollbackPolicy =
                actor.thread() % 4 == 3 && !context.basicCallsOnly() ? OnRollback.FAIL : OnRollback.REPORT;
        View<String, String> view = session.session().onRollback(rollbackPolicy);
        NearCache<String, String> nearCache = NearCache.over(view, NEAR_CACHE_SPEC);
        Supplier<Session> successor = () -> {
            SessionToken token = SessionToken.parse(session.token().toString());
            long startNanos = context.nanoClock().getAsLong();
            dev.lockstep.client.Session next = client.newSession(token);
            rollbackLog.onSessionEnded(session, context.nanoClock().getAsLong());
            rollbackLog.onSessionStarted(next, actor.session(), startNanos);
            nearCache.close();
            return dedicatedSession(actor, next);
        };
        return createSession(
                session.primary().onRollback(rollbackPolicy),
                session.replica().onRollback(rollbackPolicy),
                view,
                nearCache,
                successor);
    }

    @Override
    public CallOutcome classifyFailure(RuntimeException failure) {
        String reason = failure.getClass().getSimpleName();
        return switch (failure) {
            case StaleReadException _ -> new CallOutcome(CallOutcome.Kind.ROLLED_BACK, reason);
            case NotSentException _ -> new CallOutcome(CallOutcome.Kind.NOT_APPLIED, reason);
            case OutcomeUnknownException _ -> new CallOutcome(CallOutcome.Kind.UNKNOWN, reason);
            // A write that a failover has undone counts as failed, because its caller must repeat it.
            case NotDurableException e ->
                new CallOutcome(e.isLost() ? CallOutcome.Kind.UNKNOWN : CallOutcome.Kind.UNCONFIRMED, NOT_DURABLE);
            default -> LettuceAdapter.classifyLettuceFailure(failure);
        };
    }

    /** Whether the client can make durable writes, and reports when too few replicas hold one. */
    private boolean usesDurableWrites() {
        return !context.basicCallsOnly() && !unsupportedPromises.containsKey(Promise.DURABLE_WRITES);
    }

    @Override
    public ClientReports reports() {
        return new ClientReports(
                rollbackLog.rollbacks(),
                lostWritesByKey,
                emptiedShards,
                usesDurableWrites(),
                unsupportedPromises,
                context.basicCallsOnly());
    }

    @Override
    public long readsByReplica() {
        return client.stats().replicaReads();
    }

    @Override
    public void close() {
        client.close();
    }
}
