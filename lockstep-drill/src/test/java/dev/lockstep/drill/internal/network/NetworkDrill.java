package dev.lockstep.drill.internal.network;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.concurrent.TimeUnit.SECONDS;

import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Verdict;
import dev.lockstep.drill.internal.client.CheckedWorkload;
import dev.lockstep.drill.internal.copy.KeyspaceComparison;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.SocketFactory;

/**
 * Drills the client, the proxy, sync and backup of a lockstep.jar with packet faults, one after another. After each fault everything must
 * work again in time, and no dead connection may be left. At the end, the checkers of the other drills judge the histories and the copies.
 */
final class NetworkDrill {
    private static final Duration HANG_LIMIT = Duration.ofSeconds(30);
    private static final Duration SYNC_RESUME_LIMIT = Duration.ofSeconds(5);
    private static final int UNJUDGED = 75;

    /** Takes 20 s over a slow link, which is longer than the default keepAliveTimeout. */
    private static final int LARGE_BYTES = 10_000_000;

    private static final String SLOW_RATE = "4mbit";
    private static final Pattern LONG_LIVED_CLIENT = Pattern.compile("cmd=(blpop|subscribe) |flags=S ");

    private final Network network;
    private final Testbed testbed;
    private final SentinelGroup source;
    private final List<FaultWindow> windows = new ArrayList<>();

    private NetworkDrill(Network network, Path jar) throws InterruptedException {
        this.network = network;
        this.testbed = new Testbed(network, jar);
        this.source = testbed.source;
    }

    /** @param arguments the jar, the folder for logs, {@code tls} or {@code plain}, and the faults */
    public static void main(String... arguments) {
        int exitCode = 1;
        try {
            Network network = new Network(arguments[2].equals("tls"), Path.of(arguments[1]));
            exitCode = new NetworkDrill(network, Path.of(arguments[0]))
                    .run(List.of(arguments).subList(3, arguments.length));
        } catch (AssertionError e) {
            say("INVALID: " + e.getMessage());
        } catch (Throwable e) {
            e.printStackTrace();
        }
        Runtime.getRuntime().halt(exitCode);
    }

    private int run(List<String> faults) throws Exception {
        for (Application application : testbed.applications) {
            say(application.host() + " uses " + (application.ask(ApplicationProgram::usesEpoll) ? "epoll" : "NIO"));
        }
        expectRecovery("the start", System.nanoTime(), List.of());
        for (String fault : faults) {
            say("fault: " + fault);
            long fromNanos = now();
            // The checkers need a fault's traits, so each returns its nearest kind in the client's drill.
            FaultKind kind = switch (fault) {
                case "healthy" -> healthy();
                case "power-loss" -> powerLoss();
                case "forgotten" -> forgotten();
                case "packet-loss" -> packetLoss();
                case "short-outage" -> shortOutage();
                case "partition" -> partition();
                case "reused-address" -> reusedAddress();
                case "silent-dns" -> silentDns();
                default -> throw new IllegalArgumentException("There is no fault " + fault);
            };
            long healedNanos = now();
            network.heal();
            source.recover();
            testbed.target.recover();
            expectRecovery("the servers' recovery", System.nanoTime(), List.of());
            windows.add(new FaultWindow(kind, fault, 0, fromNanos, healedNanos, now()));
        }
        return judge();
    }

    /** Subscribers are idle, workers blocked, links slow, and a client of the proxy does not read. None of them may be cut. */
    private FaultKind healthy() throws Exception {
        testbed.idle = true;
        SECONDS.sleep(2);
        Set<String> before = longLivedClients();
        int failuresBefore = failedCalls();
        List<Runnable> limits =
                testbed.users.stream().map(host -> host.throttle(SLOW_RATE)).toList();
        try (Socket reader = connectToProxy()) {
            int unreadBytes = 200_000;
            reader.getOutputStream()
                    .write(("AUTH " + Network.PASSWORD + "\r\nEVAL \"return string.rep('x', " + unreadBytes
                                    + ")\" 0\r\n")
                            .getBytes(US_ASCII));
            source.primary().redis().set(ApplicationProgram.LARGE_KEY, "x".repeat(LARGE_BYTES));
            long sentNanos = System.nanoTime();
            Map<String, BooleanSupplier> transfers = new LinkedHashMap<>();
            for (Application application : testbed.applications) {
                CompletableFuture<Integer> length = application.pod().submit(ApplicationProgram::transferLargeValue);
                length.exceptionally(failure -> {
                    say(application.host() + ": " + failure.getMessage());
                    return 0;
                });
                transfers.put(application.host().name, () -> length.getNow(0) == LARGE_BYTES);
            }
            transfers.put("sync", () -> testbed.copiedNanos() > sentNanos);
            expect("a large value has passed a slow link both ways", sentNanos, Duration.ofSeconds(90), transfers);
            try {
                require(reader.getInputStream().readNBytes(unreadBytes).length == unreadBytes, "its reply ends early");
            } catch (IOException | AssertionError e) {
                throw new AssertionError("the proxy has cut a client that was slow to read: " + e.getMessage());
            }
        }
        limits.forEach(Runnable::run);
        before.removeAll(longLivedClients());
        require(before.isEmpty(), "healthy connections were cut: " + before);
        require(failedCalls() == failuresBefore, "calls have failed on healthy connections");
        source.primary().redis().del(ApplicationProgram.LARGE_KEY);
        testbed.idle = false;
        return FaultKind.SLOW_APP_PRIMARY;
    }

    private Socket connectToProxy() throws IOException {
        SocketFactory factory = !network.tls
                ? SocketFactory.getDefault()
                : ((JdkSslContext) SslContextBuilder.forClient()
                                .sslProvider(SslProvider.JDK)
                                .trustManager(Network.CERTIFICATE.toFile())
                                .build())
                        .context()
                        .getSocketFactory();
        Socket socket = factory.createSocket();
        socket.setReceiveBufferSize(4_096); // so that the window closes
        socket.setSoTimeout((int) HANG_LIMIT.toMillis());
        socket.connect(new InetSocketAddress(testbed.proxy.ip, Testbed.PROXY_PORT));
        return socket;
    }

    /** The users' connections that are blocked, subscribed or replicating, as the source's servers list them. */
    private Set<String> longLivedClients() {
        Set<String> clients = new HashSet<>();
        for (Host host : testbed.users) {
            Set<String> ofHost = source.servers.stream()
                    .flatMap(server -> server.redis().clientList().lines())
                    .filter(client -> client.contains(" addr=" + host.ip + ":")
                            && LONG_LIVED_CLIENT.matcher(client).find())
                    .map(client -> host
                            + (client.contains(" flags=S ") ? " replica " : " ")
                            + client.substring(0, client.indexOf(" fd=")))
                    .collect(Collectors.toSet());
            require(!ofHost.isEmpty(), host + " has no blocked, subscribed or replicating connection");
            clients.addAll(ofHost);
        }
        return clients;
    }

    private int failedCalls() {
        return testbed.applications.stream()
                .flatMap(application -> application.pod().status().stream())
                .mapToInt(ApplicationProgram.Progress::failures)
                .sum();
    }

    /** First the target's primary loses power, and then the source's. */
    private FaultKind powerLoss() throws InterruptedException {
        Server old = testbed.target.primary();
        List<Host.Connection> dead = connectionsTo(old.host);
        old.powerOff();
        long offNanos = System.nanoTime();
        long promotedNanos = testbed.target.awaitFailoverFrom(old);
        expect(
                "the copy goes on after the target's failover",
                promotedNanos,
                SYNC_RESUME_LIMIT,
                Map.of("sync", () -> testbed.copiedNanos() > promotedNanos));
        expect("sync has left the old target", offNanos, HANG_LIMIT, closing(dead));
        powerOffPrimary();
        return FaultKind.KILL_PRIMARY;
    }

    private void powerOffPrimary() throws InterruptedException {
        List<Host.Connection> dead = connectionsTo(source.primary().host);
        source.primary().powerOff();
        expectRecovery("the power loss", System.nanoTime(), dead);
    }

    private List<Host.Connection> connectionsTo(Host host) {
        return testbed.connectionsOfUsers().stream()
                .filter(connection -> connection.leadsTo(host))
                .toList();
    }

    /** First the proxy's connections from clients on another host are forgotten, and then all connections to the servers. */
    private FaultKind forgotten() throws InterruptedException {
        Host visitor = network.addHost("visitor");
        // The proxy has nothing to send to the first client, and messages for the second.
        for (String command : List.of("blpop nothing 0", "subscribe " + ApplicationProgram.CHANNEL)) {
            visitor.start(List.of(("redis-cli -n 9 -h " + testbed.proxy.ip + " -p " + Testbed.PROXY_PORT + " -a "
                            + Network.PASSWORD + (network.tls ? " --tls --insecure " : " ") + command)
                    .split(" ", -1)));
        }
        Network.WAITER.await(() -> visitorsAtPrimary() == 2, Network.START_TIMEOUT, "the proxy's clients connect");
        List<Host.Connection> dead = connectionsTo(visitor);
        network.forget(dead);
        Map<String, BooleanSupplier> closed = closing(dead);
        closed.put("their connections to Redis", () -> visitorsAtPrimary() == 0);
        expect("the proxy has closed its forgotten clients", System.nanoTime(), HANG_LIMIT, closed);
        visitor.powerOff();

        dead = testbed.connectionsOfUsers();
        network.forget(dead);
        expectRecovery("the firewall's loss of its table", System.nanoTime(), dead);
        return FaultKind.SWALLOW_APP_PRIMARY;
    }

    private long visitorsAtPrimary() {
        return source.primary()
                .redis()
                .clientList()
                .lines()
                .filter(client -> client.contains(" db=9 ")
                        && LONG_LIVED_CLIENT.matcher(client).find())
                .count();
    }

    private FaultKind packetLoss() throws InterruptedException {
        network.lose(testbed.users, 5);
        SECONDS.sleep(5);
        expectRecovery("5 s of a loss of 5% that goes on", System.nanoTime(), List.of());
        network.heal();
        network.lose(testbed.users, 20);
        SECONDS.sleep(15);
        return FaultKind.SLOW_APP_PRIMARY;
    }

    /** No packet passes between the users and the primary for a few seconds. TCP survives that, so no call may fail. */
    private FaultKind shortOutage() throws InterruptedException {
        Set<String> before = longLivedClients();
        before.removeIf(client -> client.contains("replica")); // a copy continues its stream on another connection
        int failuresBefore = failedCalls();
        for (int seconds : List.of(4, 8)) {
            network.cut(testbed.users, List.of(source.primary().host));
            SECONDS.sleep(seconds);
            network.heal();
            expectRecovery("an outage of " + seconds + " s", System.nanoTime(), List.of());
        }
        before.removeAll(longLivedClients());
        require(before.isEmpty(), "connections were cut: " + before);
        require(failedCalls() == failuresBefore, "calls have failed");
        return FaultKind.CUT_APP_PRIMARY;
    }

    /** The users stay with the old primary until after the failover, so writes are lost. */
    private FaultKind partition() throws InterruptedException {
        Server old = source.primary();
        network.cut(
                Stream.concat(testbed.users.stream(), Stream.of(old.host)).toList(),
                source.hosts().stream().filter(host -> host != old.host).toList());
        source.awaitFailoverFrom(old);
        SECONDS.sleep(5);
        network.heal();
        expectRecovery("the partition's end", System.nanoTime(), List.of());
        return FaultKind.ISOLATE_PRIMARY;
    }

    /**
     * After the failover, a foreign server with the same password, certificate and keys has the old primary's address. The client checks
     * a replica's history behind its reads, so reads may arrive there. The checkers would find a value that it accepted.
     */
    private FaultKind reusedAddress() throws InterruptedException {
        Server foreign = new Server(network.addHost("foreign"), network.tls).start(null);
        source.primary().redis().keys("drill:*").forEach(key -> foreign.redis().set(key, "foreign"));
        foreign.redis().configResetstat();
        network.cut(List.of(foreign.host), source.hosts()); // the sentinels would make it a replica
        Server old = source.primary();
        List<Host.Connection> dead = connectionsTo(old.host);
        old.powerOff();
        long offNanos = System.nanoTime();
        source.awaitFailoverFrom(old);
        foreign.host.takeAddressOf(old.host);
        expectRecovery("the power loss", offNanos, dead);
        expect(
                "the foreign server was found",
                System.nanoTime(),
                HANG_LIMIT,
                Map.of("any user", () -> !connectionsTo(old.host).isEmpty()));
        SECONDS.sleep(10);
        List<String> served = foreign.redis()
                .info("commandstats")
                .lines()
                .filter(line -> line.matches("cmdstat_(set|incr|rpush|blpop|psync):.*"))
                .toList();
        require(served.isEmpty(), "the foreign server was used: " + served);
        foreign.powerOff();
        return FaultKind.KILL_PRIMARY;
    }

    private FaultKind silentDns() throws InterruptedException {
        network.dns.ignore(testbed.users);
        SECONDS.sleep(31); // the JVM caches an address for 30 s
        powerOffPrimary();
        network.dns.ignore(List.of());
        return FaultKind.KILL_PRIMARY;
    }

    /** Within the limit, everything must pass on something that is newer than the event, and the dead connections must be closed. */
    private void expectRecovery(String event, long eventNanos, List<Host.Connection> dead) throws InterruptedException {
        Map<String, BooleanSupplier> conditions = closing(dead);
        testbed.progress().forEach((name, latest) -> conditions.put(name, () -> latest.getAsLong() > eventNanos));
        expect("all work after " + event, eventNanos, HANG_LIMIT, conditions);
    }

    /** Asks the kernel, and so covers every connection, whatever it is for. */
    private static Map<String, BooleanSupplier> closing(List<Host.Connection> dead) {
        Map<String, BooleanSupplier> conditions = new LinkedHashMap<>();
        for (Host.Connection connection : dead) {
            Host host = connection.host();
            conditions.put(
                    host + " closes its dead connections",
                    () -> host.connections().stream().noneMatch(dead::contains));
        }
        return conditions;
    }

    /** Each condition must become true within the limit. Prints how long those took that needed over a second. */
    private static void expect(String what, long sinceNanos, Duration limit, Map<String, BooleanSupplier> conditions)
            throws InterruptedException {
        Map<String, BooleanSupplier> open = new LinkedHashMap<>(conditions);
        List<String> times = new ArrayList<>();
        while (!open.isEmpty() && System.nanoTime() - sinceNanos <= limit.toNanos()) {
            for (String name : List.copyOf(open.keySet())) {
                if (Network.WAITER.tryAwait(open.get(name), Duration.ZERO)) {
                    open.remove(name);
                    double seconds = (System.nanoTime() - sinceNanos) / 1e9;
                    if (seconds > 1) {
                        times.add("%s %.1f s".formatted(name, seconds));
                    }
                }
            }
            Thread.sleep(200);
        }
        say("  " + what + (times.isEmpty() ? "" : ": " + String.join(", ", times)));
        require(
                open.isEmpty(),
                "expected that " + what + ", but not within " + limit.toSeconds() + " s: " + open.keySet());
    }

    /** Returns the exit code. */
    private int judge() throws InterruptedException {
        List<CheckedWorkload.History> histories = new ArrayList<>();
        for (Application application : testbed.applications) {
            histories.add(application.ask(ApplicationProgram::finish));
        }
        testbed.stopProducer();
        List<Verdict.Kind> verdicts = new ArrayList<>();
        for (CheckedWorkload.History history : histories) {
            ClientResult result = history.judge(source.primary().redis(), source.changes(), windows, now());
            say("%s: %s in %d calls, with %d lost writes %s"
                    .formatted(
                            result.name(),
                            result.verdict().kind(),
                            result.figures().calls(),
                            result.figures().lost(),
                            result.verdict().reasons()));
            result.findings()
                    .forEach(finding -> finding.violations().stream().limit(3).forEach(each -> say("  " + each)));
            verdicts.add(result.verdict().kind());
        }
        require(!verdicts.contains(Verdict.Kind.INVALID), "a history has violations");

        Network.WAITER.tryAwait(() -> differences(testbed.target.primary()).isEmpty(), HANG_LIMIT);
        requireEqual("the copy", testbed.target.primary());
        requireEqual("the restored backup", testbed.restore());
        boolean isJudged = !verdicts.contains(Verdict.Kind.UNKNOWN);
        say(isJudged ? "VALID" : "UNKNOWN");
        return isJudged ? 0 : UNJUDGED;
    }

    private void requireEqual(String what, Server copy) {
        List<String> differences = differences(copy);
        require(differences.isEmpty(), what + " differs from the source: " + differences);
        say(what + " equals the source, in " + source.primary().redis().dbsize() + " keys");
    }

    private List<String> differences(Server copy) {
        return KeyspaceComparison.differences(source.primary().connection(), copy.connection());
    }

    private long now() {
        return System.nanoTime() - testbed.originNanos;
    }

    static void require(boolean condition, String otherwise) {
        if (!condition) {
            throw new AssertionError(otherwise);
        }
    }

    static void say(String line) {
        System.out.println(LocalTime.now().truncatedTo(ChronoUnit.MILLIS) + " " + line);
    }
}
