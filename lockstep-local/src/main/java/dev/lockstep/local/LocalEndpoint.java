package dev.lockstep.local;

import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * One address on 127.0.0.1 in front of real servers, as a managed service, a Kubernetes Service or a proxy gives it to an application.
 *
 * <pre>{@code
 * try (LocalDeployment redis = LocalRedis.sentinel().start();
 *         LocalEndpoint endpoint = LocalEndpoint.like(EndpointKind.ELASTICACHE).start(redis.primary())) {
 *     connect(endpoint.uri());
 *     redis.primary().kill();
 *     endpoint.moveToNewPrimary(redis);
 * }
 * }</pre>
 *
 * <p>The {@link EndpointKind kinds} are models that were made from documents. They are not the services.
 *
 * <p>The address moves only when you move it. The faults of a server's {@link LocalDeployment#clientLink} act between the endpoint and
 * that server. An endpoint that differs from {@link EndpointKind#PLAIN} in any way reads the commands; it has no TLS, and refuses SYNC
 * and PSYNC. Thread-safe.
 */
public final class LocalEndpoint implements AutoCloseable {
    private final EndpointRules rules;
    private final PortLease lease;
    private final NodeProxy proxy;
    /** The network fault settings that a {@code Relay} requires. The endpoint never sets any. */
    private final Link link = new Link("endpoint", () -> {});

    private final AtomicLong accepted = new AtomicLong();
    private volatile List<LocalServer> servers;
    /** Only the proxy's thread touches it. */
    private int nextServerIndex;

    private LocalEndpoint(EndpointRules rules, List<LocalServer> servers) {
        this.rules = rules;
        this.servers = validateServers(servers);
        this.lease = PortLease.any();
        try {
            this.proxy = new NodeProxy("endpoint-" + lease.port(), lease.port(), this::accept);
        } catch (IOException e) {
            lease.close();
            throw new LocalRedisException("Cannot create an endpoint for " + servers + ": " + e.getMessage(), e);
        }
    }

    /** Starts a plain TCP endpoint. New connections go to these servers round-robin. */
    public static LocalEndpoint to(LocalServer... servers) {
        return like(EndpointKind.PLAIN).start(servers);
    }

    /** Returns a builder that is preset to simulate the given service; {@link Plan#start} starts the endpoint. */
    public static Plan like(EndpointKind kind) {
        Plan plan = new Plan();
        String[] replicationIdFields = {"master_replid", "master_replid2", "second_repl_offset"};
        return switch (kind) {
            case PLAIN -> plan;
            case ELASTICACHE -> plan.refuse("CONFIG").hideReplicas(true).closeAfterReadonly(true);
            case SERVERLESS -> plan.refuse("CONFIG", "WAIT", "CLIENT ID", "CLIENT KILL", "CLIENT TRACKING");
            case AZURE -> plan.refuse("CONFIG").replaceInInfo("(# Replication\r\nrole:.*\r\n)(?:.+\r\n)*", "$1");
            case REDIS_CLOUD ->
                plan.refuse("ROLE")
                        .withoutInfo(replicationIdFields)
                        .withoutReplicaLines()
                        .info("master_repl_offset", "0")
                        .keepConnections(true);
            case MEMORYSTORE_5 -> plan.refuse("CONFIG", "CLIENT", "HELLO");
            case TAIR_PROXY -> plan.refuse("CLIENT ID", "WAIT", "HELLO");
            case TENCENT -> plan.refuse("CLIENT KILL", "CLIENT TRACKING", "HELLO");
            case UPSTASH -> plan.withoutInfo("run_id");
            case DRAGONFLY -> plan.withoutInfo("run_id", "master_replid2", "master_repl_offset", "second_repl_offset");
            case KEYDB -> plan.info("role", "active-replica");
            case GARNET ->
                plan.info("master_replid", "0".repeat(40))
                        .info("master_repl_offset", "N/A")
                        .info("second_repl_offset", "N/A");
            case KVROCKS ->
                plan.withoutInfo("run_id").withoutInfo(replicationIdFields).withoutReplicaLines();
            case ENVOY ->
                plan.refuse("CONFIG", "CLIENT", "HELLO", "INFO", "ROLE").keepConnections(true);
            case PREDIXY ->
                plan.refuse("CLIENT", "HELLO", "ROLE")
                        .replaceInInfo("(?s).+", "")
                        .keepConnections(true)
                        .failWith("ERR server connection close");
            case TWEMPROXY ->
                plan.closeAt("HELLO", "CLIENT", "INFO", "ROLE", "CONFIG", "CLUSTER", "WAIT", "KEYS", "SCAN")
                        .closeAt("MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH")
                        .closeAt("PUBLISH", "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE")
                        .closeAt("BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP")
                        .keepConnections(true);
        };
    }

    private List<LocalServer> validateServers(List<LocalServer> chosen) {
        if (chosen.isEmpty()) {
            throw new IllegalArgumentException(
                    "An endpoint needs at least one server, such as primary() of a deployment");
        }
        if (rules.parsesCommands() && chosen.stream().anyMatch(LocalEndpoint::hasTls)) {
            throw new IllegalArgumentException(
                    "This endpoint inspects commands, so it cannot proxy the TLS connections of " + describe(chosen)
                            + ". Start the servers without TLS, or use LocalEndpoint.to(…) for a plain TCP proxy.");
        }
        return List.copyOf(chosen);
    }

    private static String describe(List<LocalServer> list) {
        return String.join(", ", list.stream().map(LocalServer::toString).toList());
    }

    private static boolean hasTls(LocalServer server) {
        return server.spec().endpoint().tls() != null;
    }

    /**
     * Connects a new client to a server. An {@code EndpointRelay} parses RESP to apply the rules, while a {@code Relay} only copies bytes.
     */
    private ProxyConnection accept(SocketChannel client, NodeProxy owningProxy) throws IOException {
        accepted.incrementAndGet();
        return rules.parsesCommands()
                ? new EndpointRelay(client, owningProxy, rules, this::nextServer)
                : new Relay(
                        client,
                        nextServer().port(),
                        new LinkConnection(link, client.socket().getPort(), owningProxy),
                        _ -> {},
                        owningProxy);
    }

    private LocalServer nextServer() {
        LocalServer next = servers.get(nextServerIndex);
        nextServerIndex = (nextServerIndex + 1) % servers.size();
        return next;
    }

    /** Always 127.0.0.1. */
    public String host() {
        return "127.0.0.1";
    }

    /** The port, which stays the same when the address moves. */
    public int port() {
        return lease.port();
    }

    /**
     * Where clients connect, as to a single server, with the servers' user and password. With TLS it begins with {@code rediss}, and
     * the client must also trust {@link LocalDeployment#caFile}.
     */
    public String uri() {
        LocalServer server = servers.getFirst();
        String login = LocalDeployment.loginInUri(server.spec().endpoint().login(), LocalDeployment::encode);
        return (hasTls(server) ? "rediss://" : "redis://") + login + this;
    }

    /** The servers to which new connections go. */
    public List<LocalServer> servers() {
        return servers;
    }

    /** As {@link #moveTo(List)}. */
    public void moveTo(LocalServer... servers) {
        moveTo(List.of(servers));
    }

    /**
     * Sends new connections to these servers round-robin, beginning with the first. Open connections stay with their server, as when a DNS
     * name changes. Only an endpoint that {@link Plan#keepConnections keeps connections} moves its open connections too.
     */
    public void moveTo(List<LocalServer> servers) {
        List<LocalServer> chosen = validateServers(servers);
        proxy.runAndRefresh(() -> {
            this.servers = chosen;
            for (ProxyConnection connection : proxy.connections()) {
                if (connection instanceof EndpointRelay relay) {
                    relay.switchServerUnlessIn(chosen);
                }
            }
            nextServerIndex = 0;
        });
    }

    /**
     * Waits for a failover to a node that is not among this endpoint's servers, and points the endpoint at that node.
     *
     * @return the new primary
     * @throws LocalRedisException when there is no new primary within a minute
     */
    public LocalServer moveToNewPrimary(LocalDeployment deployment) {
        List<LocalServer> newPrimary = new ArrayList<>();
        Deadline deadline = Deadline.after(LocalRedis.DEFAULT_START_TIMEOUT);
        boolean replaced = deadline.await(() -> {
            try {
                LocalServer primary = deployment.primary();
                // add() always returns true; the list only carries the result out of the lambda.
                return !servers.contains(primary) && newPrimary.add(primary);
            } catch (LocalRedisException _) {
                return false; // the failover is under way
            }
        });
        if (!replaced) {
            throw new LocalRedisException("Timed out after " + deadline + " waiting for a new primary to replace "
                    + describe(servers) + ". If the deployment has no Sentinels, promote a replica yourself with"
                    + " command(\"REPLICAOF\", \"NO\", \"ONE\").");
        }
        moveTo(newPrimary);
        return newPrimary.getFirst();
    }

    /** Resets every open connection. New ones are still accepted. */
    public void cutConnections() {
        proxy.runAndRefresh(() -> proxy.connections().forEach(ProxyConnection::abort));
    }

    /** How many connections the endpoint has accepted since its start. */
    public long acceptedConnections() {
        return accepted.get();
    }

    /** How many connections of clients are open now. */
    public int openConnections() {
        AtomicInteger count = new AtomicInteger();
        proxy.runAndRefresh(() -> count.set(proxy.connections().size()));
        return count.get();
    }

    /** Resets every connection, frees the port and ends the endpoint's thread. The servers keep running. */
    @Override
    public void close() {
        proxy.close();
        rules.close();
        lease.close();
    }

    /** Host and port. */
    @Override
    public String toString() {
        return host() + ":" + port();
    }

    /** A builder that defines how an endpoint differs from the servers behind it. Not thread-safe. It may be started several times. */
    public static final class Plan {
        private final EndpointRules rules = new EndpointRules();

        private Plan() {}

        /**
         * Answers these commands with "ERR unknown command".
         *
         * @param commands such as "CLIENT" with all its subcommands, or "CLIENT ID"
         */
        public Plan refuse(String... commands) {
            rules.refusedCommands.addAll(normalizeCommands(commands));
            return this;
        }

        /** Closes the connection, without a reply, when it receives one of these commands. Earlier commands are answered first. */
        public Plan closeAt(String... commands) {
            rules.disconnectingCommands.addAll(normalizeCommands(commands));
            return this;
        }

        private static List<String> normalizeCommands(String... commands) {
            for (String command : commands) {
                if (!command.matches("[\\w.-]{1,64}( [\\w.-]{1,64})?")) {
                    throw new IllegalArgumentException(
                            "Invalid command '" + command + "': expected a name such as 'WAIT' or 'CLIENT ID'");
                }
            }
            return Stream.of(commands)
                    .map(name -> name.toUpperCase(Locale.ROOT))
                    .toList();
        }

        /** Makes INFO and ROLE report unreachable ports for a primary's replicas, and for a replica's primary. */
        public Plan hideReplicas(boolean on) {
            rules.hidesNodes = on;
            return this;
        }

        /** Closes a connection after its first READONLY error. */
        public Plan closeAfterReadonly(boolean on) {
            rules.closesAfterReadonly = on;
            return this;
        }

        /** Removes these fields from INFO. */
        public Plan withoutInfo(String... fields) {
            for (String field : fields) {
                replaceInInfo(infoLineRegex(field) + "\r\n", "");
            }
            return this;
        }

        /** Gives a field of INFO this value, wherever the server reports that field. */
        public Plan info(String field, String value) {
            if (!value.matches("[ -~]*")) {
                throw new IllegalArgumentException("The value of " + field + " must be single-line ASCII text");
            }
            return replaceInInfo(infoLineRegex(field), Matcher.quoteReplacement(field + ":" + value));
        }

        private static String infoLineRegex(String field) {
            return "(?m)^" + Pattern.quote(field) + ":.*";
        }

        private Plan withoutReplicaLines() {
            return replaceInInfo("(?m)^slave\\d+:.*\r\n", "");
        }

        private Plan replaceInInfo(String regex, String replacement) {
            Pattern pattern = Pattern.compile(regex);
            rules.infoRewriters.add(text -> pattern.matcher(text).replaceAll(replacement));
            return this;
        }

        /**
         * Keeps the clients' connections when a server dies or the address moves, and replaces only the connection behind each, as a
         * proxy does.
         *
         * <p>A request in flight gets the error "upstream failure", and may or may not have run. So does each request while the server
         * is dead. The new server gets the connection's login, protocol, database, name, tracking mode and subscriptions, but does not
         * know which keys were tracked. A transaction that was begun, also by WATCH, fails at EXEC. CLIENT ID and INFO come from the
         * present server.
         */
        public Plan keepConnections(boolean on) {
            rules.keepsConnections = on;
            return this;
        }

        private Plan failWith(String error) {
            rules.upstreamError = error;
            return this;
        }

        /** As {@link #start(List)}. */
        public LocalEndpoint start(LocalServer... servers) {
            return start(List.of(servers));
        }

        /**
         * Starts the endpoint on a free port. New connections go to these servers by turns, whether they are alive or not.
         *
         * @throws IllegalArgumentException without a server, or if the servers speak TLS and the endpoint is not plain
         */
        public LocalEndpoint start(List<LocalServer> servers) {
            LocalEndpoint endpoint = new LocalEndpoint(rules.copy(), servers);
            try {
                endpoint.proxy.open();
            } catch (IOException e) {
                endpoint.close();
                throw new LocalRedisException("Cannot listen on " + endpoint, e);
            }
            return endpoint;
        }
    }
}
