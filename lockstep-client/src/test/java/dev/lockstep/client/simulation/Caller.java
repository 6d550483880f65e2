package dev.lockstep.client.simulation;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Durability;
import dev.lockstep.client.Exclusive;
import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.SessionToken;
import dev.lockstep.client.StaleReadException;
import dev.lockstep.client.Tracked;
import dev.lockstep.client.TrackedReads;
import dev.lockstep.client.View;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.output.ValueListOutput;
import io.lettuce.core.output.ValueOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/** One thread of the application. It makes calls through one view of the public API, one at a time or several at once. */
final class Caller {

    /** Where the caller's view reads. */
    enum Reads {
        PRIMARY,
        REPLICA,
        SESSION,
        BOUNDED,
        NEAR_CACHE,
        PRIMARY_PREFERRED
    }

    /** The bound of staleness, and the lease of a near cache. */
    static final Duration BOUND = Duration.ofMillis(40);

    private static final StringCodec TEXT = StringCodec.UTF8;

    final Client client;
    Reads reads;
    final Duration timeout;

    /** How many replicas must confirm a write; {@link Integer#MAX_VALUE} for all. */
    final int confirmations;

    final RepairPolicy repair;
    Sight sight;

    /** Whether it has chosen {@code OnRollback.FAIL} for its view. */
    boolean failsOnRollback;

    /** Such a caller goes on while the others wait for their writes. */
    boolean onlyReads;

    private final Simulation simulation;
    private final World world;
    private final int number;
    private final Thread thread = new Thread();
    private View<String, String> view;
    private TrackedReads<String, String> nearCache;
    private int left;
    private int open;

    /** A caller whose settings the dice choose. */
    Caller(Simulation simulation, Client client, int number) {
        this.simulation = simulation;
        this.world = simulation.world;
        this.client = client;
        this.number = number;
        // A single read from a replica makes the client's own views ask for positions from then on.
        this.reads = simulation.readsPrimaryFirst ? Reads.PRIMARY : world.oneOf(List.of(Reads.values()), "reads-");
        this.timeout = Duration.ofMillis(world.oneOf(List.of(12, 60, 200, 500), "timeout-"));
        this.confirmations = simulation.servers.all.size() == 1
                ? 0
                : world.oneOf(List.of(0, 0, 0, 1, Integer.MAX_VALUE), "durable-");
        this.repair = world.oneIn(4, "invalidate") ? RepairPolicy.INVALIDATE : RepairPolicy.REPORT;
        use(reads == Reads.NEAR_CACHE || !world.oneIn(2, "sessions") ? client.shared : client.newSession());
        if (reads == Reads.NEAR_CACHE) {
            nearCache = TrackedReads.over(view, new ConcurrentHashMap<>(), BOUND, Duration.ofMinutes(1));
        }
        world.say(() -> this + " of " + client + " has " + (sight.session == null ? "the shared" : "its own")
                + " session, reads by " + reads + ", repairs by " + repair + ", and uses " + view);
    }

    private void use(Sight chosen) {
        sight = chosen;
        View<String, String> primary = sight.session == null ? client.lockstep.primary() : sight.session.primary();
        View<String, String> replica = sight.session == null ? client.lockstep.replica() : sight.session.replica();
        view = switch (reads) {
            case PRIMARY -> primary;
            case REPLICA -> replica;
            case PRIMARY_PREFERRED -> primary.reading(Consistency.primaryPreferred());
            case SESSION, NEAR_CACHE -> primary.reading(Consistency.session());
            case BOUNDED -> (number % 2 == 0 ? primary : replica).reading(Consistency.boundedStaleness(BOUND));
        };
        Durability durability = confirmations == 0
                ? Durability.none()
                : confirmations == 1 ? Durability.replicas(1) : Durability.allReplicas();
        view = view.within(timeout).writing(durability).repairing(repair);
        if (failsOnRollback) {
            view = view.onRollback(OnRollback.FAIL);
        }
    }

    void start(int calls) {
        left = calls;
        // After the client's first topology, which a real client applies in its constructor.
        world.schedule(Math.max(1, world.upTo(5 * World.MILLIS)), this::act);
    }

    private void act() {
        if (client.learns == Client.Learns.BY_EXCEPTION_OF_VIEWS
                && nearCache == null
                && !failsOnRollback
                && world.oneIn(8)) {
            world.say(() -> this + " wants an exception after a rollback from now on");
            failsOnRollback = true;
            use(sight);
        }
        if (simulation.readsPrimaryFirst && reads == Reads.PRIMARY && world.oneIn(40)) {
            reads = world.oneIn(2) ? Reads.REPLICA : Reads.SESSION;
            world.say(() -> this + " reads by " + reads + " from now on");
            use(sight);
        }
        if (sight.session != null && world.oneIn(simulation.manyTokens ? 3 : 15)) {
            continueFromToken(world.oneOf(simulation.callers));
        }
        if (!onlyReads && world.oneIn(simulation.manyExclusives ? 4 : 25)) {
            callExclusively(world.oneOf(Servers.KEYS));
            return;
        }
        String favourite = world.oneOf(Servers.KEYS);
        open++;
        for (int i = world.oneIn(4) ? 2 + world.below(5) : 1; i > 0; i--) {
            String key = world.oneIn(3) ? world.oneOf(Servers.KEYS) : favourite;
            int dice = world.below(onlyReads || (number % 2 == 1 && world.focuses("readers")) ? 10 : 20);
            if (dice < 9) {
                call(nearCache == null ? Operation.Kind.GET : Operation.Kind.NEAR_GET, List.of(key), view.async());
            } else if (dice < 10) {
                call(Operation.Kind.MGET, List.of(key, world.oneOf(Servers.KEYS)), view.async());
            } else if (dice < 18) {
                call(dice < 14 ? Operation.Kind.SET : Operation.Kind.GETSET, List.of(key), view.async());
            } else {
                call(dice < 19 ? Operation.Kind.RPUSH : Operation.Kind.BLPOP, List.of(Servers.LIST), view.async());
            }
        }
        actAgainIf(!simulation.callersWait);
        ended();
    }

    private void continueFromToken(Caller other) {
        Sight theirs = other.sight;
        if (theirs.session == null) {
            return;
        }
        int count = theirs.seen.size();
        try {
            String token = theirs.session.token().toString();
            world.say(() -> this + " continues a new session from the token of " + other + ": "
                    + token.replaceAll("~0+(?=\\d)", "~"));
            use(client.newSession());
            sight.hasToken = true;
            sight.seen.addAll(theirs.forToken(count, world.nowNanos()));
            sight.session.continueFrom(SessionToken.parse(token));
        } catch (StaleReadException noPrimary) {
            world.say(() -> other + " has no token");
        }
    }

    private void callExclusively(String key) {
        try {
            Exclusive<String, String> exclusive = view.exclusive(key);
            call(Operation.Kind.EXCLUSIVE_GETSET, List.of(key), exclusive.async())
                    .whenComplete((value, failure) -> exclusive.close());
            actAgainIf(!simulation.callersWait);
        } catch (NoPrimaryException e) {
            world.schedule(0, this::act);
        }
    }

    /** Makes one more call, with time enough to wait out anything. */
    CompletableFuture<?> callPatiently(Operation.Kind kind, String key) {
        left = 1;
        return call(kind, List.of(key), view.within(Simulation.PATIENCE).async());
    }

    private CompletableFuture<?> call(
            Operation.Kind kind, List<String> keys, RedisAsyncCommands<String, String> commands) {
        Operation operation = simulation.begin(this, kind, keys);
        left--;
        open++;
        long held = client.lockstep.stats().callsHeld();
        world.caller = thread;
        CompletableFuture<?> result = send(operation, commands).toCompletableFuture();
        world.caller = null;
        if (client.lockstep.stats().callsHeld() > held) {
            simulation.promises.held(operation);
        }
        return result.whenComplete((value, failure) -> {
            try {
                simulation.promises.ended(
                        operation, value, failure instanceof CompletionException ? failure.getCause() : failure);
            } catch (RuntimeException e) { // the future would swallow it
                world.breaks("The judge has thrown " + e);
            }
            ended();
        });
    }

    private CompletionStage<?> send(Operation operation, RedisAsyncCommands<String, String> commands) {
        String value = "v" + operation.number;
        CommandArgs<String, String> arguments = new CommandArgs<>(TEXT).addKeys(operation.keys);
        client.register(operation, arguments);
        return switch (operation.kind) {
            case GET -> commands.dispatch(CommandType.GET, new ValueOutput<>(TEXT), arguments);
            case MGET -> commands.dispatch(CommandType.MGET, new ValueListOutput<>(TEXT), arguments);
            case SET -> commands.dispatch(CommandType.SET, new StatusOutput<>(TEXT), arguments.addValue(value));
            case GETSET, EXCLUSIVE_GETSET ->
                commands.dispatch(CommandType.GETSET, new ValueOutput<>(TEXT), arguments.addValue(value));
            case RPUSH -> commands.dispatch(CommandType.RPUSH, new IntegerOutput<>(TEXT), arguments.addValue(value));
            case BLPOP -> commands.dispatch(CommandType.BLPOP, new ValueListOutput<>(TEXT), arguments.add("0.02"));
            case NEAR_GET -> {
                Tracked<String> hit = nearCache.current(operation.keys.get(0));
                operation.hit = hit != null;
                yield hit == null
                        ? nearCache.read(operation.keys.get(0))
                        : CompletableFuture.completedFuture(hit.value());
            }
        };
    }

    private void ended() {
        open--;
        actAgainIf(simulation.callersWait && open == 0);
        if (open == 0 && left <= 0) {
            simulation.busy--;
        }
    }

    private void actAgainIf(boolean due) {
        if (due && left > 0) {
            world.schedule(world.upTo(world.oneIn(3) ? 25 * World.MILLIS : 200 * World.MICROS), this::act);
        }
    }

    @Override
    public String toString() {
        return "caller " + number;
    }
}
