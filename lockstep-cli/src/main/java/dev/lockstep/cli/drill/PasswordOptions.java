package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.topology.SecretFile;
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
            description = "Password of the data nodes. Other users can see it in the process list. It is better to set"
                    + " REDISCLI_AUTH or to use --password-file.")
    private @Nullable String password;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            order = 12,
            description = "File with the password of the data nodes on its first line. Other users must not be"
                    + " able to change it.")
    private @Nullable Path passwordFile;

    @Option(
            names = "--sentinel-password",
            paramLabel = "SECRET",
            order = 13,
            description = "Password of the sentinels themselves.")
    private @Nullable String sentinelPassword;

    @Option(
            names = "--sentinel-password-file",
            paramLabel = "FILE",
            order = 14,
            description = "File with the password of the sentinels on its first line. Other users must not be"
                    + " able to change it.")
    private @Nullable Path sentinelPasswordFile;

    /** The data nodes' password: from the option, else from the file, else from the variable that redis-cli reads. */
    @Nullable
    String password(Map<String, String> environment, Output output) {
        String given = fromOptionOrFile("--password", password, passwordFile, output);
        String inherited = environment.get("REDISCLI_AUTH");
        if (given != null || inherited == null || inherited.isEmpty()) {
            return given;
        }
        output.progress("The password of the data nodes is that of REDISCLI_AUTH.");
        return inherited;
    }

    @Nullable
    String sentinelPassword(Output output) {
        return fromOptionOrFile("--sentinel-password", sentinelPassword, sentinelPasswordFile, output);
    }

    private static @Nullable String fromOptionOrFile(
            String option, @Nullable String value, @Nullable Path file, Output output) {
        if (value != null && file != null) {
            throw new IllegalArgumentException(option + " and " + option + "-file are both given; give one of them");
        }
        if (value != null) {
            output.progress("Warning: a password after " + option + " can be seen by others in the process list; use "
                    + option + "-file" + (option.equals("--password") ? " or REDISCLI_AUTH." : "."));
        }
        return file == null ? value : new SecretFile(option + "-file", file, "with " + option).read();
    }
}
