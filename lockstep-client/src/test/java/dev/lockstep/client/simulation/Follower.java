package dev.lockstep.client.simulation;

import dev.lockstep.client.internal.link.ReachedServer;
import dev.lockstep.client.internal.path.PubSubServerCheck;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.util.concurrent.CompletableFuture;

/** A client's Pub/Sub connection: the real {@link PubSubServerCheck}, and what {@code PubSubConnections} and Lettuce do around it. */
final class Follower {

    private static final long PAUSE = 20 * World.MILLIS;

    /** Null between two connections. */
    Socket socket;

    private final World world;
    private final Client client;
    private final ShardRoute shard;
    private final PubSubServerCheck subscriber;
    private NodeAddress address;

    Follower(World world, Client client, ShardRoute shard) {
        this.world = world;
        this.client = client;
        this.shard = shard;
        this.subscriber = new PubSubServerCheck(() -> shard, this::disconnect);
        this.address = shard.primary.target();
        dial();
    }

    private void dial() {
        // The real connection waits for a primary only for a while. The focus makes that time zero.
        if (shard.primary.serverId() == null && !world.focuses("early-subscriber")) {
            world.schedule(PAUSE, this::dial);
            return;
        }
        NodeAddress to = address;
        client.connect(to).whenComplete((made, failure) -> {
            if (made == null) {
                world.schedule(PAUSE, this::dial);
                return;
            }
            socket = (Socket) made;
            world.say(() -> client + " subscribes on " + made);
            made.onLoss(() -> {
                socket = null;
                world.schedule(World.MILLIS, this::dial);
            });
            subscriber.onConnected();
            info("server")
                    .thenCombine(
                            info("replication"),
                            (server, replication) -> ReachedServer.of(address, server, replication))
                    .thenAccept(subscriber::onServerIdentified);
        });
    }

    private CompletableFuture<String> info(String section) {
        StringCodec text = StringCodec.UTF8;
        AsyncCommand<String, String, String> reply = new AsyncCommand<>(
                new Command<>(CommandType.INFO, new StatusOutput<>(text), new CommandArgs<>(text).add(section)));
        socket.write(reply);
        return ErrorReplies.nullIfUnavailable(reply);
    }

    private void disconnect() {
        if (socket != null) {
            socket.drop();
        }
    }

    /** The topology, or the link of the primary's lane, has changed. */
    void follow() {
        NodeAddress to = shard.primary.target();
        if (to.equals(address)) {
            subscriber.verify();
        } else {
            address = to;
            subscriber.onPrimaryAddressChanged(to);
        }
    }
}
