package dev.lockstep.local;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The description of one server, whether its process runs or not.
 *
 * @param endpoint where the process itself listens
 * @param startupCommands commands for settings that the server does not keep in its file
 */
record ServerSpec(
        String name,
        Ports ports,
        Endpoint endpoint,
        Path folder,
        ServerConfig conf,
        List<List<String>> startupCommands) {
    static final String CLUSTER_FILE = "nodes.conf";

    boolean isSentinel() {
        return name.startsWith("sentinel");
    }

    Path confFile() {
        return folder.resolve(isSentinel() ? "sentinel.conf" : "redis.conf");
    }

    /** The file in which a cluster node stores its view of the cluster and of itself. */
    Path clusterFile() {
        return folder.resolve(CLUSTER_FILE);
    }

    Path log() {
        return folder.resolve("server.log");
    }

    List<String> commandLine(ServerBinary binary) {
        List<String> command =
                new ArrayList<>(List.of(binary.path().toString(), confFile().toString()));
        if (isSentinel()) {
            command.add("--sentinel");
        }
        return command;
    }
}
