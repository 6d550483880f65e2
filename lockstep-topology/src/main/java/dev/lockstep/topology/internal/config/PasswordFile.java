package dev.lockstep.topology.internal.config;

import dev.lockstep.topology.internal.SecretFile;
import io.lettuce.core.RedisCredentials;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Credentials whose password is read from its file again for each new connection. While the file cannot be used, perhaps since it is
 * being written, the previous password counts.
 */
final class PasswordFile {

    private static final Logger LOG = LoggerFactory.getLogger(PasswordFile.class);

    private final String username;
    private final SecretFile file;
    private final boolean mayChange;
    private volatile String password;
    private volatile @Nullable String lastWarning;

    /** @throws IllegalArgumentException if the file has no password */
    PasswordFile(@Nullable String username, SecretFile file, boolean mayChange) {
        this.username = username == null ? "default" : username;
        this.file = file;
        this.mayChange = mayChange;
        this.password = file.read();
    }

    /** The password that was read last. */
    String password() {
        return password;
    }

    boolean mayChange() {
        return mayChange;
    }

    RedisCredentials read() {
        try {
            password = file.read();
            lastWarning = null;
        } catch (IllegalArgumentException e) {
            String message = String.valueOf(e.getMessage());
            if (!message.equals(lastWarning)) {
                lastWarning = message;
                LOG.warn("{}. Continuing with the previous password", message);
            }
        }
        return cached();
    }

    RedisCredentials cached() {
        return RedisCredentials.just(username, password.toCharArray());
    }
}
