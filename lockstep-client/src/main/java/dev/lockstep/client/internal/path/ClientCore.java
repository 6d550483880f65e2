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
import dev.lockstep.client.internal.replica.ReplicaPreference;
import dev.lockstep.client.internal.route.RoutingTable;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.route.WaitingThreadLimit;
import dev.lockstep.client.internal.runtime.CallTimeout;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.client.lettuce.Dispatcher;
import dev.lockstep.client.lettuce.Facade;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The components that all views (command interfaces with their own consistency settings) of one client share: the routing table, the
 * timeouts and the default policy. It also creates the views' dispatchers, which turn commands into routed calls. Threads and sockets are
 * owned by {@code ClientRuntime}. Thread-safe.
 */
public final class ClientCore {

    private static final ClientOptions FACADE_OPTIONS = ClientOptions.create();

    public final Environment environment;
    public final RoutingTable routes;
    public final DeadlineSweeper deadlines;
    public final CallTimeout timeout;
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
        this.deadlines = new DeadlineSweeper(
                environment.scheduler(),
                routes::removeCompleted,
                limits.maxWaitingThreads() == Limits.UNLIMITED
                        ? null
                        : new WaitingThreadLimit(routes, limits.maxWaitingThreads(), limits.shareWaitingLimit()));
        this.keyTimeouts = new KeyTimeouts(keyTimeouts);
        this.timeout = new CallTimeout(environment, limits.waitForFailover());
        this.policy = new CallPolicy(
                Freshness.PRIMARY,
                false,
                timeout::nanos,
                DurabilityRequirement.NONE,
                RepairPolicy.REPORT,
                onRollback,
                floors);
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
        return Facade.over(
                dispatcher,
                codec,
                () -> Duration.ofNanos(callPolicy.timeoutNanos()),
                FACADE_OPTIONS,
                environment.resources());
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
     * Makes the current thread count against {@code maxWaitingThreads}. That limit sees only pending calls, so this registers a call that
     * is never sent. The future fails if the limit rejects the thread. The caller must cancel it after the wait.
     *
     * @param shard the shard that the thread waits for; null for the owner of the slot
     */
    CompletableFuture<?> registerWaitingThread(int slot, @Nullable ShardRoute shard) {
        // The command is only a placeholder, and its timeout of a day stands for none.
        var command = new AsyncCommand<>(InternalCommands.text(CommandType.MULTI));
        if (deadlines.hasLimiter()) {
            Call call = new Call(
                    command,
                    EncodedRequest.of(command),
                    CommandTraits.of(command),
                    slot,
                    policy.withTimeout(Duration.ofDays(1)),
                    nowNanos());
            if (shard != null) {
                call.setDestination(shard);
            }
            deadlines.add(call);
        }
        return command;
    }
}
