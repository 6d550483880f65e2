package dev.lockstep.doctor;

import static dev.lockstep.doctor.Shell.SECRET;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** The usual ways to run and protect servers. */
enum SetUp {
    NO_PASSWORD,
    REQUIREPASS,
    ACL_FILE,
    /** The doctor logs in as a user that may only look. */
    FEW_RIGHTS,
    USER_AND_TLS,
    /** As in containers: the data nodes have no configuration file. */
    NO_FILE;

    /** How many broken deployments {@code -Dlockstep.deployments=N} asks for; 0 in the daily build. */
    static final int CAMPAIGN = Integer.getInteger("lockstep.deployments", 0);

    static Stream<SetUp> chosen() {
        return CAMPAIGN > 0 ? Stream.of(values()) : Stream.of(REQUIREPASS);
    }

    LocalDeployment start(LocalRedis plan, Path folder) {
        try {
            LocalDeployment servers = planned(plan, folder).start();
            if (this == FEW_RIGHTS) {
                String rights = Doctor.RIGHTS + (Patient.isBefore7(servers) ? "" : " +function|list");
                for (LocalServer node : servers.dataNodes()) {
                    node.command(("ACL SETUSER doctor on >" + SECRET + " " + rights).split(" ", -1));
                    node.command("CONFIG", "REWRITE");
                }
            }
            return servers;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private LocalRedis planned(LocalRedis plan, Path folder) throws IOException {
        return switch (this) {
            case NO_PASSWORD -> plan;
            case REQUIREPASS, FEW_RIGHTS -> plan.password(SECRET);
            case ACL_FILE -> {
                Path users = Files.createTempFile(folder, "users", ".acl");
                Files.writeString(users, "user default on >" + SECRET + " ~* &* +@all\n");
                yield plan.user("default", SECRET).config("aclfile", users.toString());
            }
            case USER_AND_TLS ->
                plan.user("app", SECRET).config("user", "default off").tls(true);
            case NO_FILE -> plan.password(SECRET).serverBin(withoutFile(folder));
        };
    }

    /** A server that gets its settings on its standard input. Sentinels cannot run without a file. */
    private static Path withoutFile(Path folder) throws IOException {
        String server = System.getProperty("lockstep.server-bin", "");
        assumeFalse(server.isEmpty(), "-Dlockstep.server-bin names no server");
        Path text = Files.writeString(Files.createTempFile(folder, "server", ""), """
                #!/bin/sh
                if [ $# = 1 ] && [ -f "$1" ]; then exec '%s' - < "$1"; fi
                exec '%1$s' "$@"
                """.formatted(server));
        // A file that this JVM wrote may still be open in a child that another test starts: "Text file busy".
        Path script = Path.of(text + ".sh");
        Process copy = new ProcessBuilder("install", text.toString(), script.toString()).start();
        assertThat(copy.onExit().join().exitValue()).isZero();
        return script;
    }

    /** By which the doctor reaches these servers. */
    String uri(LocalDeployment servers) {
        return this == FEW_RIGHTS ? servers.uri().replace("://:", "://doctor:") : servers.uri();
    }

    /** The user that servers log in with at each other. */
    String user() {
        return this == USER_AND_TLS ? "app" : "default";
    }
}
