package dev.lockstep.client.internal.path;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Deadlines;
import dev.lockstep.client.internal.call.Policy;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.route.Routes;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.RedisCommand;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The path that every call takes: refuse what cannot be shared, find the slot, give it a deadline, and hand it to the shard.
 *
 * <p>From there: {@link ShardRoute#submit} chooses the lane. {@code PrimaryLane} sends in order, or holds; {@code Replicas}
 * finds a copy that is fresh enough; {@code BlockingLane} waits. {@code NodeLink} carries. {@link ShardRoute#answer}
 * remembers what was seen and ends the call. One instance per view.
 */
public final class CommandPath {

    private final ClientCore core;
    private final Routes routes;
    private final Policy policy;
    private final boolean safeCodec;
    private final @Nullable SlotPath slots;

    CommandPath(ClientCore core, Policy policy, RedisCodec<?, ?> codec) {
        this(core, policy, codec.getClass() == StringCodec.class || codec.getClass() == ByteArrayCodec.class);
    }

    private CommandPath(ClientCore core, Policy policy, boolean safeCodec) {
        this.core = core;
        this.routes = core.routes;
        this.policy = policy;
        this.safeCodec = safeCodec;
        this.slots = routes.sharded() ? new SlotPath(routes, this) : null;
    }

    CommandPath with(Policy other) {
        return new CommandPath(core, other, safeCodec);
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

    void dropEndedBlockingCalls() {
        routes.all().forEach(shard -> shard.blocking.dropEnded());
    }

    boolean isForReplicas(CommandTraits traits) {
        return policy.readsReplicas() && traits.access() == CommandTraits.Access.READ;
    }

    /** Throws, since a failed future would not keep the caller from sending what was to follow a MULTI or a SELECT. */
    public static CommandTraits checkShareable(RedisCommand<?, ?, ?> command) {
        CommandTraits traits = CommandTraits.of(command);
        if (traits.refusal() != null) {
            throw new UnsupportedOperationException(
                    command.getType() + " is not allowed on a shared view: " + traits.refusal());
        }
        return traits;
    }

    /** Takes a command over, and tells it of any failure. */
    void dispatchOrFail(RedisCommand<?, ?, ?> command, Request request, CommandTraits traits) {
        try {
            if (slots == null) {
                submit(call(command, request, traits, -1), null);
            } else {
                slots.dispatch(command, request, traits);
            }
        } catch (RuntimeException e) {
            command.completeExceptionally(e);
        }
    }

    /** A call that is never sent. It fails the command when its time is up, unless it is released before. */
    Call hold(RedisCommand<?, ?, ?> command, Request request, CommandTraits traits) {
        Call call = call(command, request, traits, -1);
        core.deadlines.add(call);
        if (routes.isClosed()) {
            refuseAsClosed(call);
        }
        return call;
    }

    /** Sends the command of a held call within the time that is left. False if that is about to end: its outcome should be known. */
    boolean release(Call held, CommandTraits traits, RedisCommand<?, ?, ?> command) {
        Duration left = Duration.ofNanos(held.deadline - core.now());
        if (left.toNanos() <= Deadlines.SWEEP || !held.claim()) {
            return false;
        }
        with(policy.within(left)).dispatchOrFail(command, held.request, traits);
        return true;
    }

    /**
     * Takes over the commands of one caller, in order; what cannot be done with one of them is told to it.
     *
     * @param requests each as {@link Request#of} encodes it
     */
    void dispatchAll(List<? extends RedisCommand<?, ?, ?>> commands, List<Request> requests) {
        if (slots != null) {
            for (int i = 0; i < commands.size(); i++) {
                dispatchOrFail(commands.get(i), requests.get(i), CommandTraits.of(commands.get(i)));
            }
            return;
        }
        long now = core.now();
        List<Call> calls = new ArrayList<>(commands.size());
        for (int i = 0; i < commands.size(); i++) {
            RedisCommand<?, ?, ?> command = commands.get(i);
            calls.add(call(command, requests.get(i), CommandTraits.of(command), -1, now));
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

        return call;
    }

    /** Sends the call to the given shard, or to the one that owns its slot. */
    public void submit(Call call, @Nullable ShardRoute shard) {
        core.deadlines.add(call);
        if (routes.isClosed()) { // asked only now, since closing ends all calls that were added before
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
