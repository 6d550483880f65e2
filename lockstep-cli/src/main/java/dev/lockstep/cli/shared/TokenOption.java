package dev.lockstep.cli.shared;

import dev.lockstep.topology.internal.SecretFile;
import dev.lockstep.watch.Access;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The token that protects the HTTP server of {@code watch}, {@code sync} or {@code proxy}. */
public final class TokenOption {

    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description = "File containing the access token that HTTP clients must send. A token is required if"
                    + " other hosts can reach the --listen address. Default: the value of LOCKSTEP_TOKEN.",
            order = 41)
    private @Nullable Path file;

    /**
     * Returns the HTTP server's address and token. A regular token file is read again later, so the token can change.
     *
     * @throws IllegalArgumentException if the address or the token is invalid
     */
    public Access httpAccess(String listen) {
        // Any other file, such as the pipe of a shell's process substitution, can be read only once.
        return file != null && Files.isRegularFile(file)
                ? Access.withChangingToken(listen, secret(file)::read)
                : Access.of(listen, read());
    }

    private static SecretFile secret(Path file) {
        return new SecretFile("--token-file", file, "in LOCKSTEP_TOKEN");
    }

    /** Null if the user gave none. */
    private @Nullable String read() {
        if (file != null) {
            return secret(file).read();
        }
        String variable = System.getenv("LOCKSTEP_TOKEN");
        return variable == null || variable.isBlank() ? null : variable.strip();
    }
}
