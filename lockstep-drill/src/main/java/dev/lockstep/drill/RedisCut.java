package dev.lockstep.drill;

import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

/**
 * Holds the bytes between one process and all servers of a deployment, until it is healed.
 *
 * <p>All processes of the application share one link to each server, so this asks Linux whose a connection is. A new connection may
 * carry bytes for the few milliseconds until it is found.
 */
final class RedisCut {
    private static final long LOOK_NANOS = 1_000_000;
    private static final Pattern BLANKS = Pattern.compile(" +");

    /** The two ends of a connection. */
    private record Ports(int caller, int server) {}

    private final LocalDeployment deployment;
    private final Path process;
    private final Set<LinkConnection> seen = new HashSet<>();
    private final List<LinkConnection> held = new ArrayList<>();
    private final CompletableFuture<Void> watching;
    private volatile boolean healed;

    RedisCut(LocalDeployment deployment, long pid) {
        this.deployment = deployment;
        process = Path.of("/proc", Long.toString(pid));
        holdNew();
        watching = CompletableFuture.runAsync(
                () -> {
                    while (!healed) {
                        LockSupport.parkNanos(LOOK_NANOS);
                        holdNew();
                    }
                },
                task -> new Thread(task, "drill-redis-cut").start());
    }

    private void holdNew() {
        Map<Ports, LinkConnection> fresh = new HashMap<>();
        for (LocalServer server : deployment.servers()) {
            for (LinkConnection connection : deployment.clientLink(server).connections()) {
                if (seen.add(connection)) {
                    fresh.put(new Ports(connection.callerPort(), server.port()), connection);
                }
            }
        }
        if (!fresh.isEmpty()) {
            fresh.keySet().retainAll(connections());
            fresh.values().forEach(LinkConnection::hold);
            held.addAll(fresh.values());
        }
    }

    /** The TCP connections that the process has opened. */
    private Set<Ports> connections() {
        try {
            Set<String> files = files();
            Set<Ports> found = new HashSet<>();
            for (String table : List.of("net/tcp", "net/tcp6")) {
                Path file = process.resolve(table);
                for (String line : Files.exists(file) ? Files.readAllLines(file) : List.<String>of()) {
                    // The local address, the remote one, and in the tenth column the socket's inode.
                    String[] columns = BLANKS.split(line.strip(), -1);
                    if (files.contains("socket:[" + columns[9] + "]")) {
                        found.add(new Ports(port(columns[1]), port(columns[2])));
                    }
                }
            }
            return found;
        } catch (IOException e) {
            throw new UncheckedIOException("The connections of a pod cannot be listed", e);
        }
    }

    private Set<String> files() throws IOException {
        Set<String> files = new HashSet<>();
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(process.resolve("fd"))) {
            for (Path descriptor : descriptors) {
                try {
                    files.add(Files.readSymbolicLink(descriptor).toString());
                } catch (NoSuchFileException e) {
                    // closed meanwhile
                }
            }
        }
        return files;
    }

    private static int port(String address) {
        return Integer.parseInt(address.substring(address.indexOf(':') + 1), 16);
    }

    /** What was held arrives. */
    void heal() {
        healed = true;
        Waiter.join(watching);
        held.forEach(LinkConnection::release);
    }
}
