package dev.lockstep.topology.internal.config;

import dev.lockstep.topology.SecretFile;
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
    private volatile @Nullable String warned;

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
            warned = null;
        } catch (IllegalArgumentException e) {
            String why = String.valueOf(e.getMessage());
            if (!why.equals(warned)) {
                warned = why;
                LOG.warn("{}. Lockstep keeps the previous password", why);
            }
        }
        return known();
    }

    RedisCredentials known() {
        return RedisCredentials.just(username, password.toCharArray());
    }
}
