package dev.lockstep.bench;

import dev.lockstep.local.LocalDeployment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A {@code lockstep sync} or {@code verify} child process, whose CPU time and memory a benchmark measures. It is started by this checkout's
 * launcher script, or by the script in the environment variable {@code LOCKSTEP}.
 */
final class SyncProcess implements AutoCloseable {

    private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(10);
    private static final long POLL_MILLIS = 50;

    /** Linux counts processor time in hundredths of a second. */
    private static final double TICKS_PER_SECOND = 100;

    private final Path folder = Files.createTempDirectory("lockstep-bench");
    private final Path log = folder.resolve("log");
    private final long startedAtNanos = System.nanoTime();
    private final Process process;

    /**
     * @param name {@code sync} or {@code verify}
     * @param jvmOptions options of the JVM, beside the launcher's
     */
    SyncProcess(String name, String source, String target, String jvmOptions, List<String> extraArguments)
            throws IOException {
        List<String> command = new ArrayList<>(List.of(launcher(), name, "--from", source, "--to", target));
        if (name.equals("sync")) {
            command.addAll(List.of("--spool", folder.resolve("spool").toString()));
        }
        command.addAll(extraArguments);
        ProcessBuilder builder =
                new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile());
        builder.environment().merge("JDK_JAVA_OPTIONS", jvmOptions, (given, own) -> given + " " + own);
        process = builder.start();
    }

    /** Starts sync, and returns when all shards are live, that is, have caught up with the source. */
    static SyncProcess startAndAwaitLive(LocalDeployment source, LocalDeployment target, String jvmOptions)
            throws IOException, InterruptedException {
        SyncProcess sync = new SyncProcess("sync", source.uri(), target.uri(), jvmOptions, List.of());
        try {
            sync.awaitLive(source.primaries().size());
            return sync;
        } catch (IOException | InterruptedException | RuntimeException e) {
            sync.close();
            throw e;
        }
    }

    static Path checkout() {
        Path folder = Path.of("").toAbsolutePath();
        while (!Files.isDirectory(folder.resolve("lockstep-cli"))) {
            folder = folder.getParent();
            if (folder == null) {
                throw new IllegalStateException("Run this benchmark from a Lockstep source checkout");
            }
        }
        return folder;
    }

    private static String launcher() {
        String named = System.getenv("LOCKSTEP");
        return named != null ? named : checkout().resolve("lockstep").toString();
    }

    /** Runs the launcher once so that it builds anything missing, which keeps the build time out of the measurements. */
    static void prepare() throws IOException, InterruptedException {
        new ProcessBuilder(launcher(), "--version")
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start()
                .waitFor();
    }

    long pid() {
        return process.pid();
    }

    /** Waits until the process logs a new progress line in which at least {@code shards} shards are live. */
    void awaitLive(int shards) throws IOException, InterruptedException {
        int before = Files.readAllLines(log).size();
        while (Files.readAllLines(log).stream()
                .skip(before)
                .noneMatch(line -> line.split(": live", -1).length > shards)) {
            checkRunning();
            Thread.sleep(2 * POLL_MILLIS);
        }
    }

    /** Throws if the process has exited, or has exceeded the timeout. */
    void checkRunning() throws IOException {
        if (!process.isAlive() || System.nanoTime() - startedAtNanos > TIMEOUT_NANOS) {
            throw failure();
        }
    }

    private IllegalStateException failure() throws IOException {
        List<String> lines = Files.readAllLines(log);
        return new IllegalStateException("The command " + (process.isAlive() ? "timed out" : "exited")
                + " during the benchmark. Its last output was:\n"
                + String.join("\n", lines.subList(Math.max(0, lines.size() - 5), lines.size())));
    }

    /** Waits until the process exits, and returns its cost. The elapsed time includes the JVM's startup and shutdown. */
    CopyMethod.Cost awaitEnd() throws IOException, InterruptedException {
        double maxCpuSeconds = 0;
        double peak = 0;
        while (!process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)
                && System.nanoTime() - startedAtNanos < TIMEOUT_NANOS) {
            maxCpuSeconds = Math.max(maxCpuSeconds, cpuSeconds());
            peak = Math.max(peak, peakMegabytes());
        }
        double seconds = (System.nanoTime() - startedAtNanos) / 1e9;
        if (process.isAlive() || process.exitValue() != 0) {
            throw failure();
        }
        return new CopyMethod.Cost(seconds, maxCpuSeconds, peak);
    }

    double cpuSeconds() {
        return Servers.cpuSeconds(pid());
    }

    /** The process's peak resident memory so far; 0 once it has exited. */
    double peakMegabytes() {
        try {
            return ProcessUsage.peakKilobytesOf(pid()) / 1024.0;
        } catch (IOException ended) {
            return 0;
        }
    }

    /** The processor time of each thread in seconds, by its id and the beginning of its name. */
    Map<String, Double> threadSeconds() throws IOException {
        Map<String, Double> seconds = new HashMap<>();
        try (Stream<Path> threads = Files.list(Path.of("/proc/" + pid() + "/task"))) {
            for (Path thread : threads.toList()) {
                String stat;
                try {
                    stat = Files.readString(thread.resolve("stat"));
                } catch (NoSuchFileException ended) {
                    continue;
                }
                int nameEnd = stat.lastIndexOf(')');
                String[] fields = stat.substring(nameEnd + 2).split(" ", -1);
                // Fields 11 and 12 after the name are utime and stime.
                seconds.put(
                        stat.substring(0, nameEnd + 1),
                        (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / TICKS_PER_SECOND);
            }
        }
        return seconds;
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
        Servers.deleteRecursively(folder);
    }
}
