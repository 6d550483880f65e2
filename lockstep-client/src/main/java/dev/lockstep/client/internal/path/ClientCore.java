package dev.lockstep.client.internal.path;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Confirmation;
import dev.lockstep.client.internal.call.Deadlines;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.call.Policy;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.replica.ReplicaPreference;
import dev.lockstep.client.internal.route.Routes;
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

/** A client without the things that it must close: the routes, the deadlines, and the paths that lead to them. Thread-safe. */
public final class ClientCore {

    private static final ClientOptions FACADE_OPTIONS = ClientOptions.create();

    public final Environment environment;
    public final Routes routes;
    public final Deadlines deadlines;
    public final CallTimeout timeout;
    final KeyTimeouts keyTimeouts;

    /** The policy of the client's view {@code primary()}. All other policies are made from it. */
    public final Policy policy;

    public final CommandLookup commandLookup;

    /** @param floors those of the client's own views */
    public ClientCore(
            Environment environment,
            Limits limits,
            ReplicaPreference replicaPreference,
            Map<String, Duration> keyTimeouts,
            OnRollback onRollback,
            Floors floors) {
        this.environment = environment;

        this.routes = new Routes(environment, limits, replicaPreference, this::dispatchInCluster);
        this.deadlines = new Deadlines(
                environment.scheduler(),
                routes::sweep,
                limits.maxWaitingThreads() == Limits.UNLIMITED
                        ? null
                        : new WaitingThreadLimit(routes, limits.maxWaitingThreads()));
        this.keyTimeouts = new KeyTimeouts(keyTimeouts);
        this.timeout = new CallTimeout(environment, limits.waitForFailover());
        this.policy = new Policy(
                Freshness.PRIMARY, false, timeout::nanos, Confirmation.NONE, RepairPolicy.REPORT, onRollback, floors);
        this.commandLookup = new CommandLookup(path(policy.onRollback(OnRollback.REPORT), StringCodec.UTF8));
    }

    private void dispatchInCluster(Call early) {
        new CommandPath(this, early.policy, early.decodesSafely, null).dispatchInCluster(early);
    }

    public long now() {
        return environment.scheduler().now();
    }

    public CommandPath path(Policy chosen, RedisCodec<?, ?> codec) {
        return new CommandPath(this, chosen, codec);
    }

    public CallQueue newQueue() {
        return new CallQueue(commandLookup, environment.scheduler()::execute);
    }

    /** Lettuce's typed API over a dispatcher. */
    public <K, V> Facade<K, V> facade(Dispatcher dispatcher, RedisCodec<K, V> codec, Policy chosen) {
        return Facade.over(
                dispatcher,
                codec,
                () -> Duration.ofNanos(chosen.timeoutNanos()),
                FACADE_OPTIONS,
                environment.resources());
    }

    /** The slot of a key; -1 without a Redis Cluster. */
    public <K> int slotOf(RedisCodec<K, ?> codec, K key) {
        if (!routes.sharded()) {
            return -1;
        }
        ByteBuffer encoded = codec.encodeKey(key);
        byte[] bytes = new byte[encoded.remaining()];
        encoded.duplicate().get(bytes);
        return KeySlot.of(bytes);
    }

    /**
     * Counts this thread against {@code maxWaitingThreads}, by a call that is never sent. The future fails if the limit rejects the thread,
     * and must be cancelled after the wait.
     *
     * @param shard the shard that the thread waits for; null for the owner of the slot
     */
    CompletableFuture<?> registerWaitingThread(int slot, @Nullable ShardRoute shard) {
        var command = new AsyncCommand<>(OwnCommand.text(CommandType.MULTI));
        if (deadlines.hasLimiter()) {
            Call call = new Call(
                    command,
                    Request.of(command),
                    CommandTraits.of(command),
                    slot,
                    policy.within(Duration.ofDays(1)),
                    now());
            if (shard != null) {
                call.goesTo(shard);
            }
            deadlines.add(call);
        }
        return command;
    }
}
