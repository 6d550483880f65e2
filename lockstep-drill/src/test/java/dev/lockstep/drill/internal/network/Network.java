package dev.lockstep.drill.internal.network;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.drill.internal.faults.Waiter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Hosts, and the router between them, which drops packets on demand. The router is this process's own network namespace, so no fault
 * comes between this process and a host. Nothing is cleaned up: all ends with the PID namespace, whose first process this is.
 */
final class Network {
    static final String ROUTER = "10.77.0.254";
    static final String PASSWORD = "secret";
    static final Waiter WAITER = new Waiter(System::nanoTime);
    static final Duration START_TIMEOUT = Duration.ofSeconds(120);
    static final Path FILES = Path.of(System.getProperty("java.io.tmpdir"));
    static final Path CERTIFICATE = FILES.resolve("tls.crt");
    static final Path KEY = FILES.resolve("tls.key");
    private static final int MAX_HOSTS = 30;

    final NameServer dns;
    final boolean tls;
    final Path logs;
    private int hostCount;

    Network(boolean tls, Path logs) throws IOException {
        if (ProcessHandle.current().pid() != 1
                || NetworkInterface.networkInterfaces().count() > 1) {
            throw new IllegalStateException("This needs namespaces of its own. Start it with .ci/parts/network");
        }
        this.tls = tls;
        this.logs = Files.createDirectories(logs);
        this.dns = new NameServer();
        // Without the black hole, the router would tell the sender that a host is off.
        run("ip route add blackhole 10.77.0.0/24; echo 1 > /proc/sys/net/ipv4/ip_forward");
        run("nft 'add table ip router; add chain ip router faults { type filter hook forward priority 0; }'");
        if (tls) {
            run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout " + KEY
                    + " -out " + CERTIFICATE + " -addext 'subjectAltName=DNS:*." + Host.DOMAIN + ",IP:127.0.0.1"
                    + IntStream.rangeClosed(1, MAX_HOSTS)
                            .mapToObj(number -> ",IP:10.77.0." + number)
                            .collect(Collectors.joining())
                    + "'");
        }
    }

    Host addHost(String name) {
        Host host = new Host(name, "10.77.0." + ++hostCount, logs);
        host.powerOn();
        dns.add(host);
        return host;
    }

    /** Drops all packets between the two sides. */
    void cut(Collection<Host> side, Collection<Host> otherSide) {
        drop("iifname " + links(side) + " oifname " + links(otherSide));
        drop("iifname " + links(otherSide) + " oifname " + links(side));
    }

    /** Drops this share of the hosts' packets, in each direction. */
    void lose(Collection<Host> hosts, int percent) {
        for (String direction : List.of("iifname ", "oifname ")) {
            drop(direction + links(hosts) + " numgen random mod 100 <= " + (percent - 1));
        }
    }

    /** Drops the packets of these connections, as a firewall does that has forgotten them. New connections work. */
    void forget(Collection<Host.Connection> connections) {
        String tuples = connections.stream()
                .map(connection -> (connection.local() + " . " + connection.peer()).replace(":", " . "))
                .collect(Collectors.joining(", ", "{ ", " }"));
        drop("ip saddr . tcp sport . ip daddr . tcp dport " + tuples);
        drop("ip daddr . tcp dport . ip saddr . tcp sport " + tuples);
    }

    /** Drops no more packets. */
    void heal() {
        run("nft flush chain ip router faults");
    }

    private static void drop(String match) {
        run("nft 'add rule ip router faults " + match + " drop'");
    }

    private static String links(Collection<Host> hosts) {
        return hosts.stream().map(host -> '"' + host.name + '"').collect(Collectors.joining(", ", "{ ", " }"));
    }

    /** Runs a line of sh on the router, and returns its output. */
    static String run(String line) {
        try {
            Process process = new ProcessBuilder("sh", "-ec", line)
                    .redirectErrorStream(true)
                    .start();
            String output = new String(process.getInputStream().readAllBytes(), UTF_8);
            if (process.onExit().join().exitValue() != 0) {
                throw new IllegalStateException(line + " failed: " + output);
            }
            return output;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
