package dev.lockstep.client.internal.path;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallPolicy;
import dev.lockstep.client.internal.call.DeadlineSweeper;
import dev.lockstep.client.internal.call.DurabilityRequirement;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.lettuce.Dispatcher;
import dev.lockstep.client.internal.lettuce.Facade;
import dev.lockstep.client.internal.replica.ReplicaPreference;
import dev.lockstep.client.internal.route.FailoverWaitLimit;
import dev.lockstep.client.internal.route.RoutingTable;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.route.WaitingThreadLimit;
import dev.lockstep.client.internal.runtime.ClientTimeout;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The components that all views of one client share: the routing table, the timeouts and the default policy. It also creates the views'
 * dispatchers, which turn commands into routed calls. Threads and sockets are owned by {@code ClientRuntime}. Thread-safe.
 */
public final class ClientCore {

    private static final ClientOptions FACADE_OPTIONS = ClientOptions.create();

    public final Environment environment;
    public final RoutingTable routes;
    public final DeadlineSweeper deadlines;
    final KeyTimeouts keyTimeouts;

    /** The policy of the client's view {@code primary()}. All other policies are made from it. */
    public final CallPolicy policy;

    public final CommandLookup commandLookup;

    /** @param floors the replication positions seen by the views without an explicit session */
    public ClientCore(
            Environment environment,
            Limits limits,
            ReplicaPreference replicaPreference,
            Map<String, Duration> keyTimeouts,
            OnRollback onRollback,
            SessionFloors floors) {
        this.environment = environment;

        this.routes = new RoutingTable(environment, limits, replicaPreference, this::dispatchInCluster);
        ClientTimeout timeout =
                new ClientTimeout(environment, limits.waitForFailover(), limits.timeoutWithoutFailover());
        List<DeadlineSweeper.Limiter> limiters = new ArrayList<>();
        if (timeout.dependsOnFailover()) {
            limiters.add(new FailoverWaitLimit(routes, timeout));
        }
        if (!Limits.UNLIMITED.equals(limits.maxWaitingThreads())) {
            limiters.add(new WaitingThreadLimit(routes, limits.maxWaitingThreads(), limits.shareWaitingLimit()));
        }
        this.deadlines = new DeadlineSweeper(environment.scheduler(), routes::removeCompleted, limiters);
        this.keyTimeouts = new KeyTimeouts(keyTimeouts);
        this.policy = new CallPolicy(
                Freshness.PRIMARY, false, timeout, DurabilityRequirement.NONE, RepairPolicy.REPORT, onRollback, floors);
        this.commandLookup =
                new CommandLookup(newDispatcher(policy.withOnRollback(OnRollback.REPORT), StringCodec.UTF8));
    }

    /** Dispatches a call again that was made before the server turned out to be a cluster node. */
    private void dispatchInCluster(Call preClusterCall) {
        new CallDispatcher(this, preClusterCall.policy, preClusterCall.decodesSafely, null)
                .dispatchInCluster(preClusterCall);
    }

    public long nowNanos() {
        return environment.scheduler().nowNanos();
    }

    public CallDispatcher newDispatcher(CallPolicy callPolicy, RedisCodec<?, ?> codec) {
        return new CallDispatcher(this, callPolicy, codec);
    }

    /** Creates the queue that keeps the calls of one logical connection or batch in order. */
    public CallQueue newQueue() {
        return new CallQueue(commandLookup, environment.scheduler()::execute);
    }

    /** Lettuce's typed API over a dispatcher. */
    public <K, V> Facade<K, V> newFacade(Dispatcher dispatcher, RedisCodec<K, V> codec, CallPolicy callPolicy) {
        return Facade.over(dispatcher, codec, callPolicy.timeout(), FACADE_OPTIONS, environment.resources());
    }

    /** The slot of a key; -1 without a Redis Cluster. */
    public <K> int slotOf(RedisCodec<K, ?> codec, K key) {
        if (!routes.isCluster()) {
            return -1;
        }
        ByteBuffer encoded = codec.encodeKey(key);
        byte[] bytes = new byte[encoded.remaining()];
        encoded.duplicate().get(bytes);
        return KeySlot.of(bytes);
    }

    /**
     * Subjects a thread that waits for a connection to the limits of waiting calls. These see only pending calls, so this registers one
     * that is never sent. The future fails if a limit ends the wait. The caller must cancel it afterwards.
     *
     * @param shard the shard that the thread waits for; null for the owner of the slot
     */
    CompletableFuture<?> registerWaitingThread(int slot, @Nullable ShardRoute shard, CallPolicy waiting) {
        var command = new AsyncCommand<>(InternalCommands.text(CommandType.MULTI));
        if (deadlines.hasLimiter()) {
            // The thread checks its own deadline, so a day stands for none.
            CallPolicy unlimited = waiting.withTimeout(waiting.timeout().remainder(TimeUnit.DAYS.toNanos(1)));
            Call call = new Call(
                    command, EncodedRequest.of(command), CommandTraits.of(command), slot, unlimited, nowNanos());
            call.setDestination(shard != null ? shard : routes.destination(slot));
            deadlines.add(call);
        }
        return command;
    }
}
