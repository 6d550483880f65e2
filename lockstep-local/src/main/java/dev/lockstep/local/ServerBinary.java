package dev.lockstep.local;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The redis-server or valkey-server that is run.
 *
 * @param version the version that it reports, such as "Redis 7.0.15"
 */
record ServerBinary(Path path, String version) {
    static final String PROPERTY = "lockstep.server-bin";
    private static final Logger LOG = LoggerFactory.getLogger(ServerBinary.class);
    private static final int VERSION_TIMEOUT_SECONDS = 10;
    private static final Pattern VERSION = Pattern.compile("(Redis|Valkey) server v=(\\S+)");

    /** Local servers need a POSIX shell and signals. */
    static void requireSupportedSystem() {
        if (System.getProperty("os.name").startsWith("Windows")) {
            throw new LocalRedisException("Local Redis servers are not supported on Windows. Use WSL, Linux or macOS");
        }
    }

    /** Finds the server binary. In order of preference: the given path, the system property, the bundled binary, and the PATH. */
    static ServerBinary find(@Nullable Path given) {
        if (given != null) {
            return check(given, "from serverBin or --server-bin");
        }
        String property = System.getProperty(PROPERTY, "");
        if (!property.isBlank()) {
            return check(Path.of(property), "from the system property " + PROPERTY);
        }
        return search(EmbeddedBinary::path, System.getenv().getOrDefault("PATH", ""));
    }

    /** Returns the bundled binary if it runs on this machine, and otherwise the first working binary on the search path. */
    static ServerBinary search(Supplier<@Nullable Path> embedded, String searchPath) {
        List<String> failures = new ArrayList<>();
        try {
            Path path = embedded.get();
            if (path != null) {
                return check(path, "bundled");
            }
            failures.add("No redis-server is bundled for this platform: " + EmbeddedBinary.RESOURCE
                    + " is not on the class path");
        } catch (LocalRedisException e) {
            failures.add(String.valueOf(e.getMessage()));
        }
        for (String dir : searchPath.split(":", -1)) {
            for (String name : List.of("redis-server", "valkey-server")) {
                Path path = Path.of(dir, name);
                if (!dir.isEmpty() && Files.isRegularFile(path)) {
                    try {
                        ServerBinary found = check(path, "found on the PATH");
                        LOG.info("Using {} ({}), found on the PATH. {}", path, found.version(), failures.getFirst());
                        return found;
                    } catch (LocalRedisException e) {
                        failures.add(String.valueOf(e.getMessage()));
                    }
                }
            }
        }
        throw new LocalRedisException(
                "No usable redis-server found. Install Redis or Valkey (brew install redis, apt install redis-server), or"
                        + " set serverBin (--server-bin) or the system property " + PROPERTY + ".\n- "
                        + String.join("\n- ", failures) + "\n- No " + (failures.size() > 1 ? "other " : "")
                        + "redis-server or valkey-server is on the PATH");
    }

    static Path embedded() {
        Path embedded = EmbeddedBinary.path();
        if (embedded == null) {
            throw new LocalRedisException("No redis-server is bundled for this platform: " + EmbeddedBinary.RESOURCE
                    + " is not on the class path. Install Redis or Valkey, and set serverBin to its binary.");
        }
        return embedded;
    }

    static ServerBinary check(Path path, String origin) {
        String description = "'" + path + "' (" + origin + ")";
        if (!Files.isRegularFile(path)) {
            throw new LocalRedisException(
                    "File not found: " + description + ". Specify a redis-server or valkey-server binary.");
        }
        if (!Files.isExecutable(path)) {
            throw new LocalRedisException(description + whyItCannotBeRun(path));
        }
        String output = readVersionOutput(path, description);
        Matcher version = VERSION.matcher(output);
        if (!version.find()) {
            throw new LocalRedisException(description + " is not a redis-server or valkey-server: --version printed '"
                    + output.lines().findFirst().orElse("") + "'");
        }
        return new ServerBinary(path.toAbsolutePath(), version.group(1) + " " + version.group(2));
    }

    /** Explains why the file cannot be executed. Suggests chmod only if the file has no execute permission at all. */
    private static String whyItCannotBeRun(Path path) {
        try {
            if (PosixFilePermissions.toString(Files.getPosixFilePermissions(path))
                    .contains("x")) {
                return " cannot be executed: its file system is mounted noexec, or this user lacks execute permission."
                        + " Copy the binary to a directory that allows execution.";
            }
        } catch (IOException e) {
            return " is not executable: " + e.getMessage();
        }
        return " is not executable. Try: chmod +x " + path;
    }

    /** Whether the server is older than 7.0, and so cannot configure its bus port or its source address. */
    boolean isBefore7() {
        return version.matches("Redis [0-6]\\..*");
    }

    boolean isValkey() {
        return version.startsWith("Valkey");
    }

    boolean supportsAtomicMigration() {
        return !version.matches("(Valkey [0-8]|Redis [0-7]|Redis 8\\.[0-3])\\..*");
    }

    boolean supportsClusterDatabases() {
        return isValkey() && !version.matches("Valkey [0-8]\\..*");
    }

    private static String readVersionOutput(Path path, String description) {
        try {
            Process process = new ProcessBuilder(path.toAbsolutePath().toString(), "--version")
                    .redirectErrorStream(true)
                    .redirectInput(Redirect.from(Path.of("/dev/null").toFile()))
                    .start();
            if (!process.waitFor(VERSION_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly();
                throw new LocalRedisException(description + " did not respond to --version within "
                        + VERSION_TIMEOUT_SECONDS + " s; is it a redis-server?");
            }
            return new String(process.getInputStream().readNBytes(2_000), UTF_8).strip();
        } catch (IOException e) {
            throw new LocalRedisException(description + " does not run on this machine: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LocalRedisException("Interrupted while reading the version of " + description, e);
        }
    }
}
