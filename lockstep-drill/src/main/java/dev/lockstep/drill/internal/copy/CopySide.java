package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.drill.internal.faults.DrilledServers;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Plural;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The local Redis servers that form either the source or the target of a copy drill. Starts the servers, optionally with simulated latency,
 * and checks their health.
 *
 * @param restrictions null if the servers allow PSYNC
 */
record CopySide(
        String name,
        Kind kind,
        int shards,
        LocalDeployment deployment,
        Duration roundTrip,
        @Nullable SourceWithoutPsync restrictions)
        implements DrillRunner.Resource {

    static final String PASSWORD = "drill";
    static final int DEFAULT_SHARDS = 3;
    private static final String TIMEOUT_QUERY = "?connectTimeout=3s&socketTimeout=2s";

    /**
     * Starts the servers.
     *
     * @param shards the number of shards, if it is a cluster
     * @param proxied whether the servers run behind proxies, so that the links between them can be cut
     * @param roundTrip the simulated round-trip time to each server, for a client that does not bypass it
     * @param restrictions how the servers refuse PSYNC; null if they allow it
     */
    static CopySide start(
            String name,
            Kind kind,
            int shards,
            boolean proxied,
            Duration roundTrip,
            @Nullable Path serverBin,
            boolean migratesAtomically,
            @Nullable SourceWithoutPsync restrictions) {
        LocalRedis builder = switch (kind) {
            case STANDALONE -> LocalRedis.standalone();
            case SENTINEL -> LocalRedis.sentinel().quickDemotion(true);
            case CLUSTER -> LocalRedis.cluster().shards(shards).replicas(1);
        };
        builder.password(PASSWORD).links(proxied || !roundTrip.isZero());
        if (serverBin != null) {
            builder.serverBin(serverBin);
        }
        if (migratesAtomically) {
            DrilledServers.enableAtomicMigration(builder);
        }
        if (restrictions != null) {
            restrictions.configure(builder, PASSWORD);
        }
        LocalDeployment deployment = builder.start();
        if (!roundTrip.isZero()) {
            deployment.distance(roundTrip);
        }
        return new CopySide(name, kind, kind == Kind.CLUSTER ? shards : 1, deployment, roundTrip, restrictions);
    }

    /** Adds this delay to each direction of the simulated latency. */
    void setExtraDelay(Duration delay) {
        deployment.distance(roundTrip.plus(delay.multipliedBy(2)));
    }

    /** Removes the simulated latency, which would only slow down the final checks. */
    void removeLatency() {
        if (!roundTrip.isZero()) {
            deployment.distance(Duration.ZERO);
        }
    }

    /** The URI for the process that runs {@code sync}. If the servers refuse PSYNC, the URI names the restricted ACL user. */
    String uriForCopier() {
        return restrictions == null ? uri() : uri().replace("://:", "://" + SourceWithoutPsync.USER + ":");
    }

    /** The URI of the default user, with timeouts long enough for a process that has just started on a busy machine. */
    String uri() {
        String uri = deployment.uri();
        int fragmentStart = uri.indexOf('#');
        String address = fragmentStart < 0 ? uri : uri.substring(0, fragmentStart);
        return address + TIMEOUT_QUERY + (fragmentStart < 0 ? "" : uri.substring(fragmentStart));
    }

    /** Such as {@code source node-2}. */
    String label(LocalServer server) {
        return name + " " + server.name();
    }

    /** The servers and their settings that are not defaults, one line each. */
    List<String> description() {
        List<String> lines = new ArrayList<>();
        int replicasPerShard = deployment.dataNodes().size() / shards() - 1;
        String replicas = Plural.of(replicasPerShard, "replica");
        String layout = switch (kind) {
            case STANDALONE -> "one server";
            case SENTINEL -> "1 primary, " + replicas + ", 3 Sentinels, quorum 2";
            case CLUSTER -> "a cluster of " + shards + " shards, each with 1 primary and " + replicas;
        };
        if (restrictions != null) {
            String refusal = restrictions.commandsRenamed() ? "disabled by rename-command" : "denied by an ACL";
            layout += "; PSYNC is " + refusal;
        }
        lines.add(deployment.serverVersion() + ", " + layout);
        lines.addAll(deployment.nonDefaultSettings());
        return lines;
    }

    /** A field of a server's INFO replication; empty if it is missing. */
    static String replicationField(LocalServer server, String field) {
        InfoText info = new InfoText(String.valueOf(server.command("INFO", "replication")));
        return Objects.requireNonNullElse(info.field(field), "");
    }

    private static boolean isPrimary(LocalServer server) {
        return replicationField(server, "role").equals("master");
    }

    /** Selects a primary by a fault's random number. */
    LocalServer primary(int selector) {
        List<LocalServer> primaries = deployment.primaries();
        return primaries.get(selector % primaries.size());
    }

    /** Whether every shard has one primary, which answers, and every other data node follows one and is in sync. */
    boolean isHealthy() {
        int primaries = 0;
        for (LocalServer node : deployment.dataNodes()) {
            if (isPrimary(node)) {
                primaries++;
            } else if (!replicationField(node, "master_link_status").equals("up")) {
                return false;
            }
            if (kind == Kind.CLUSTER
                    && !String.valueOf(node.command("CLUSTER", "INFO")).contains("cluster_state:ok")) {
                return false;
            }
        }
        return primaries == shards() && deployment.primaries().size() == shards();
    }

    /** Whether another node has taken the place of this one. */
    boolean isReplaced(LocalServer primary) {
        List<LocalServer> primaries = deployment.primaries();
        return primaries.size() == shards()
                && primaries.stream()
                        .allMatch(node -> !node.equals(primary)
                                && "PONG".equals(String.valueOf(node.command("PING")))
                                && isPrimary(node));
    }

    /** The keys of a server's database 0 that match a pattern. */
    static List<String> keys(LocalServer server, String pattern) {
        return server.command("KEYS", pattern) instanceof List<?> keys
                ? keys.stream().map(String::valueOf).toList()
                : List.of();
    }

    /** Whether the servers have PEXPIRETIME. Redis 6.2 reports only the remaining TTL. */
    boolean supportsExpireTime() {
        return !deployment.serverVersion().contains(" 6.");
    }

    @Override
    public void close() {
        deployment.close();
    }
}
