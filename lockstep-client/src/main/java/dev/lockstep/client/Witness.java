package dev.lockstep.client;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.call.WitnessCommand;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.path.CallDispatcher;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.ClusterDispatcher;
import dev.lockstep.client.internal.path.CommandLookup;
import dev.lockstep.client.internal.route.RoutingTable;
import io.lettuce.core.protocol.Command;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A command sender that also reports the replication ID of the primary that executed each command. It is for caches that
 * must detect a server that has lost writes. Applications use a {@link View} instead.
 *
 * <p>The calls have the view's timeout, session and durability, and fail with the same exceptions. After a failover they report the new
 * primary's ID, and after a slot migration the new shard's. Unlike a view, a witness does not follow ASK redirects while a slot migrates:
 * see {@link Testimony#slotMoves}.
 *
 * <p>Thread-safe, and cheap once made. Needs no closing.
 *
 * @param <K> key type
 * @param <V> value type
 */
public final class Witness<K, V> {

    private final RoutingTable routes;
    private final CommandLookup lookup;
    private final CallDispatcher dispatcher;

    private Witness(RoutingTable routes, CommandLookup lookup, CallDispatcher dispatcher) {
        this.routes = routes;
        this.lookup = lookup;
        this.dispatcher = dispatcher;
    }

    /** A witness with the view's settings. It always asks the primary, even if the view reads from replicas. */
    public static <K, V> Witness<K, V> over(View<K, V> view) {
        ClientCore core = view.core();
        return new Witness<>(
                core.routes,
                core.commandLookup,
                core.newDispatcher(view.policy().withFreshness(Freshness.PRIMARY), view.codec()));
    }

    /**
     * Sends a command, and assumes the replication ID from the connection's last {@code INFO replication}. This usually costs no extra
     * command.
     *
     * <p>A node may be demoted and promoted again, with older data, and keep its connections. So {@code maxInfoAge} must be shorter than
     * that takes.
     *
     * @param command a command on one key, or on keys of one slot. Do not send it twice
     * @param maxInfoAge how old that INFO may be when the reply arrives. If it is older, Lockstep sends another after the command
     * @return a future that completes within the view's timeout. Do not block in its callbacks
     */
    public <T> CompletionStage<Testimony<T>> believed(Command<K, V, T> command, Duration maxInfoAge) {
        return send(new WitnessCommand<>(command, maxInfoAge.toNanos()));
    }

    /**
     * Sends a command, followed by an {@code INFO replication}. This proves the replication ID under which it ran, whatever has
     * happened to the node. Commands that are sent together share the INFO.
     *
     * @param command a command on one key, or on keys of one slot. Do not send it twice
     * @return a future that completes within the view's timeout. Do not block in its callbacks
     */
    public <T> CompletionStage<Testimony<T>> proven(Command<K, V, T> command) {
        // A maximum age of 0 means that no earlier INFO is trusted.
        return send(new WitnessCommand<>(command, 0));
    }

    private <T> CompletionStage<Testimony<T>> send(WitnessCommand<K, V, T> command) {
        try {
            Call call = newCall(command);
            // If the command is unknown to the client, look up whether it only reads. Then route it by its slot (null:
            // no fixed shard).
            lookup.classify(call);
            dispatcher.submit(call, null);
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
        return command.result();
    }

    private Call newCall(WitnessCommand<K, V, ?> command) {
        CommandTraits traits = CommandTraits.of(command);
        // Commands that need a connection of their own, such as MULTI or SUBSCRIBE, are refused.
        RuntimeException refusal = CallDispatcher.refusal(command, traits);
        if (refusal != null) {
            throw refusal;
        }
        EncodedRequest request = EncodedRequest.of(command);
        if (traits.blocks(request)) {
            throw new UnsupportedOperationException(command.getType()
                    + " is a blocking command, which Witness does not support. Run it through Lockstep.primary()"
                    + " instead");
        }
        int slot = routes.isCluster() ? slotOf(command, request) : Call.NO_CLUSTER;
        if (slot == -1) {
            throw new RefusedException(command.getType()
                    + " was not sent: in a cluster, Witness requires a command with a key to determine the shard");
        }
        return dispatcher.newCall(command, request, traits, slot);
    }

    /** Returns the slot of the command's keys; -1 if it has no key. */
    private static int slotOf(WitnessCommand<?, ?, ?> command, EncodedRequest request) {
        if (KeySpec.of(command.getType()) == KeySpec.FIRST) {
            return request.firstSlot();
        }
        Set<Integer> slots = ClusterDispatcher.slotsOf(command.getType(), request);
        if (slots.size() > 1) {
            throw ClusterDispatcher.crossSlotException(command.getType(), slots);
        }
        return slots.isEmpty() ? -1 : slots.iterator().next();
    }
}
