package dev.lockstep.cli.operate;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * A Redis Cluster with one replica for each shard. Its nodes start with finished {@code nodes.conf} files, because the gossip of hundreds
 * of nodes would not settle on a small machine.
 */
final class LargeCluster implements AutoCloseable {

    private static final int SLOTS = 16_384;

    /** With little gossip, which would take all of a small machine. */
    private static final List<String> QUIET =
            List.of("--cluster-enabled", "yes", "--cluster-node-timeout", "3600000", "--hz", "1");

    private final List<LocalDeployment> started = new ArrayList<>();
    private final List<LocalServer> nodes = new ArrayList<>();
    private final List<Integer> busPorts = new ArrayList<>();

    void start(int shards, Path folder) throws IOException {
        while (nodes.size() < 2 * shards) {
            nodes.add(stoppedServer());
            busPorts.add(stoppedServer().port());
        }
        for (int own = 0; own < nodes.size(); own++) {
            Path file = Files.writeString(folder.resolve("nodes-" + own + ".conf"), view(own, shards));
            List<String> arguments = new ArrayList<>(QUIET);
            arguments.addAll(
                    List.of("--cluster-port", "" + busPorts.get(own), "--cluster-config-file", file.toString()));
            nodes.get(own).restartEmpty(arguments);
            nodes.get(own).pause(); // or it would call all the nodes that have not started, again and again
        }
        nodes.forEach(LocalServer::resume);
    }

    /** Its port stays reserved. */
    private LocalServer stoppedServer() {
        LocalDeployment one = LocalRedis.standalone().start();
        started.add(one);
        LocalServer server = one.primary();
        server.kill();
        return server;
    }

    private String view(int own, int shards) {
        StringBuilder text = new StringBuilder();
        for (int node = 0; node < nodes.size(); node++) {
            int shard = node / 2;
            boolean primary = node % 2 == 0;
            text.append(id(node) + " 127.0.0.1:" + nodes.get(node).port() + "@" + busPorts.get(node))
                    .append(node == own ? " myself," : " ")
                    .append(primary ? "master -" : "slave " + id(node - 1))
                    .append(" 0 0 " + (shard + 1) + " connected")
                    .append(primary ? " " + SLOTS * shard / shards + "-" + (SLOTS * (shard + 1) / shards - 1) : "")
                    .append('\n');
        }
        return text + "vars currentEpoch " + shards + " lastVoteEpoch 0\n";
    }

    private static String id(int node) {
        return String.format(Locale.ROOT, "%040x", node + 1);
    }

    List<LocalServer> nodes() {
        return nodes;
    }

    String uri() {
        return "redis-cluster://127.0.0.1:" + nodes.get(0).port();
    }

    @Override
    public void close() {
        started.forEach(LocalDeployment::close);
    }
}
