package dev.lockstep.drill.internal.network;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.local.LocalProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** A machine: a network namespace with the kernel's default settings, one link to the router, and its processes. */
final class Host {
    static final String DOMAIN = "redis.test";
    private static final List<String> JAVA = List.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:TieredStopAtLevel=1",
            "-XX:+UseSerialGC",
            "-XX:-UsePerfData",
            "-Xmx500m",
            "-Djava.io.tmpdir=" + Network.FILES);

    /** An established TCP connection to another host. Both ends are {@code IP:PORT}. */
    record Connection(Host host, String local, String peer) {
        boolean leadsTo(Host other) {
            return peer.startsWith(other.ip + ":");
        }
    }

    /** Also the name of the namespace, and of the router's end of the link. */
    final String name;

    final String ip;
    final Path folder;
    private final Path log;
    private final List<Process> processes = new ArrayList<>();

    Host(String name, String ip, Path logs) {
        this.name = name;
        this.ip = ip;
        this.folder = Network.FILES.resolve(name);
        this.log = logs.resolve(name + ".log");
        Network.run("mkdir " + folder);
    }

    String dnsName() {
        return name + "." + DOMAIN;
    }

    /** Starts with a TCP stack that knows no earlier connection. */
    void powerOn() {
        Network.run("""
                ip netns add NAME
                ip link add name NAME up type veth peer name eth0 netns NAME
                ip address add ROUTER dev NAME
                ip -n NAME link set lo up
                ip -n NAME link set eth0 up
                ip -n NAME address add IP dev eth0
                ip -n NAME route add 10.77.0.0/24 via ROUTER dev eth0 onlink
                ip route add IP dev NAME
                """.replace("NAME", name).replace("ROUTER", Network.ROUTER).replace("IP", ip));
    }

    /** The link goes before the processes, so no peer gets a FIN or an RST. */
    void powerOff() {
        Network.run("ip link delete dev " + name);
        processes.forEach(process -> process.destroyForcibly().onExit().join());
        processes.clear();
        Network.run("ip netns delete " + name);
    }

    /** Adds the address of a host that is off to this one. */
    void takeAddressOf(Host other) {
        Network.run(
                "ip -n " + name + " address add " + other.ip + " dev eth0; ip route add " + other.ip + " dev " + name);
    }

    /** Limits both directions of the link to a rate such as {@code 4mbit}. Returns the action that ends the limit. */
    Runnable throttle(String rate) {
        String tbf = " root tbf rate " + rate + " burst 16k latency 50ms";
        Network.run("tc qdisc add dev " + name + tbf + "; tc -n " + name + " qdisc add dev eth0" + tbf);
        return () ->
                Network.run("tc qdisc delete dev " + name + " root; tc -n " + name + " qdisc delete dev eth0 root");
    }

    List<Connection> connections() {
        return Network.run("ss -N " + name + " -Htn state established src " + ip)
                .replaceAll("\\[::ffff:|]", "") // Java's sockets are of IPv6
                .lines()
                .map(line -> line.strip().split("\\s+", -1))
                .map(columns -> new Connection(this, columns[2], columns[3]))
                .toList();
    }

    void awaitListener(int port) throws InterruptedException {
        Network.WAITER.await(
                () -> !Network.run("ss -N " + name + " -Htln sport " + port).isBlank(),
                Network.START_TIMEOUT,
                name + " listens on " + port);
    }

    Process start(List<String> command) {
        try {
            Process process = new ProcessBuilder(inNamespace(command))
                    .directory(folder.toFile())
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
                    .start();
            processes.add(process);
            return process;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** @param arguments separated by spaces */
    Process startLockstep(Path jar, String arguments) {
        List<String> command = new ArrayList<>(JAVA);
        command.addAll(List.of("-jar", jar.toString()));
        command.addAll(List.of(arguments.split(" ", -1)));
        return start(command);
    }

    /** Starts a JVM whose stdin and stdout are pipes to this process. */
    LocalProcess startJava(List<String> arguments) {
        List<String> command = new ArrayList<>(List.of("sh", "-c", "exec \"$@\" 2>> \"$0\"", log.toString()));
        command.addAll(JAVA);
        command.addAll(arguments);
        return LocalProcess.start(unusedFolder -> inNamespace(command));
    }

    /** What the host's processes have printed so far. */
    String output() {
        try {
            return Files.exists(log) ? new String(Files.readAllBytes(log), UTF_8) : "";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    Path write(String file, String content) {
        try {
            return Files.writeString(folder.resolve(file), content);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private List<String> inNamespace(List<String> command) {
        return Stream.concat(Stream.of("ip", "netns", "exec", name), command.stream())
                .toList();
    }

    @Override
    public String toString() {
        return name;
    }
}
