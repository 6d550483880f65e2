package dev.lockstep.drill.internal.faults;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.drill.DrillFixtures;
import dev.lockstep.local.LocalProcess;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.schema.CoreSchema;

/**
 * Runs the command lines of deploy/guard without a container engine. Each container becomes a process with a folder and an address on
 * loopback. It needs -Dlockstep.server-bin, with a client beside it.
 */
@Tag("full")
class GuardRecipesIT {
    private static final String NETWORK = "127.77.0.";
    private static final List<Integer> SERVERS = List.of(11, 12, 13);
    private static final List<Integer> SENTINELS = List.of(21, 22, 23);
    private static final LoadSettings YAML =
            LoadSettings.builder().setSchema(new CoreSchema()).build();

    @TempDir
    Path folder;

    /** By the last number of the address. */
    private final Map<Integer, List<String>> commands = new HashMap<>();

    private final Map<Integer, LocalProcess> running = new HashMap<>();
    private int serverPort;
    private int sentinelPort;

    @BeforeEach
    void standInForTheImage() throws IOException {
        Path server = requireNonNull(DrillFixtures.serverBin(), "name a server with -Dlockstep.server-bin");
        shell().install("redis-cli", "#!/bin/sh\nexec '" + GuardScript.findCli(server) + "' \"$@\"\n");
        shell().install("redis-server", "#!/bin/sh\nexec '" + server + "' \"$@\" --bind \"$SELF\"\n");
        shell().install("docker-entrypoint.sh", "#!/bin/sh\nexec \"$@\"\n");
        try (ServerSocket one = new ServerSocket(0, 1, InetAddress.getByName(NETWORK + 11));
                ServerSocket other = new ServerSocket(0, 1, InetAddress.getByName(NETWORK + 11))) {
            serverPort = one.getLocalPort();
            sentinelPort = other.getLocalPort();
        }
    }

    @AfterEach
    void killAll() {
        List.copyOf(running.keySet()).forEach(this::kill);
    }

    @Test
    void compose() throws Exception {
        Object file = new Load(YAML).loadFromString(recipe("compose.yaml"));
        for (Object service : ((Map<?, ?>) at(file, "services")).values()) {
            List<String> words = new ArrayList<>();
            ((Map<?, ?>) at(service, "environment")).forEach((name, value) -> words.add(name + "=" + value));
            words.addAll(texts(at(service, "entrypoint")));
            words.replaceAll(word -> word.replaceAll("\\$\\{REDIS_PASSWORD:[^}]*}", GuardShell.SECRET)
                    .replace("$$", "$"));
            assertThat(words).contains("SELF=" + at(service, "networks", "redis", "ipv4_address"));
            add(words);
        }
        liveThroughAFailoverAnOutageAndALostVolume();
    }

    @Test
    void statefulSet() throws Exception {
        List<String> probe = List.of();
        for (Object document : new Load(YAML).loadAllFromString(recipe("statefulset.yaml"))) {
            if (!at(document, "kind").equals("StatefulSet")) {
                continue;
            }
            Object name = at(document, "metadata", "name");
            Object container = ((List<?>) at(document, "spec", "template", "spec", "containers")).get(0);
            for (int i = 0; i < (int) at(document, "spec", "replicas"); i++) {
                String pod = name + "-" + i;
                List<String> words = new ArrayList<>();
                for (Object variable : (List<?>) at(container, "env")) {
                    Object given = ((Map<?, ?>) variable).get("value");
                    String value = given != null
                            ? given.toString().replace("$(POD)", pod)
                            : variable.toString().contains("secretKeyRef") ? GuardShell.SECRET : pod;
                    words.add(at(variable, "name") + "=" + value);
                }
                words.addAll(texts(at(container, "command")));
                add(words);
            }
            if (name.equals("redis")) {
                probe = texts(at(container, "readinessProbe", "exec", "command"));
            }
        }
        String ready = "SELF=" + NETWORK + "11; " + onLoopback(probe.get(2));
        assertThat(shell().run(ready).code()).isNotZero();
        liveThroughAFailoverAnOutageAndALostVolume();
        until(() -> shell().run(ready).code() == 0);
    }

    private void liveThroughAFailoverAnOutageAndALostVolume() throws Exception {
        assertThat(commands).hasSize(6);
        start(SERVERS);
        start(SENTINELS);
        until(() -> log(11).contains("Waiting"));
        Files.createFile(folder.resolve("11/first"));
        awaitKeys(SERVERS, 0);
        for (int sentinel : SENTINELS) {
            until(() -> ask(sentinel, "INFO").contains("slaves=2,sentinels=3"));
        }
        ask(11, "SET older value");
        awaitKeys(SERVERS, 1);

        kill(11);
        until(() -> primary() != 11);
        int promoted = primary();
        for (int sentinel : SENTINELS) {
            until(() -> ask(sentinel, "INFO").contains("address=" + NETWORK + promoted));
        }
        ask(promoted, "SET newer value");
        awaitKeys(List.of(12, 13), 2);

        // The worst order: the oldest data first, and the newest last.
        killAll();
        start(List.of(11));
        until(() -> log(11).contains("Too few sentinels"));
        start(SENTINELS);
        until(() -> log(11).contains("The sentinels report " + NETWORK + promoted));
        start(List.of(12, 13));
        awaitKeys(SERVERS, 2);

        int emptied = primary();
        kill(emptied);
        shell().run("rm -r " + emptied).with(0, "");
        start(List.of(emptied));
        awaitKeys(SERVERS, 2);

        int restored = primary();
        shell().run("cp -Rp " + restored + " older").with(0, "");
        ask(restored, "SET newest value");
        awaitKeys(SERVERS, 3);
        kill(restored);
        shell().run("rm -r " + restored + " && sleep 1 && cp -Rp older " + restored)
                .with(0, "");
        start(List.of(restored));
        awaitKeys(SERVERS, 3);

        // All are down, and the primary has lost its volume. The first try is the wrong one.
        int lost = primary();
        List<Integer> others = SERVERS.stream().filter(host -> host != lost).toList();
        for (int sentinel : SENTINELS) {
            until(() -> ask(sentinel, "INFO").contains("address=" + NETWORK + lost));
        }
        others.forEach(this::kill);
        kill(lost);
        shell().run("rm -r " + lost).with(0, "");
        start(List.of(lost));
        until(() -> log(lost).contains("create the file first there, not here"));
        long lastWrite = System.currentTimeMillis();
        until(() -> System.currentTimeMillis() > lastWrite + 2000); // the guard compares whole seconds
        Files.createFile(folder.resolve(lost + "/first"));
        until(() -> ask(lost, "SET session value").equals("OK"));
        start(others);
        for (int other : others) {
            until(() -> log(other).contains("has started empty"));
        }
        int newest = others.get(0);
        kill(lost);
        until(() -> log(newest).endsWith("with the newest data only.\n"));
        start(List.of(lost));
        until(() -> log(newest).endsWith("if the data can be discarded.\n"));
        kill(lost);
        Files.createFile(folder.resolve(newest + "/first"));
        until(() -> ask(newest, "DBSIZE").equals("3"));
        start(List.of(lost));
        awaitKeys(SERVERS, 3);
    }

    private void awaitKeys(List<Integer> servers, int keys) {
        for (int server : servers) {
            await().atMost(120, SECONDS).untilAsserted(() -> {
                assertThat(ask(server, "INFO replication"))
                        .as(log(server))
                        .containsAnyOf("role:master", "master_link_status:up");
                assertThat(ask(server, "DBSIZE")).isEqualTo(Integer.toString(keys));
            });
        }
    }

    private int primary() throws Exception {
        String host = ask(21, "SENTINEL get-master-addr-by-name mymaster")
                .lines()
                .findFirst()
                .orElseThrow();
        return Integer.parseInt(host.substring(NETWORK.length()));
    }

    private String ask(int host, String command) throws Exception {
        int port = SERVERS.contains(host) ? serverPort : sentinelPort;
        return shell().run("redis-cli -h " + NETWORK + host + " -p " + port + " " + command)
                .out();
    }

    /** @param words the variables as NAME=VALUE, and then the command */
    private void add(List<String> words) {
        List<String> local = words.stream().map(this::onLoopback).toList();
        IntStream.rangeClosed(11, 23)
                .filter(host -> local.contains("SELF=" + NETWORK + host))
                .forEach(host -> commands.put(host, local));
    }

    private String onLoopback(String word) {
        String text = word.replace("172.28.0.", NETWORK);
        for (int i = 0; i < 3; i++) {
            text = text.replace("redis-" + i + ".redis", NETWORK + SERVERS.get(i))
                    .replace("sentinel-" + i + ".sentinel", NETWORK + SENTINELS.get(i));
        }
        return text.replaceAll("\\b26379\\b", Integer.toString(sentinelPort))
                .replaceAll("\\b6379\\b", Integer.toString(serverPort))
                .replace("/guard/guard.sh", "'" + GuardShell.SCRIPT + "'");
    }

    private void start(List<Integer> hosts) throws IOException {
        for (int host : hosts) {
            Path volume = Files.createDirectories(folder.resolve(Integer.toString(host)));
            Files.writeString(volume.resolve("log"), "");
            List<String> command = new ArrayList<>(List.of(
                    "sh",
                    "-c",
                    "cd \"$0\" && exec env \"$@\" > log 2>&1",
                    volume.toString(),
                    "PATH=" + shell().path()));
            command.addAll(requireNonNull(commands.get(host)));
            running.put(host, LocalProcess.start(unused -> command));
        }
    }

    private void kill(int host) {
        requireNonNull(running.remove(host)).close();
    }

    private String log(int host) throws IOException {
        return Files.readString(folder.resolve(host + "/log"));
    }

    private GuardShell shell() {
        return new GuardShell(folder, Map.of("REDISCLI_AUTH", GuardShell.SECRET));
    }

    private static void until(Callable<Boolean> condition) {
        await().atMost(120, SECONDS).until(condition);
    }

    private static String recipe(String name) throws IOException {
        return Files.readString(Path.of("../deploy/guard", name));
    }

    private static Object at(Object node, String... keys) {
        Object found = node;
        for (String key : keys) {
            found = requireNonNull(((Map<?, ?>) found).get(key), key);
        }
        return found;
    }

    private static List<String> texts(Object list) {
        return ((List<?>) list).stream().map(Object::toString).toList();
    }
}
