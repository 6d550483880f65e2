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
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.nearcache.NearCache;
import dev.lockstep.nearcache.NearCacheSpec;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Promise;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Lockstep under test, used only through its public API. */
final class LockstepSubject implements Subject {
    static final String NOT_DURABLE = "NotDurableException";

    /** Long enough for a healthy replica, and short enough that a failed replica does not stall the callers. */
    private static final Duration CONFIRMED_WITHIN = Duration.ofMillis(300);

    private static final Durability ONE = Durability.replicas(1).within(CONFIRMED_WITHIN);
    private static final Durability DURABLE = Durability.allReplicas().within(CONFIRMED_WITHIN);

    /** The default of a near cache, named because a checker needs it. */
    static final Duration LEASE = Duration.ofMillis(500);

    /** Too small for all keys, so that values are also evicted. */
    private static final NearCacheSpec NEAR = NearCacheSpec.entries(40).lease(LEASE);

    private final Context context;
    private final Lockstep cache;
    private final Map<Promise, String> unkept;
    private final RollbackLog rollbackLog = new RollbackLog();
    private final NearCache<String, String> shared;
    private final Map<String, Long> lost = new ConcurrentHashMap<>();
    private final List<ClientReports.Emptied> emptied = new CopyOnWriteArrayList<>();

    LockstepSubject(Context context) {
        this.context = context;
        this.cache = Lockstep.builder(deployment(context.uris(), context.timeout()))
                .listener(new LockstepListener() {
                    @Override
                    public void onRollback(Rollback rollback) {
                        rollbackLog.reported(
                                rollback.session(),
                                context.shardNumber().applyAsInt(rollback.shard()),
                                context.clock().getAsLong());
                    }

                    @Override
                    public void onWritesLost(LostWrites writes) {
                        writes.writes().forEach(write -> lost.merge(write.keyText(), 1L, Long::sum));
                        if (writes.confirmedToo()) {
                            emptied.add(new ClientReports.Emptied(
                                    context.clock().getAsLong(),
                                    context.shardNumber().applyAsInt(writes.shard())));
                        }
                    }
                })
                .connect();
        // Without an endpoint the servers offer all that Lockstep needs, so it is held to every promise.
        this.unkept = context.endpoint() == null ? Map.of() : Map.copyOf(cache.unkeptPromises());
        this.shared = NearCache.over(cache.session(), NEAR);
    }

    static Deployment deployment(List<String> uris, Duration timeout) {
        return Deployment.parse(uris.get(0)).toBuilder()
                .seeds(uris.stream()
                        .flatMap(uri -> Deployment.parse(uri).seeds().stream())
                        .toList())
                .timeout(timeout)
                .build();
    }

    @Override
    public String name() {
        return "Lockstep";
    }

    @Override
    public List<String> settings() {
        String timeout = "timeout " + Words.duration(context.timeout());
        if (context.basicCallsOnly()) {
            return List.of(timeout);
        }
        return List.of(
                timeout,
                "onRollback FAIL in every fourth session, REPORT in the others",
                "every 200th call hands its session over as text",
                asksForReplicas()
                        ? "every 50th call waits for " + DURABLE + ", another one for " + ONE
                        : "ordinary writes instead of durable ones",
                "every 10th read from " + NEAR);
    }

    @Override
    public Session session(Actor actor) {
        if (actor.boundNanos() > 0 && !context.basicCallsOnly()) {
            Consistency bounded = Consistency.boundedStaleness(Duration.ofNanos(actor.boundNanos()));
            View<String, String> view = cache.session().reading(bounded);
            return views(view, view, view, NearCache.over(view, NEAR), null);
        }
        if (actor.session() == Actor.SHARED) {
            return views(cache.primary(), cache.replica(), cache.session(), shared, null);
        }
        dev.lockstep.client.Session session = cache.newSession();
        rollbackLog.began(session, actor.session(), context.clock().getAsLong());
        return own(actor, session);
    }

    private Views views(
            View<String, String> primary,
            View<String, String> replica,
            View<String, String> session,
            NearCache<String, String> near,
            @Nullable Supplier<Session> successor) {
        return asksForReplicas()
                ? new Views(primary, replica, session, primary.writing(DURABLE), primary.writing(ONE), near, successor)
                : new Views(primary, replica, session, primary, primary, near, successor);
    }

    /**
     * Calls through the views of one session.
     *
     * @param successor hands the session over; null for a shared session
     */
    private record Views(
            View<String, String> primary,
            View<String, String> replica,
            View<String, String> session,
            View<String, String> durable,
            View<String, String> toOne,
            NearCache<String, String> near,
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
        public @Nullable String get(String key, Op how) {
            if (how == Op.READ_NEAR || how == Op.READ_NEAR_BOUNDED) {
                return near.get(key);
            }
            View<String, String> view = switch (how) {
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
        public void append(String key, String element, Op how) {
            View<String, String> view = switch (how) {
                case APPEND_DURABLE -> durable;
                case APPEND_TO_ONE -> toOne;
                default -> primary;
            };
            view.sync().rpush(key, element);
        }
    }

    /** An actor's own session, which it may hand over to a new session through its token. */
    private Session own(Actor actor, dev.lockstep.client.Session session) {
        OnRollback choice = actor.thread() % 4 == 3 && !context.basicCallsOnly() ? OnRollback.FAIL : OnRollback.REPORT;
        View<String, String> view = session.session().onRollback(choice);
        NearCache<String, String> near = NearCache.over(view, NEAR);
        Supplier<Session> successor = () -> {
            SessionToken token = SessionToken.parse(session.token().toString());
            long begins = context.clock().getAsLong();
            dev.lockstep.client.Session next = cache.newSession(token);
            rollbackLog.ended(session, context.clock().getAsLong());
            rollbackLog.began(next, actor.session(), begins);
            near.close();
            return own(actor, next);
        };
        return views(session.primary().onRollback(choice), session.replica().onRollback(choice), view, near, successor);
    }

    @Override
    public CallOutcome outcome(RuntimeException failure) {
        if (failure instanceof StaleReadException) {
            return new CallOutcome(CallOutcome.Kind.ROLLED_BACK, "StaleReadException");
        }
        if (failure instanceof NotSentException) {
            return new CallOutcome(
                    CallOutcome.Kind.NOT_APPLIED, failure.getClass().getSimpleName());
        }
        if (failure instanceof OutcomeUnknownException) {
            return new CallOutcome(CallOutcome.Kind.UNKNOWN, "OutcomeUnknownException");
        }
        if (failure instanceof NotDurableException unconfirmed) {
            // A write that a failover has undone counts as failed, because its caller must repeat it.
            return new CallOutcome(
                    unconfirmed.isLost() ? CallOutcome.Kind.UNKNOWN : CallOutcome.Kind.UNCONFIRMED, NOT_DURABLE);
        }
        return LettuceSubject.lettuceOutcome(failure);
    }

    /** Whether the client can make durable writes, and reports when too few replicas hold one. */
    private boolean asksForReplicas() {
        return !context.basicCallsOnly() && !unkept.containsKey(Promise.DURABLE_WRITES);
    }

    @Override
    public ClientReports reports() {
        return new ClientReports(rollbackLog.all(), lost, emptied, asksForReplicas(), unkept, context.basicCallsOnly());
    }

    @Override
    public long readsByReplica() {
        return cache.stats().replicaReads();
    }

    @Override
    public void close() {
        cache.close();
    }
}
