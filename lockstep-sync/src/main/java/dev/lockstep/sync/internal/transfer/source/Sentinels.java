package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;

/** Connections to the sentinels that a source's URI names, and to those that they know. Confined to one thread. */
public final class Sentinels implements AutoCloseable {

    /** @param master its reply to {@code SENTINEL MASTER} when it was connected */
    public record Sentinel(ServerConnection connection, Reply master) {}

    private final List<Sentinel> all = new ArrayList<>();

    /** Connects to the seeds, and to each further sentinel that one of them lists. {@code onFailure} receives those that fail. */
    public void connect(ServerAccess source, BiConsumer<NodeAddress, RetryLaterException> onFailure)
            throws InterruptedException {
        Deployment deployment = source.deployment();
        ServerAccess access = source.withLoginOf(
                deployment.sentinelAsServer(deployment.seeds().getFirst()));
        List<NodeAddress> known = new ArrayList<>(deployment.seeds());
        for (int i = 0; i < known.size(); i++) {
            if (source.isStray(known.get(i))) {
                continue; // it belongs to another deployment
            }
            ServerConnection connection = null;
            try {
                connection = access.probe(known.get(i));
                Reply master = call(connection, "MASTER", deployment);
                for (Reply other : call(connection, "SENTINELS", deployment).elements()) {
                    String host = other.field("ip").string();
                    String port = other.field("port").string();
                    if (host != null && !host.isEmpty() && port != null && !port.equals("0")) {
                        NodeAddress address =
                                deployment.addressTranslation().apply(new NodeAddress(host, Integer.parseInt(port)));
                        if (!known.contains(address)) {
                            known.add(address);
                        }
                    }
                }
                all.add(new Sentinel(connection, master));
                connection = null; // so that it stays open
            } catch (RetryLaterException e) {
                onFailure.accept(known.get(i), e);
            } finally {
                if (connection != null) {
                    connection.close();
                }
            }
        }
    }

    private static Reply call(ServerConnection sentinel, String subcommand, Deployment deployment)
            throws RetryLaterException, InterruptedException {
        Reply reply = sentinel.callOrError("SENTINEL", subcommand, String.valueOf(deployment.primaryName()));
        if (reply instanceof Reply.Failure failure) {
            throw new RetryLaterException(
                    Message.of("sync.source.sentinel-rejected", subcommand, failure.text()), failure.code());
        }
        return reply;
    }

    public List<Sentinel> all() {
        return all;
    }

    @Override
    public void close() {
        all.forEach(sentinel -> sentinel.connection().close());
        all.clear();
    }
}
