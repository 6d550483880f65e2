package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings.Kind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.InfoText;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The source or the target of a copy drill: its servers, and whether they are healthy. */
final class CopySide implements AutoCloseable {

    static final String PASSWORD = "drill";
    static final int SHARDS = 3;
    private static final String TIMEOUTS = "?connectTimeout=3s&socketTimeout=2s";

    private final String name;
    private final Kind kind;
    private final int shards;
    private final LocalDeployment deployment;
    private final Duration distance;
    private final @Nullable SourceWithoutPsync refusal;

    private CopySide(
            String name,
            Kind kind,
            int shards,
            LocalDeployment deployment,
            Duration distance,
            @Nullable SourceWithoutPsync refusal) {
        this.distance = distance;
        this.refusal = refusal;
        this.name = name;
        this.kind = kind;
        this.shards = kind == Kind.CLUSTER ? shards : 1;
        this.deployment = deployment;
    }

    /**
     * @param shards how many it has if it is a cluster
     * @param links whether the links between its servers can be cut
     * @param distance the round trip to each of its servers, for a client that does not bypass it
     * @param refusal null if the servers allow PSYNC
     */
    static CopySide start(
            String name,
            Kind kind,
            int shards,
            boolean links,
            Duration distance,
            @Nullable Path serverBin,
            @Nullable SourceWithoutPsync refusal) {
        LocalRedis plan = switch (kind) {
            case STANDALONE -> LocalRedis.standalone();
            case SENTINEL -> LocalRedis.sentinel().quickDemotion(true);
            case CLUSTER -> LocalRedis.cluster().shards(shards).replicas(1);
        };
        plan.password(PASSWORD).links(links || !distance.isZero());
        if (serverBin != null) {
            plan.serverBin(serverBin);
        }
        if (refusal != null) {
            refusal.configure(plan, PASSWORD);
        }
        LocalDeployment deployment = plan.start();
        if (!distance.isZero()) {
            deployment.distance(distance);
        }
        return new CopySide(name, kind, shards, deployment, distance, refusal);
    }

    /** Ends the distance, which would only delay the judges. */
    void comeNear() {
        if (!distance.isZero()) {
            deployment.distance(Duration.ZERO);
        }
    }

    LocalDeployment deployment() {
        return deployment;
    }

    /** Null if the servers allow PSYNC. */
    @Nullable
    SourceWithoutPsync refusal() {
        return refusal;
    }

    String uriForCopier() {
        return refusal == null ? uri() : uri().replace("://:", "://" + SourceWithoutPsync.USER + ":");
    }

    /** The URI of the default user, with timeouts long enough for a process that has just started on a busy machine. */
    String uri() {
        String uri = deployment.uri();
        int name = uri.indexOf('#');
        String address = name < 0 ? uri : uri.substring(0, name);
        return address + TIMEOUTS + (name < 0 ? "" : uri.substring(name));
    }

    Kind kind() {
        return kind;
    }

    int shards() {
        return shards;
    }

    /** Such as {@code source node-2}. */
    String label(LocalServer server) {
        return name + " " + server.name();
    }

    /** The servers and their settings that are not defaults, one line each. */
    List<String> description() {
        List<String> lines = new ArrayList<>();
        int each = deployment.dataNodes().size() / shards() - 1;
        String replicas = each + (each == 1 ? " replica" : " replicas");
        lines.add(deployment.serverVersion() + ", "
                + switch (kind) {
                    case STANDALONE -> "one server";
                    case SENTINEL -> "1 primary, " + replicas + ", 3 Sentinels, quorum 2";
                    case CLUSTER -> "a cluster of " + shards + " shards, each of 1 primary and " + replicas;
                }
                + (refusal == null ? "" : refusal.renamed() ? "; PSYNC is renamed away" : "; an ACL refuses PSYNC"));
        lines.addAll(deployment.nonDefaultSettings());
        return lines;
    }

    /** A field of a server's INFO replication; empty if it is missing. */
    static String replication(LocalServer server, String field) {
        InfoText info = new InfoText(String.valueOf(server.command("INFO", "replication")));
        return Objects.requireNonNullElse(info.field(field), "");
    }

    private static boolean isPrimary(LocalServer server) {
        return replication(server, "role").equals("master");
    }

    /** The primary that a fault with this random number strikes. */
    LocalServer primary(int pick) {
        List<LocalServer> primaries = deployment.primaries();
        return primaries.get(pick % primaries.size());
    }

    /** Whether every shard has one primary, which answers, and every other data node follows one and is in sync. */
    boolean isWhole() {
        int primaries = 0;
        for (LocalServer node : deployment.dataNodes()) {
            if (isPrimary(node)) {
                primaries++;
            } else if (!replication(node, "master_link_status").equals("up")) {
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
        List<LocalServer> now = deployment.primaries();
        return now.size() == shards()
                && now.stream()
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

    /** Whether the servers can tell the time at which a key expires. Redis 6.2 tells only the time that is left. */
    boolean reportsExpiryTimes() {
        return !deployment.serverVersion().contains(" 6.");
    }

    @Override
    public void close() {
        deployment.close();
    }
}
