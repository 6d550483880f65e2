package dev.lockstep.client;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.Freshness;
import dev.lockstep.client.internal.call.Witnessed;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.CommandPath;
import dev.lockstep.client.internal.path.SlotPath;
import dev.lockstep.client.internal.route.Routes;
import io.lettuce.core.protocol.Command;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Sends commands to the primary of their key, and says of each answer in which history of Redis it was given. What a cache is
 * made of that must not believe a server which has lost writes; applications rather use the {@link View}.
 *
 * <p>Calls are those of the view, with its time, session and durability: they wait out a failover, and then name the history of
 * the new primary; they follow a slot to another shard, and then name the history of that; they fail with the same exceptions.
 * But for one thing: while a slot is on its way, a key that is not at its old shard is not looked for at the new one, as {@link
 * Testimony#slotMoves} says.
 *
 * <p>Thread-safe, and cheap once made. Needs no closing.
 *
 * @param <K> key type
 * @param <V> value type
 */
public final class Witness<K, V> {

    private final Routes routes;
    private final CommandPath path;

    private Witness(Routes routes, CommandPath path) {
        this.routes = routes;
        this.path = path;
    }

    /** A witness of a view's calls. It asks the primary, wherever the view reads. */
    public static <K, V> Witness<K, V> over(View<K, V> view) {
        ClientCore core = view.core();
        return new Witness<>(core.routes, core.path(view.policy().reading(Freshness.PRIMARY), view.codec()));
    }

    /**
     * Sends a command, and believes what its connection has said of its history.
     *
     * <p>A node may be demoted and promoted again, with older data, without losing a connection. So {@code age} has to be shorter
     * than that takes. As a rule this costs nothing beside the command.
     *
     * @param command on one key, or on keys of one slot; to be sent once
     * @param age how long ago the primary may have been asked, at most, when the answer comes. If that is longer ago, it is
     *     asked behind the command
     * @return ends within the view's timeout; do not block in its callbacks
     */
    public <T> CompletionStage<Testimony<T>> believed(Command<K, V, T> command, Duration age) {
        return send(new Witnessed<>(command, age.toNanos()));
    }

    /**
     * Sends a command, and an {@code INFO replication} behind it: the history is that in which it was executed, whatever has
     * happened to the node. Commands that are sent together share the INFO.
     *
     * @param command on one key, or on keys of one slot; to be sent once
     * @return ends within the view's timeout; do not block in its callbacks
     */
    public <T> CompletionStage<Testimony<T>> proven(Command<K, V, T> command) {
        return send(new Witnessed<>(command, 0));
    }

    private <T> CompletionStage<Testimony<T>> send(Witnessed<K, V, T> command) {
        try {
            path.submit(call(command), null);
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
        return command.testimony();
    }

    private Call call(Witnessed<K, V, ?> command) {
        CommandTraits traits = CommandPath.checkShareable(command);
        Request request = Request.of(command);
        if (traits.blocks(request)) {
            throw new UnsupportedOperationException(command.getType()
                    + " may block at the server, so the history in which it ends is unknown: call it on a view");
        }
        int slot = routes.sharded() ? slot(command, request) : -1;
        if (routes.sharded() && slot < 0) {
            throw new RefusedException(command.getType()
                    + " was not sent: it names no key, so any shard might execute it, each in a history of its own");
        }
        return path.call(command, request, traits, slot);
    }

    private static int slot(Witnessed<?, ?, ?> command, Request request) {
        if (KeySpec.of(command.getType()) == KeySpec.FIRST) {
            return request.firstSlot();
        }
        Set<Integer> slots = SlotPath.slots(command.getType(), request);
        if (slots.size() > 1) {
            throw SlotPath.crossSlot(command.getType(), slots);
        }
        return slots.isEmpty() ? -1 : slots.iterator().next();
    }
}
