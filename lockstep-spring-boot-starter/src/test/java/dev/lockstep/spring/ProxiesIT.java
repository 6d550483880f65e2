package dev.lockstep.spring;

import static dev.lockstep.spring.Storefront.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.EndpointKind;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Applications behind the real HAProxy and twemproxy, and on the real Kvrocks. {@code .ci/parts/proxies} names the programs. */
@Tag("full")
class ProxiesIT {

    @TempDir
    Path folder;

    /** The client cannot go around HAProxy, since the nodes name each other by addresses where nothing listens. */
    @Test
    @EnabledIfSystemProperty(named = "lockstep.haproxy-bin", matches = ".+")
    void failoversBehindHaproxyWithARoleCheck() throws IOException {
        LocalEndpoint.Plan hiding = LocalEndpoint.like(EndpointKind.PLAIN).hideReplicas(true);
        try (Failovers failovers = new Failovers();
                LocalEndpoint first = hiding.start(failovers.first);
                LocalEndpoint second = hiding.start(failovers.second);
                LocalEndpoint third = hiding.start(failovers.third)) {
            int port = freePort();
            String settings = """
                    global
                      maxconn 200
                    listen redis
                      mode tcp
                      bind 127.0.0.1:%d
                      timeout connect 2s
                      timeout check 1s
                      timeout client 5m
                      timeout server 5m
                      option tcp-check
                      tcp-check send INFO\\ replication\\r\\n
                      tcp-check expect string role:master
                      default-server check inter 200ms fall 1 rise 1
                      server first %s
                      server second %s
                      server third %s
                    """.formatted(port, first, second, third);
            try (Program haproxy = start("haproxy", port, settings, "-db", "-f")) {
                // HAProxy begins with all servers up.
                soon(
                        "the first checks",
                        () -> haproxy.log().contains("redis/second is DOWN")
                                && haproxy.log().contains("redis/third is DOWN"));
                failovers.pass(port, (primary, replicas) -> {});
            }
        }
    }

    @Test
    @EnabledIfSystemProperty(named = "lockstep.twemproxy-bin", matches = ".+")
    void readsAndWritesBehindTwemproxy() throws IOException {
        try (LocalDeployment one = LocalRedis.standalone().start();
                LocalDeployment other = LocalRedis.standalone().start()) {
            int port = freePort();
            String settings =
                    """
                    shop:
                      listen: 127.0.0.1:%d
                      redis: true
                      servers:
                       - 127.0.0.1:%d:1
                       - 127.0.0.1:%d:1
                    """.formatted(port, one.primary().port(), other.primary().port());
            try (Program twemproxy =
                    start("twemproxy", port, settings, "-a", "127.0.0.1", "-s", "" + freePort(), "-c")) {
                Storefront.at(twemproxy.port()).run(application -> new Storefront(application).readsAndWrites());
            }
        }
    }

    @Test
    @EnabledIfSystemProperty(named = "lockstep.kvrocks-bin", matches = ".+")
    void readsWritesAndListensOnKvrocks() throws IOException {
        int port = freePort();
        String settings = "bind 127.0.0.1\nport " + port + "\nworkers 2\ndir " + folder + "\n";
        try (Program kvrocks = start("kvrocks", port, settings, "-c")) {
            Storefront.listeningAt(kvrocks.port()).run(application -> {
                Storefront shop = new Storefront(application);
                shop.readsAndWrites();
                shop.hears();
                shop.prices.allChanged();
                soon("an empty cache", () -> shop.redis.keys("prices::*").isEmpty());
            });
        }
    }

    private static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            return socket.getLocalPort();
        }
    }

    /** @param options the last one takes the file with the settings */
    private Program start(String name, int port, String settings, String... options) throws IOException {
        List<String> command = new ArrayList<>(List.of(System.getProperty("lockstep." + name + "-bin")));
        command.addAll(List.of(options));
        command.add(Files.writeString(folder.resolve(name + ".conf"), settings).toString());
        Path log = folder.resolve(name + ".out");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        Program program = new Program(process, port, log);
        try {
            soon(name, program::listens);
        } catch (RuntimeException | AssertionError e) {
            program.close();
            throw e;
        }
        return program;
    }

    private record Program(Process process, int port, Path output) implements AutoCloseable {

        String log() throws IOException {
            return Files.readString(output);
        }

        boolean listens() throws IOException {
            assertThat(process.isAlive())
                    .as("running, with the output %s", log())
                    .isTrue();
            try (Socket socket = new Socket("127.0.0.1", port)) {
                return socket.isConnected();
            } catch (IOException notYet) {
                return false;
            }
        }

        @Override
        public void close() {
            process.destroyForcibly().onExit().join();
        }
    }
}
