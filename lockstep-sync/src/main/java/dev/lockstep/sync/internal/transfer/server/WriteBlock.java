package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Closes a deployment to writes, and reopens it. A closed server demands more replicas than it can have, so it answers writes with
 * {@code NOREPLICAS}, while reads, replication and sentinels go on. Replicas are closed too, since one may be promoted. An instance can
 * {@code undo} what it has imposed; the static {@code lift} reopens whatever any process has closed.
 */
public final class WriteBlock {

    /* min-replicas-to-write is set to BASE plus its former value, so the setting itself tells how to restore it: 2 becomes 1,000,002. A
     * min-replicas-max-lag of 0 turns the check off. It is then raised to 1, which is recorded by adding BASE_WITHOUT_LAG instead. */

    private static final String MIN_REPLICAS = "min-replicas-to-write";
    private static final String MAX_LAG = "min-replicas-max-lag";
    private static final long BASE = 1_000_000;
    private static final long BASE_WITHOUT_LAG = 2 * BASE;

    private final ServerAccess deployment;

    /** The servers that may have been closed. */
    private final List<NodeAddress> closed = new ArrayList<>();

    private boolean mayBePersisted;

    /**
     * @param servers those that were closed, and accept writes again
     * @param warnings one for each server that may be closed still, or again after a restart
     */
    public record Reopened(List<NodeAddress> servers, List<String> warnings) {}

    public WriteBlock(ServerAccess deployment) {
        this.deployment = deployment;
    }

    /** Whether this value of {@code min-replicas-to-write} is one that closes a server. */
    public static boolean isBlockingValue(long minReplicas) {
        return minReplicas >= BASE && minReplicas < BASE_WITHOUT_LAG + BASE;
    }

    /** Whether any primary is closed; false if the primaries do not show their settings. */
    public static boolean isBlocked(ServerAccess deployment) throws RetryLaterException, InterruptedException {
        try {
            return deployment
                    .queryEach(deployment.primaries(), WriteBlock::isBlocked)
                    .contains(true);
        } catch (OperatorNeededException e) {
            return false;
        }
    }

    /** @throws OperatorNeededException if the server does not show its settings */
    public static boolean isBlocked(ServerConnection server) throws RetryLaterException, InterruptedException {
        // INFO has this field only if the server demands replicas, so most servers need no CONFIG GET.
        return server.call("INFO", "replication").info().field("min_slaves_good_slaves") != null
                && isBlockingValue(read(server, MIN_REPLICAS));
    }

    /** Why a reachable server cannot be closed; null if all can. Changes nothing. */
    public static @Nullable String findRefusal(ServerAccess deployment)
            throws RetryLaterException, InterruptedException {
        for (Node node : deployment.nodes().toList()) {
            if (node.reachable()) {
                try (ServerConnection server = deployment.probe(node.address())) {
                    // Sets an invalid value. A server that obeys CONFIG SET complains that it is no integer. Some
                    // services answer OK to anything.
                    Reply reply = server.callOrError("CONFIG", "SET", MIN_REPLICAS, "none");
                    if (!(reply instanceof Reply.Failure failure)) {
                        return server + " ignores CONFIG SET";
                    }
                    if (!failure.text().contains("integer")) {
                        return server + " rejects CONFIG SET: " + failure.text();
                    }
                    if (server.setting(MIN_REPLICAS) == null) {
                        return server + " rejects CONFIG GET";
                    }
                }
            }
        }
        return null;
    }

    /**
     * Closes all primaries, and the replicas that answer.
     *
     * @throws RetryLaterException if a primary may be open; {@link #undo} reopens the others
     */
    public void impose() throws RetryLaterException, InterruptedException {
        List<NodeAddress> primaries = deployment.primaries();
        for (Node node : deployment.nodes().toList()) {
            boolean isPrimary = primaries.contains(node.address());
            if (isPrimary || node.reachable()) {
                try (ServerConnection server = deployment.probe(node.address())) {
                    close(server);
                } catch (RetryLaterException e) {
                    if (isPrimary) {
                        throw e;
                    }
                }
            }
        }
    }

    private void close(ServerConnection server) throws RetryLaterException, InterruptedException {
        long minReplicas = read(server, MIN_REPLICAS);
        if (isBlockingValue(minReplicas)) {
            return;
        }
        boolean hasLag = read(server, MAX_LAG) > 0;
        closed.add(server.node());
        write(server, MIN_REPLICAS, minReplicas + (hasLag ? BASE : BASE_WITHOUT_LAG));
        if (!hasLag) {
            write(server, MAX_LAG, 1);
        }
    }

    /** Saves the block in the servers' configuration files. Returns the servers that would accept writes after a restart. */
    public List<NodeAddress> persist() throws InterruptedException {
        mayBePersisted = true;
        List<NodeAddress> open = new ArrayList<>();
        for (Node node : deployment.nodes().toList()) {
            if (!node.reachable() || !persist(node.address())) {
                open.add(node.address());
            }
        }
        return open;
    }

    private boolean persist(NodeAddress node) throws InterruptedException {
        try (ServerConnection server = deployment.probe(node)) {
            return isBlocked(server) && server.callOrError("CONFIG", "REWRITE") instanceof Reply.Status;
        } catch (RetryLaterException | OperatorNeededException e) {
            return false;
        }
    }

    /** Reopens the servers that {@link #impose} has closed. Returns those that may still be closed. */
    public List<NodeAddress> undo() throws InterruptedException {
        for (NodeAddress node : List.copyOf(closed)) {
            try (ServerConnection server = deployment.probe(node)) {
                if (reopen(server) && mayBePersisted) {
                    server.callOrError("CONFIG", "REWRITE");
                }
                closed.remove(node);
            } catch (RetryLaterException | OperatorNeededException e) {
                // it stays in the list
            }
        }
        return List.copyOf(closed);
    }

    /**
     * Restores the former settings of all closed servers, also in their configuration files.
     *
     * @throws RetryLaterException if a primary does not answer
     */
    public static Reopened lift(ServerAccess deployment) throws RetryLaterException, InterruptedException {
        List<NodeAddress> primaries = deployment.primaries();
        List<NodeAddress> reopened = new ArrayList<>();
        List<String> warnings = new ArrayList<>();
        for (Node node : deployment.nodes().toList()) {
            try (ServerConnection server = deployment.probe(node.address())) {
                if (reopen(server)) {
                    reopened.add(node.address());
                    if (server.callOrError("CONFIG", "REWRITE") instanceof Reply.Failure failure
                            && !failure.text().contains("without a config file")) {
                        warnings.add(server + " may be closed again after a restart, because CONFIG REWRITE failed: "
                                + failure.text() + ". Check " + MIN_REPLICAS + " in its configuration file");
                    }
                }
            } catch (RetryLaterException e) {
                if (primaries.contains(node.address())) {
                    throw e;
                }
                warnings.add(node.address()
                        + " does not answer, and may still be closed to writes. Run lockstep reopen when it is back");
            }
        }
        return new Reopened(reopened, warnings);
    }

    private static boolean reopen(ServerConnection server) throws RetryLaterException, InterruptedException {
        long minReplicas = read(server, MIN_REPLICAS);
        if (!isBlockingValue(minReplicas)) {
            return false;
        }
        if (minReplicas >= BASE_WITHOUT_LAG) {
            write(server, MAX_LAG, 0);
        }
        write(server, MIN_REPLICAS, minReplicas % BASE);
        return true;
    }

    private static long read(ServerConnection server, String name) throws RetryLaterException, InterruptedException {
        String value = server.call("CONFIG", "GET", name).element(1).string();
        if (value == null || !value.matches("\\d{1,18}")) {
            throw new OperatorNeededException(server + " does not show the setting " + name);
        }
        return Long.parseLong(value);
    }

    private static void write(ServerConnection server, String name, long value)
            throws RetryLaterException, InterruptedException {
        server.call("CONFIG", "SET", name, Long.toString(value));
    }
}
