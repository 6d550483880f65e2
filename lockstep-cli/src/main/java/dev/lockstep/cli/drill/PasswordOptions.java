package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.topology.internal.SecretFile;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that give passwords to the servers that {@code up} starts. */
final class PasswordOptions {

    @Option(
            names = "--password",
            paramLabel = "SECRET",
            order = 11,
            description = "Password for the data nodes. Visible to other users in the process list; prefer"
                    + " REDISCLI_AUTH or --password-file.")
    private @Nullable String password;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            order = 12,
            description =
                    "File whose first line is the password for the data nodes. Must not be writable by other users.")
    private @Nullable Path passwordFile;

    @Option(
            names = "--sentinel-password",
            paramLabel = "SECRET",
            order = 13,
            description = "Password for the sentinels.")
    private @Nullable String sentinelPassword;

    @Option(
            names = "--sentinel-password-file",
            paramLabel = "FILE",
            order = 14,
            description =
                    "File whose first line is the password for the sentinels. Must not be writable by other users.")
    private @Nullable Path sentinelPasswordFile;

    /** The data nodes' password: from the option, else from the file, else from the variable that redis-cli reads. */
    @Nullable
    String password(Map<String, String> environment, Output output) {
        String given = fromOptionOrFile("--password", password, passwordFile, output);
        String inherited = environment.get("REDISCLI_AUTH");
        if (given != null || inherited == null || inherited.isEmpty()) {
            return given;
        }
        output.progress("Using the password from REDISCLI_AUTH for the data nodes.");
        return inherited;
    }

    @Nullable
    String sentinelPassword(Output output) {
        return fromOptionOrFile("--sentinel-password", sentinelPassword, sentinelPasswordFile, output);
    }

    private static @Nullable String fromOptionOrFile(
            String option, @Nullable String value, @Nullable Path file, Output output) {
        if (value != null && file != null) {
            throw new IllegalArgumentException(
                    option + " and " + option + "-file are mutually exclusive; specify only one");
        }
        if (value != null) {
            output.progress(
                    "Warning: a password passed with " + option + " is visible to other users in the process list; use "
                            + option + "-file" + (option.equals("--password") ? " or REDISCLI_AUTH." : "."));
        }
        return file == null ? value : new SecretFile(option + "-file", file, "with " + option).read();
    }
}
