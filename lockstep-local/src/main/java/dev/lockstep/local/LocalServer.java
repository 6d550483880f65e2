package dev.lockstep.local;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One Redis data node or Sentinel of a local test deployment, which a test can kill, freeze and restart. It keeps its name, port and folder
 * across restarts.
 *
 * <p>Thread-safe. Concurrent faults of one server are serialized.
 */
public final class LocalServer {
    private static final Logger LOG = LoggerFactory.getLogger(LocalServer.class);
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration PROBE_TIMEOUT = Duration.ofMillis(500);
    private static final int LOG_TAIL_LINES = 20;
    /** Replies to PING that waiting will not change. */
    private static final Pattern AUTH_ERROR =
            Pattern.compile("(NOAUTH|WRONGPASS|NOPERM|ERR AUTH)\\b.*", Pattern.DOTALL);

    private final ServerSpec spec;
    private final ServerBinary binary;
    private final ProcessReaper reaper;
    /**
     * The proxies that inject network faults on the announced ports; empty if the deployment has none. They listen only while the process
     * is alive.
     */
    private final List<NodeProxy> proxies;

    private volatile @Nullable ServerProcess process;
    /** The last process that {@link #kill} ended, whose exit is expected. */
    private long killedPid;

    LocalServer(ServerSpec spec, ServerBinary binary, ProcessReaper reaper, List<NodeProxy> proxies) {
        this.spec = spec;
        this.binary = binary;
        this.reaper = reaper;
        this.proxies = List.copyOf(proxies);
    }

    /** "node-1", "node-2", … for data nodes, "sentinel-1", … for Sentinels. */
    public String name() {
        return spec.name();
    }

    /** The address that is announced to clients and other servers. */
    public String host() {
        return "127.0.0.1";
    }

    /** The folder with this server's configuration, data and log. */
    public Path directory() {
        return spec.folder();
    }

    /** The port that is announced to clients and other servers. */
    public int port() {
        return spec.ports().announced();
    }

    /** The port on which the process itself listens. A connection to it bypasses the proxy and any injected network faults. */
    public int directPort() {
        return spec.ports().direct();
    }

    /** The id of the current process, or of the last one. */
    public long pid() {
        return process().pid();
    }

    /** Whether the process exists; a paused one does. */
    public boolean isAlive() {
        ServerProcess current = process;
        return current != null && current.isAlive();
    }

    private ServerProcess process() {
        ServerProcess current = process;
        if (current == null) {
            throw new IllegalStateException(name() + " was not started");
        }
        return current;
    }

    /** Writes the first configuration, starts the process, and returns when it answers. */
    synchronized void start(Deadline deadline) {
        try {
            if (!Files.isDirectory(spec.folder())) {
                Files.createDirectory(spec.folder()); // never recreate the parent, which close() may have deleted
            }
            spec.conf().write(spec.confFile());
        } catch (IOException e) {
            throw new LocalRedisException("Cannot write " + spec.confFile(), e);
        }
        launch(deadline, List.of());
    }

    private void launch(Deadline deadline, List<String> arguments) {
        List<String> commandLine = Stream.concat(spec.commandLine(binary).stream(), arguments.stream())
                .toList();
        ServerProcess started = ServerProcess.start(reaper, commandLine, spec.folder(), spec.log());
        process = started;
        var _ = started.onExit().thenRun(() -> onProcessExited(started));
        AtomicReference<String> pingReply = new AtomicReference<>("");
        boolean ready = deadline.await(() -> !started.isAlive() || isConclusive(pingReply.updateAndGet(_ -> ping())));
        if (!started.isAlive()) {
            throw new LocalRedisException(
                    this + " exited with code " + started.exitCode() + " during startup:\n" + logTail(LOG_TAIL_LINES));
        }
        if (AUTH_ERROR.matcher(pingReply.get()).matches()) {
            throw new LocalRedisException(this + " rejected the credentials: " + pingReply.get()
                    + "\nIf its default user is disabled or restricted, specify another user"
                    + " with LocalRedis.user(name, password).");
        }
        if (!ready) {
            throw new LocalRedisException(this + " was not ready within " + deadline + " (last reply to PING: '"
                    + pingReply.get() + "'). Last lines of its log:\n" + logTail(LOG_TAIL_LINES));
        }
        for (List<String> command : spec.startupCommands()) {
            command(command.toArray(String[]::new));
        }
        openProxies();
    }

    private static boolean isConclusive(String pingReply) {
        return pingReply.equals("PONG") || AUTH_ERROR.matcher(pingReply).matches();
    }

    private void openProxies() {
        try {
            for (NodeProxy proxy : proxies) {
                proxy.open();
            }
        } catch (IOException e) {
            throw new LocalRedisException(
                    "Cannot start " + name() + ": port " + port() + " or its cluster bus port is already in use", e);
        }
    }

    private void stopListening() {
        proxies.forEach(NodeProxy::stopListening);
    }

    /** If the current process has exited without {@link #kill}, stops its proxies from listening and logs a warning. */
    private synchronized void onProcessExited(ServerProcess exited) {
        if (exited == process && exited.pid() != killedPid) {
            stopListening();
            LOG.warn("{} exited unexpectedly with code {}:\n{}", this, exited.exitCode(), logTail(LOG_TAIL_LINES));
        }
    }

    /** Returns the reply to PING, or the error message if the call failed. */
    private String ping() {
        try {
            return String.valueOf(spec.endpoint().call(PROBE_TIMEOUT, "PING"));
        } catch (IOException e) {
            return String.valueOf(e.getMessage()); // not listening yet, or loading its data
        }
    }

    /** Ends the process with SIGKILL. Returns when it is dead; does nothing if it is already dead. */
    public synchronized void kill() {
        ServerProcess running = process();
        killedPid = running.pid();
        stopListening();
        running.kill();
    }

    /**
     * Freezes the process with SIGSTOP: connections stay open, but get no replies.
     *
     * @throws LocalRedisException when the process is dead
     */
    public synchronized void pause() {
        process().pause();
    }

    /**
     * Thaws the process with SIGCONT.
     *
     * @throws LocalRedisException when the process is dead
     */
    public synchronized void resume() {
        process().resume();
    }

    /**
     * Starts the server again with the data and configuration it had, after killing it if it is alive. Returns when it
     * answers and has loaded its data.
     */
    public synchronized void restart() {
        kill();
        launch(Deadline.after(LocalRedis.DEFAULT_START_TIMEOUT), List.of());
    }

    /**
     * Restarts the server without its data, after killing it if it is alive. This simulates the loss of the data volume.
     *
     * <p>A data node keeps its configuration, including which primary it replicates. A cluster node also keeps its {@code nodes.conf}. A
     * Sentinel returns to its initial configuration.
     */
    public synchronized void restartEmpty() {
        restartEmpty(List.of());
    }

    /** As {@link #restartEmpty()}, with more arguments for this one start, such as {@code --replicaof}. */
    public synchronized void restartEmpty(List<String> arguments) {
        kill();
        try {
            if (spec.isSentinel()) {
                spec.conf().write(spec.confFile());
            } else {
                deleteData();
            }
        } catch (IOException e) {
            throw new LocalRedisException("Cannot empty " + spec.folder(), e);
        }
        launch(Deadline.after(LocalRedis.DEFAULT_START_TIMEOUT), arguments);
    }

    /**
     * Restarts a data node without the end of its AOF, after killing it if it is alive. This simulates a machine that goes down before
     * its last writes reach the disk.
     *
     * @param bytes how much of the AOF is lost; at most what was written since its last rewrite
     * @throws LocalRedisException when it has no AOF
     */
    public synchronized void restartWithout(long bytes) {
        kill();
        try (Stream<Path> all = Files.walk(spec.folder())) {
            Path latest = all.filter(path ->
                            path.toString().endsWith(".aof") && !path.toString().endsWith(".base.aof"))
                    .max(Comparator.comparingLong(path -> path.toFile().lastModified()))
                    .orElseThrow(() -> new LocalRedisException(
                            this + " has no AOF: appendonly is off, or the server was never" + " started"));
            try (FileChannel aof = FileChannel.open(latest, StandardOpenOption.WRITE)) {
                aof.truncate(Math.max(0, aof.size() - bytes));
            }
        } catch (IOException e) {
            throw new LocalRedisException("Cannot truncate the AOF in " + spec.folder() + ": " + e, e);
        }
        launch(Deadline.after(LocalRedis.DEFAULT_START_TIMEOUT), List.of());
    }

    private void deleteData() throws IOException {
        Set<Path> kept = Set.of(spec.folder(), spec.confFile(), spec.log(), spec.clusterFile());
        try (Stream<Path> all = Files.walk(spec.folder())) {
            for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
                if (!kept.contains(path)) {
                    Files.delete(path);
                }
            }
        }
    }

    /** The last lines that the server wrote to its log, across all restarts. */
    public String logTail(int lines) {
        try {
            // A server's log may hold bytes of any encoding.
            List<String> all = Files.readAllLines(spec.log(), StandardCharsets.ISO_8859_1);
            return String.join("\n", all.subList(Math.max(0, all.size() - lines), all.size()));
        } catch (IOException e) {
            return "(no log: " + e.getMessage() + ")";
        }
    }

    /**
     * Sends one command on a new connection, bypassing any injected network faults. WAIT is useless here, because that connection has
     * written nothing.
     *
     * @return a String, a Long, a List of these, or null
     * @throws LocalRedisException when the server answers with an error, or not within 5 s
     */
    public @Nullable Object command(String... command) {
        return command(COMMAND_TIMEOUT, command);
    }

    @Nullable
    Object command(Duration timeout, String... command) {
        try {
            return spec.endpoint().call(timeout, command);
        } catch (RespConnection.ErrorReply e) {
            throw new LocalRedisException(this + " rejected " + command[0] + ": " + e.getMessage(), e);
        } catch (IOException e) {
            String detail =
                    e instanceof SocketTimeoutException ? " within " + Deadline.format(timeout) : ": " + e.getMessage();
            throw new LocalRedisException(this + " did not respond to " + command[0] + detail, e);
        }
    }

    /**
     * How often the server has executed a command, with all its subcommands, since its start or the last CONFIG RESETSTAT. A test can
     * use this to show that a cache saves requests.
     *
     * @param command its name, such as GET
     */
    public long calls(String command) {
        Pattern callsPattern = Pattern.compile(
                "^cmdstat_" + Pattern.quote(command) + "(?:\\|[^:]*)?:calls=(\\d+)",
                Pattern.CASE_INSENSITIVE | Pattern.MULTILINE);
        return callsPattern
                .matcher(String.valueOf(command("INFO", "commandstats")))
                .results()
                .mapToLong(match -> Long.parseLong(match.group(1)))
                .sum();
    }

    /** A section of INFO as a map; empty when the server does not answer soon. */
    Map<String, String> info(String section) {
        try {
            return parseFields(String.valueOf(command(PROBE_TIMEOUT, "INFO", section)));
        } catch (LocalRedisException e) {
            LOG.debug("No INFO from {}", this, e);
            return Map.of();
        }
    }

    /** The lines "name:value" of a text. */
    static Map<String, String> parseFields(String text) {
        Map<String, String> fields = new LinkedHashMap<>();
        text.lines().filter(line -> line.indexOf(':') > 0).forEach(line -> {
            int colon = line.indexOf(':');
            fields.put(line.substring(0, colon), line.substring(colon + 1));
        });
        return fields;
    }

    ServerBinary binary() {
        return binary;
    }

    ServerSpec spec() {
        return spec;
    }

    @Override
    public String toString() {
        return name() + " (" + host() + ":" + port() + ")";
    }
}
