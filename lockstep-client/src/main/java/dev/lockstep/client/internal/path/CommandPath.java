package dev.lockstep.client.internal.path;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Deadlines;
import dev.lockstep.client.internal.call.Join;
import dev.lockstep.client.internal.call.Policy;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.route.Routes;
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
 * The start of every call of a view. It refuses commands that cannot share a connection, finds the slot, sets the deadline, and hands
 * the call to its shard.
 *
 * <p>{@link ShardRoute#submit} then chooses {@code PrimaryLane}, {@code Replicas}, {@code BlockingLane} or {@code TrackedLane}, and a
 * {@code NodeLink} sends the call. {@link ShardRoute#answer} notes what the session has seen, and ends the call.
 */
public final class CommandPath {

    private final ClientCore core;
    private final Routes routes;
    private final Policy policy;
    private final boolean safeCodec;
    private final SlotPath slots;

    /** The thread on whose behalf this path sends a delayed call; null for the current thread. */
    private final @Nullable Thread caller;

    CommandPath(ClientCore core, Policy policy, RedisCodec<?, ?> codec) {
        this(core, policy, codec.getClass() == StringCodec.class || codec.getClass() == ByteArrayCodec.class, null);
    }

    CommandPath(ClientCore core, Policy policy, boolean safeCodec, @Nullable Thread caller) {
        this.caller = caller;
        this.core = core;
        this.routes = core.routes;
        this.policy = policy;
        this.safeCodec = safeCodec;
        this.slots = new SlotPath(routes, this);
    }

    CommandPath with(Policy other) {
        return new CommandPath(core, other, safeCodec, caller);
    }

    private CommandPath continuing(Call delayed, Duration remaining) {
        return new CommandPath(core, policy.within(remaining), safeCodec, delayed.caller);
    }

    Policy policy() {
        return policy;
    }

    SocketAddress peer() {
        NodeAddress seed = core.environment.deployment().seeds().get(0);
        return InetSocketAddress.createUnresolved(seed.host(), seed.port());
    }

    boolean isClosed() {
        return routes.isClosed();
    }

    /** What a command for all shards must wait for, just after the client's start; null if nothing. */
    @Nullable
    CompletableFuture<?> pendingDiscovery(RedisCommand<?, ?, ?> command, Request request) {
        boolean waits = !routes.discovery.isDone()
                && routes.sharded()
                && (command.getType() == CommandType.SCAN
                        || Join.overShards(command.getType(), request.arguments()) != null);
        return waits ? routes.discovery : null;
    }

    void dropEndedBlockingCalls() {
        routes.all().forEach(shard -> shard.blocking.dropEnded());
    }

    boolean isForReplicas(CommandTraits traits) {
        return policy.readsReplicas() && traits.access() == CommandTraits.Access.READ;
    }

    /**
     * The exception with which the command fails alone; null if it may share a connection.
     *
     * @throws UnsupportedOperationException for a command such as MULTI or SELECT. A failed future would not stop the caller from
     *     sending the calls after it, which would then mean something else
     */
    public static @Nullable RuntimeException refusal(RedisCommand<?, ?, ?> command, CommandTraits traits) {
        if (traits.refusal() == null) {
            return null;
        }
        RuntimeException refusal = new UnsupportedOperationException(
                command.getType() + " is not allowed on a shared view: " + traits.refusal());
        if (traits.access() == CommandTraits.Access.PREAMBLE) {
            throw refusal;
        }
        return refusal;
    }

    /** See {@code Dispatcher.overdue}. */
    static @Nullable RuntimeException overdue(RedisCommand<?, ?, ?> command) {
        return CommandTraits.of(command).isRead()
                ? null
                : Call.outcomeUnknown(command.getType() + " was not answered within its timeout");
    }

    /** Submits the command, or fails it if that is not possible. */
    void dispatchOrFail(RedisCommand<?, ?, ?> command, Request request, CommandTraits traits) {
        try {
            if (!routes.sharded()) {
                submit(call(command, request, traits, Call.NO_CLUSTER), null);
            } else {
                slots.dispatch(command, request, traits);
            }
        } catch (RuntimeException e) {
            command.completeExceptionally(e);
        }
    }

    /** Sends the command of a call that was made before the client knew of the cluster, with the time that is left. */
    void dispatchInCluster(Call early) {
        Duration left = Duration.ofNanos(early.deadline - core.now());
        if (left.toNanos() > Deadlines.SWEEP && early.claim()) {
            try {
                continuing(early, left).slots.dispatch(early.command, early.request, early.traits);
            } catch (RuntimeException e) {
                early.command.completeExceptionally(e);
            }
        }
    }

    /** A call that is never sent. It fails the command at the deadline, unless {@link #release} comes first. */
    Call hold(RedisCommand<?, ?, ?> command, Request request, CommandTraits traits) {
        Call call = call(command, request, traits, -1);
        core.deadlines.add(call);
        if (routes.isClosed()) {
            refuseAsClosed(call);
        }
        return call;
    }

    /** Sends a held call's command with the time that is left. False if too little is left: the call then fails as "not sent". */
    boolean release(Call held, CommandTraits traits, RedisCommand<?, ?, ?> command) {
        Duration left = Duration.ofNanos(held.deadline - core.now());
        if (left.toNanos() <= Deadlines.SWEEP || !held.claim()) {
            return false;
        }
        continuing(held, left).dispatchOrFail(command, held.request, traits);
        return true;
    }

    /**
     * Submits the commands of one caller in order. A command that cannot be submitted fails alone.
     *
     * @param requests the commands as {@link Request#of} encodes them
     */
    void dispatchAll(List<? extends RedisCommand<?, ?, ?>> commands, List<Request> requests) {
        if (routes.sharded()) {
            for (int i = 0; i < commands.size(); i++) {
                dispatchOrFail(commands.get(i), requests.get(i), CommandTraits.of(commands.get(i)));
            }
            return;
        }
        long now = core.now();
        List<Call> calls = new ArrayList<>(commands.size());
        for (int i = 0; i < commands.size(); i++) {
            RedisCommand<?, ?, ?> command = commands.get(i);
            calls.add(call(command, requests.get(i), CommandTraits.of(command), Call.NO_CLUSTER, now));
        }
        core.deadlines.addAll(calls);
        if (routes.isClosed()) {
            calls.forEach(CommandPath::refuseAsClosed);
        } else {
            routes.submitAll(calls);
        }
    }

    public Call call(RedisCommand<?, ?, ?> command, Request request, CommandTraits traits, int slot) {
        return call(command, request, traits, slot, core.now());
    }

    private Call call(RedisCommand<?, ?, ?> command, Request request, CommandTraits traits, int slot, long now) {
        Call call = new Call(command, request, traits, slot, core.keyTimeouts.limit(policy, command, request), now);
        call.decodesSafely = safeCodec;
        call.caller = caller != null ? caller : core.environment.scheduler().currentThread();

        return call;
    }

    /** Sends the call to the given shard, or to the one that owns its slot. */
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
        call.fail(new NotSentException(
                call.name() + " was not sent: this Lockstep is closed. Open another one, or close it later"));
    }
}
