package dev.lockstep.local;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The user and password for a server.
 *
 * @param user null for the default user
 */
record Login(@Nullable String user, String password) {
    List<String> authArguments() {
        return user == null ? List.of(password) : List.of(user, password);
    }
}
