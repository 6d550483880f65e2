package dev.lockstep.bench;

import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A copy in its own JVM, with the JVM options that {@code lockstep sync}, {@code backup} and {@code restore} use.
 *
 * @param main the main class, which gets the ports of source and target as arguments
 */
record ProcessCopy(String name, Class<?> main, int heapMegabytes) implements CopyMethod {

    private static final long TIMEOUT_MINUTES = 10;

    @Override
    public Cost copy(LocalServer source, LocalServer target) throws IOException, InterruptedException {
        long launchedAtMillis = System.currentTimeMillis();
        Process process = start(main, heapMegabytes, source.port(), target.port());
        try {
            String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (!process.waitFor(TIMEOUT_MINUTES, TimeUnit.MINUTES) || process.exitValue() != 0) {
                throw new IllegalStateException(name + " failed: " + output);
            }
            return ProcessUsage.parse(output).costSince(launchedAtMillis);
        } finally {
            process.destroy(); // so that it removes its folder
        }
    }

    private static List<String> launcherJvmOptions() throws IOException {
        Path launcher = SyncProcess.checkout().resolve("lockstep-cli/src/main/sh/launch.sh");
        String script = "source \"$0\"; exec() { echo \"${for_data[@]}\"; }; launch lockstep none.jar sync";
        Process shell = new ProcessBuilder("bash", "-c", script, launcher.toString()).start();
        try (InputStream output = shell.getInputStream()) {
            String options = new String(output.readAllBytes(), StandardCharsets.UTF_8).trim();
            if (options.isEmpty()) {
                throw new IllegalStateException(
                        launcher + " does not set the variable 'for_data' (the JVM options for sync)");
            }
            return List.of(options.split(" "));
        }
    }

    /** Starts a JVM with this class path. The caller can read its standard output. */
    static Process start(Class<?> main, int heapMegabytes, Object... arguments) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-Xmx" + heapMegabytes + "m"));
        command.addAll(launcherJvmOptions());
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
        for (Object argument : arguments) {
            command.add(argument.toString());
        }
        return new ProcessBuilder(command)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
    }
}
