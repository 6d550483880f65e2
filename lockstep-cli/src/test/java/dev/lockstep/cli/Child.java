package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.BufferedReader;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** A command in a JVM of its own, which a test can signal; {@link #close} ends it. */
public final class Child implements AutoCloseable {
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private final Process process;
    private final BufferedReader out;
    private final Path err;

    private Child(Process process, Path err) {
        this.process = process;
        this.out = process.inputReader(StandardCharsets.UTF_8);
        this.err = err;
    }

    public static Child start(Path folder, Map<String, String> environment, String... args) throws IOException {
        List<String> command =
                new ArrayList<>(ignoresCtrlC() ? List.of("env", "--default-signal=INT") : List.<String>of());
        command.addAll(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-Dlockstep.server-bin=" + System.getProperty("lockstep.server-bin", ""),
                "--enable-native-access=ALL-UNNAMED", // as in the manifest of the command's jar
                "-cp",
                System.getProperty("java.class.path"),
                Main.class.getName()));
        command.addAll(List.of(args));
        Path err = Files.createTempFile(folder, "stderr", ".txt");
        ProcessBuilder builder = new ProcessBuilder(command).redirectError(Redirect.to(err.toFile()));
        builder.environment().remove("REDISCLI_AUTH");
        builder.environment().remove("REDIS_SENTINEL_PASSWORD");
        builder.environment().putAll(environment);
        return new Child(builder.start(), err);
    }

    /** A process that a script starts in the background ignores Ctrl-C, and so do its children. */
    private static boolean ignoresCtrlC() throws IOException {
        String ignored = Files.readAllLines(Path.of("/proc/self/status")).stream()
                .filter(line -> line.startsWith("SigIgn:"))
                .map(line -> line.substring("SigIgn:".length()).strip())
                .findFirst()
                .orElse("0");
        return (Long.parseUnsignedLong(ignored, 16) >> 1 & 1) == 1;
    }

    /** The next line of stdout; null at its end. */
    public String line() throws IOException {
        return out.readLine();
    }

    public String err() throws IOException {
        return Files.readString(err);
    }

    public long pid() {
        return process.pid();
    }

    /** This JVM and all it has started: servers and guardians. */
    public List<Long> household() {
        return Stream.concat(Stream.of(process.toHandle()), process.descendants())
                .map(ProcessHandle::pid)
                .toList();
    }

    public int end(String signal) throws IOException, InterruptedException {
        signal(signal, pid());
        return end();
    }

    /** Reads no more of what it prints, as {@code head} does, and waits for its end. */
    public int endUnread() throws IOException, InterruptedException {
        out.close();
        return end();
    }

    public int end() throws InterruptedException {
        assertThat(process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS))
                .as("whether it ends")
                .isTrue();
        return process.exitValue();
    }

    public static void signal(String signal, long... pids) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("sh", "-c", "kill -s " + signal + " -- \"$@\"", "kill"));
        for (long pid : pids) {
            command.add(Long.toString(pid));
        }
        assertThat(new ProcessBuilder(command).start().waitFor()).isZero();
    }

    /** Whether it runs; a process that nobody has waited for yet (a zombie) does not. */
    public static boolean exists(long pid) {
        try {
            String stat = Files.readString(Path.of("/proc/" + pid + "/stat"));
            return stat.charAt(stat.lastIndexOf(')') + 2) != 'Z';
        } catch (IOException e) {
            return !Files.exists(Path.of("/proc/self"))
                    && ProcessHandle.of(pid).map(ProcessHandle::isAlive).orElse(false);
        }
    }

    public static void assertNothingIsLeft(List<Long> household, Path folder) {
        await().atMost(Duration.ofSeconds(5)).untilAsserted(() -> {
            assertThat(household).noneMatch(Child::exists);
            assertThat(folder).doesNotExist();
        });
    }

    @Override
    public void close() {
        process.destroyForcibly();
    }
}
