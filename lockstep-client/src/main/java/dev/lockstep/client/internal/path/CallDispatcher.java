package dev.lockstep.client.internal.path;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallFailures;
import dev.lockstep.client.internal.call.CallPolicy;
import dev.lockstep.client.internal.call.DeadlineSweeper;
import dev.lockstep.client.internal.call.MergeStrategy;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.route.RoutingTable;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.RedisCommand;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The entry point for every command of a view. It refuses commands that cannot share a connection, wraps the others in a {@link Call} with
 * a slot and a deadline, and submits that to its shard.
 *
 * <p>{@link ShardRoute#submit} then chooses the connection: primary, replica, blocking or near cache. {@link ShardRoute#completeCall}
 * records what the session has seen, and completes the call.
 */
public final class CallDispatcher {

    private final ClientCore core;
    private final RoutingTable routes;
    /** The view's settings: read consistency, durability and timeout. */
    private final CallPolicy policy;
    /** Whether the codec decodes any bytes without throwing. */
    private final boolean safeCodec;

    private final ClusterDispatcher clusterDispatcher;

    /** The thread on whose behalf a delayed call is sent; null for the current thread. */
    private final @Nullable Thread caller;

    CallDispatcher(ClientCore core, CallPolicy policy, RedisCodec<?, ?> codec) {
        this(core, policy, codec.getClass() == StringCodec.class || codec.getClass() == ByteArrayCodec.class, null);
    }

    CallDispatcher(ClientCore core, CallPolicy policy, boolean safeCodec, @Nullable Thread caller) {
        this.caller = caller;
        this.core = core;
        this.routes = core.routes;
        this.policy = policy;
        this.safeCodec = safeCodec;
        this.clusterDispatcher = new ClusterDispatcher(routes, this);
    }

    CallDispatcher withPolicy(CallPolicy other) {
        return new CallDispatcher(core, other, safeCodec, caller);
    }

    private CallDispatcher forDelayedCall(Call delayed, Duration remaining) {
        return new CallDispatcher(
                core,
                policy.withTimeout(delayed.policy.timeout().remainder(remaining.toNanos())),
                safeCodec,
                delayed.caller);
    }

    CallPolicy policy() {
        return policy;
    }

    SocketAddress tracingPeer() {
        NodeAddress seed = core.environment.deployment().seeds().getFirst();
        return InetSocketAddress.createUnresolved(seed.host(), seed.port());
    }

    boolean isClosed() {
        return routes.isClosed();
    }

    /** The initial shard discovery, if the command goes to all shards and must wait for it; null otherwise. */
    @Nullable
    CompletableFuture<?> pendingDiscovery(RedisCommand<?, ?, ?> command, EncodedRequest request) {
        boolean waits = !routes.discovery.isDone()
                && routes.isCluster()
                && (command.getType() == CommandType.SCAN
                        || MergeStrategy.forAllShards(command.getType(), request.arguments()) != null);
        return waits ? routes.discovery : null;
    }

    void dropEndedBlockingCalls() {
        routes.shards().forEach(shard -> shard.blocking.closeAbandonedLinks());
    }

    boolean isForReplicas(CommandTraits traits) {
        return policy.readsReplicas() && traits.access() == CommandTraits.Access.READ;
    }

    /**
     * Returns the exception for a command that must not run on a shared connection; null if the command is allowed.
     *
     * @throws UnsupportedOperationException for a command such as MULTI or SELECT. A failed future would not stop the caller from sending
     *     its next commands, which would then run outside the transaction or in the wrong database
     */
    public static @Nullable RuntimeException refusal(RedisCommand<?, ?, ?> command, CommandTraits traits) {
        if (traits.refusal() == null) {
            return null;
        }
        RuntimeException refusal = new UnsupportedOperationException(
                command.getType() + " is not allowed on a shared connection: " + traits.refusal());
        if (traits.access() == CommandTraits.Access.PREAMBLE) {
            throw refusal;
        }
        return refusal;
    }

    /** The exception for a write that is still incomplete well after its timeout; null for a read, which gets Lettuce's own. */
    static @Nullable RuntimeException overdueException(RedisCommand<?, ?, ?> command) {
        return CommandTraits.of(command).isRead()
                ? null
                : CallFailures.outcomeUnknown(command.getType() + " received no reply within its timeout");
    }

    /** Submits the command, or fails it if that is not possible. */
    void dispatchOrFail(RedisCommand<?, ?, ?> command, EncodedRequest request, CommandTraits traits) {
        try {
            if (!routes.isCluster()) {
                submit(newCall(command, request, traits, Call.NO_CLUSTER), null);
            } else {
                clusterDispatcher.dispatch(command, request, traits);
            }
        } catch (RuntimeException e) {
            command.completeExceptionally(e);
        }
    }

    /**
     * Dispatches a call again with its remaining timeout, after the server has turned out to be a cluster node. {@code claim()} ends the
     * original call without completing its command. If too little time remains, the original call is left to time out.
     */
    void dispatchInCluster(Call original) {
        Duration remaining = Duration.ofNanos(original.deadlineNanos() - core.nowNanos());
        if (remaining.toNanos() > DeadlineSweeper.SWEEP_INTERVAL_NANOS && original.claim()) {
            try {
                forDelayedCall(original, remaining)
                        .clusterDispatcher
                        .dispatch(original.command, original.request, original.traits);
            } catch (RuntimeException e) {
                original.command.completeExceptionally(e);
            }
        }
    }

    /** Creates a call that is never sent, and fails a queued command at its deadline unless {@link #dispatchQueued} comes first. */
    Call startTimeout(RedisCommand<?, ?, ?> command, EncodedRequest request, CommandTraits traits) {
        // -1: no slot, since this call is never routed.
        Call call = newCall(command, request, traits, -1);
        core.deadlines.add(call);
        if (routes.isClosed()) {
            refuseAsClosed(call);
        }
        return call;
    }

    /** Sends a queued command with its remaining timeout. False if too little remains: the call then fails as "not sent". */
    boolean dispatchQueued(Call timeoutCall, CommandTraits traits, RedisCommand<?, ?, ?> command) {
        Duration remaining = Duration.ofNanos(timeoutCall.deadlineNanos() - core.nowNanos());
        if (remaining.toNanos() <= DeadlineSweeper.SWEEP_INTERVAL_NANOS || !timeoutCall.claim()) {
            return false;
        }
        forDelayedCall(timeoutCall, remaining).dispatchOrFail(command, timeoutCall.request, traits);
        return true;
    }

    /**
     * Submits the commands of one caller in order. A command that cannot be submitted fails alone.
     *
     * @param requests the commands as {@link EncodedRequest#of} encodes them
     */
    void dispatchAll(List<? extends RedisCommand<?, ?, ?>> commands, List<EncodedRequest> requests) {
        if (routes.isCluster()) {
            for (int i = 0; i < commands.size(); i++) {
                dispatchOrFail(commands.get(i), requests.get(i), CommandTraits.of(commands.get(i)));
            }
            return;
        }
        long nowNanos = core.nowNanos();
        List<Call> calls = new ArrayList<>(commands.size());
        for (int i = 0; i < commands.size(); i++) {
            RedisCommand<?, ?, ?> command = commands.get(i);
            calls.add(newCall(command, requests.get(i), CommandTraits.of(command), Call.NO_CLUSTER, nowNanos));
        }
        core.deadlines.addAll(calls);
        if (routes.isClosed()) {
            calls.forEach(CallDispatcher::refuseAsClosed);
        } else {
            routes.submitAll(calls);
        }
    }

    public Call newCall(RedisCommand<?, ?, ?> command, EncodedRequest request, CommandTraits traits, int slot) {
        return newCall(command, request, traits, slot, core.nowNanos());
    }

    private Call newCall(
            RedisCommand<?, ?, ?> command, EncodedRequest request, CommandTraits traits, int slot, long nowNanos) {
        Thread thread = caller != null ? caller : core.environment.scheduler().currentThread();
        CallPolicy callPolicy = core.keyTimeouts.applyTo(policy, command, request);
        return new Call(command, request, traits, slot, callPolicy, nowNanos, thread, safeCodec);
    }

    /** Starts the call's timeout and sends it to {@code shard}, or to the owner of its slot if {@code shard} is null. */
    public void submit(Call call, @Nullable ShardRoute shard) {
        core.deadlines.add(call);
        if (routes.isClosed()) { // checked after the add, since closing ends only the calls added before
            refuseAsClosed(call);
        } else if (shard == null) {
            routes.submit(call);
        } else {
            shard.submit(call);
        }
    }

    private static void refuseAsClosed(Call call) {
        call.fail(new NotSentException(call.name()
                + " was not sent: this Lockstep instance is closed. Close it only after its last call, or create a new"
                + " instance"));
    }
}
