package dev.lockstep.topology.internal.config;

import dev.lockstep.topology.SecretFile;
import org.jspecify.annotations.Nullable;

/**
 * The login of this process at one kind of server: data nodes or sentinels.
 *
 * @param username null: the default user, or the user that the provider names
 * @param password as it is known when the deployment is made; null: none is sent, or the provider gives it
 * @param provider the provider for each new connection; null: the fixed user and password count
 */
public record Login(
        @Nullable String username,
        @Nullable String password,
        @Nullable Credentials provider) {

    public static final Login NONE = new Login(null, null, null);

    /** With a password that is read again at each new connection. */
    static Login of(@Nullable String username, SecretFile file, boolean mayChange) {
        PasswordFile passwords = new PasswordFile(username, file, mayChange);
        return new Login(username, passwords.password(), Credentials.from(passwords));
    }

    public boolean isConfigured() {
        return username != null || hasPassword();
    }

    public boolean hasPassword() {
        return password != null || provider != null;
    }

    /** Whether the provider keeps sending new credentials for open connections. */
    public boolean isRenewed() {
        return provider != null && provider.supportsStreaming();
    }

    public Credentials credentials() {
        return provider != null ? provider : Credentials.fixed(username, password);
    }

    /** A copy that omits the user name {@code default} from AUTH, which Redis 5 and proxies reject. */
    public Login withoutDefaultUser() {
        return hasPassword() ? new Login(username, password, credentials().withoutDefaultUser()) : this;
    }

    /** Without the password. */
    @Override
    public String toString() {
        return (username == null ? "" : username) + (hasPassword() ? ":***" : "");
    }
}
