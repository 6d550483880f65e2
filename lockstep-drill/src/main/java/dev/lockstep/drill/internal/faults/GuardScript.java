package dev.lockstep.drill.internal.faults;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs the guard, deploy/guard.sh, as a server's start script would. The build copies the script next to this class. */
public record GuardScript(@Nullable Path serverBin, String password) {

    /** Finds redis-cli or valkey-cli next to the server binary, or else on the PATH. */
    public static Path findCli(@Nullable Path serverBin) {
        Stream<Path> serverFolder =
                Stream.ofNullable(serverBin).map(bin -> bin.toAbsolutePath().resolveSibling("."));
        String path = System.getenv().getOrDefault("PATH", "");
        return Stream.concat(serverFolder, Stream.of(path.split(":", -1)).map(Path::of))
                .flatMap(folder -> Stream.of(folder.resolve("redis-cli"), folder.resolve("valkey-cli")))
                .filter(Files::isExecutable)
                .findFirst()
                .orElseThrow(() ->
                        new IllegalArgumentException("The fault guarded-empty-primary requires redis-cli or valkey-cli,"
                                + " but neither is on the PATH or next to --server-bin; install redis-tools"));
    }

    /** Kills the server, waits for the guard, and restarts the server without its data, with the arguments that the guard prints. */
    void restartEmpty(LocalDeployment deployment, LocalServer server) {
        List<String> options =
                new ArrayList<>(List.of("--cli=" + findCli(serverBin), "--wait=40", "--self=" + address(server)));
        if (deployment.sentinels().isEmpty()) {
            options.add("--cluster=" + server.directory().resolve("nodes.conf"));
        } else {
            options.add("--name=mymaster");
            deployment.sentinels().forEach(sentinel -> options.add("--sentinel=" + address(sentinel)));
        }
        server.kill();
        try {
            server.restartEmpty(run(options));
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot run guard.sh: " + e.getMessage(), e);
        }
    }

    private static String address(LocalServer server) {
        return server.host() + ":" + server.port();
    }

    private List<String> run(List<String> options) throws IOException {
        List<String> command = new ArrayList<>(List.of("/bin/sh", "-c"));
        try (InputStream script = Objects.requireNonNull(GuardScript.class.getResourceAsStream("guard.sh"))) {
            command.add(new String(script.readAllBytes(), UTF_8));
        }
        command.add("guard.sh");
        command.addAll(options);
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().put("REDISCLI_AUTH", password);
        builder.environment().remove("REDIS_SENTINEL_PASSWORD");
        Process guard = builder.start();
        Thread shutdownHook = Thread.ofPlatform().name("drill-guard-end").unstarted(guard::destroy);
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        try {
            String stderr = new String(guard.getErrorStream().readAllBytes(), UTF_8).strip();
            String arguments = new String(guard.getInputStream().readAllBytes(), UTF_8).strip();
            int code = guard.onExit().join().exitValue();
            if (code != 0) {
                throw new IllegalStateException("guard.sh exited with code " + code + ": " + stderr);
            }
            return arguments.isEmpty() ? List.of() : List.of(arguments.split(" ", -1));
        } finally {
            Runtime.getRuntime().removeShutdownHook(shutdownHook);
        }
    }
}
