package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.Table;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.RedisCli;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/**
 * The addresses and process ids of the servers that {@code up} has started, as text and as JSON.
 *
 * @param uri where clients connect; it includes passwords, so that a user can paste it
 * @param maskedUri the same without passwords
 * @param server the server's product and version
 * @param folder where the servers have their files
 * @param caFile the certificate that clients have to trust; null without TLS
 */
record UpFacts(
        int schemaVersion,
        String uri,
        String maskedUri,
        String server,
        String folder,
        @Nullable String caFile,
        List<Server> dataNodes,
        List<Server> sentinels) {

    /**
     * One process.
     *
     * @param primary the name of the server that a replica follows; null for others
     */
    record Server(String name, String role, @Nullable String primary, String host, int port, long pid) {
        static Server of(LocalServer server, String role, @Nullable LocalServer primary) {
            return new Server(
                    server.name(),
                    role,
                    primary == null ? null : primary.name(),
                    server.host(),
                    server.port(),
                    server.pid());
        }
    }

    static UpFacts of(LocalDeployment deployment, boolean tls) {
        List<LocalServer> primaries = deployment.primaries();
        Map<LocalServer, LocalServer> primaryOf = new HashMap<>();
        for (LocalServer primary : primaries) {
            deployment.replicas(primary).forEach(replica -> primaryOf.put(replica, primary));
        }
        return new UpFacts(
                1,
                deployment.uri(),
                deployment.maskedUri(),
                deployment.serverVersion(),
                deployment.directory().toString(),
                tls ? deployment.caFile().toString() : null,
                deployment.dataNodes().stream()
                        .map(node ->
                                Server.of(node, primaries.contains(node) ? "primary" : "replica", primaryOf.get(node)))
                        .toList(),
                deployment.sentinels().stream()
                        .map(sentinel -> Server.of(sentinel, "sentinel", null))
                        .toList());
    }

    /** Prints the URI alone on the first line, so that {@code head -1} is enough for a script. */
    void print(Output output) {
        output.line(uri);
        output.line("");
        String primary = redisCli(dataNodes.getFirst(), hasPassword());
        if (sentinels.isEmpty()) {
            output.line("  redis-cli   " + primary);
            if (isCluster()) {
                output.line("  Python      " + pythonCluster());
            }
        } else {
            output.line("  redis-cli   " + redisCli(sentinels.getFirst(), hasSentinelPassword())
                    + " sentinel get-master-addr-by-name mymaster");
            output.line("              " + primary + "   (the primary, until a failover)");
            output.line("  Python      " + pythonSentinel());
        }
        String displayedUri = uri.equals(maskedUri) ? uri : "<URI above>"; // print passwords only once
        output.line("  Java        Lockstep.connect(\"" + displayedUri + "\")");
        output.line("  status      " + Output.commandName() + " status --watch '" + displayedUri + "'");
        output.line("");
        Table table = new Table("SERVER", "ROLE", "OF", "ADDRESS", ">PID");
        for (List<Server> servers : List.of(dataNodes, sentinels)) {
            servers.forEach(server -> table.row(
                    server.name(),
                    server.role(),
                    isCluster() && server.primary() != null ? server.primary() : "",
                    server.host() + ":" + server.port(),
                    String.valueOf(server.pid())));
        }
        output.lines(table.indented(2));
        output.line("");
        output.line("  " + server + ", files in " + folder);
    }

    private boolean isCluster() {
        return maskedUri.contains("-cluster://");
    }

    private boolean hasPassword() {
        return maskedUri.contains(":***@");
    }

    private boolean hasSentinelPassword() {
        return maskedUri.contains("sentinelPassword=");
    }

    private String redisCli(Server to, boolean needsPassword) {
        return "redis-cli " + (isCluster() ? "-c " : "") + "-p " + to.port() + (needsPassword ? " --askpass" : "")
                + (caFile == null ? "" : " --tls --cacert " + RedisCli.quoted(caFile));
    }

    private String pythonCluster() {
        Server first = dataNodes.getFirst();
        return "RedisCluster(host=\"" + first.host() + "\", port=" + first.port()
                + (hasPassword() ? ", password=..." : "")
                + (caFile == null ? ")" : ", ssl=True, ssl_ca_certs=\"" + caFile + "\")");
    }

    /** Follows the example in redis-py's documentation. */
    private String pythonSentinel() {
        StringJoiner addresses = new StringJoiner(", ", "Sentinel([", "]");
        sentinels.forEach(sentinel -> addresses.add("(\"" + sentinel.host() + "\", " + sentinel.port() + ")"));
        StringBuilder text = new StringBuilder(addresses.toString());
        String tls = caFile == null ? "" : ", ssl=True, ssl_ca_certs=\"" + caFile + "\"";
        if (hasSentinelPassword() || caFile != null) {
            String password = hasSentinelPassword() ? "password=..." : "";
            text.append(", sentinel_kwargs=dict(")
                    .append((password + tls).replaceFirst("^, ", ""))
                    .append(')');
        }
        text.append(").master_for(\"mymaster\"").append(hasPassword() ? ", password=..." : "");
        return text.append(tls).append(')').toString();
    }
}
