package dev.lockstep.topology.internal.config;

import dev.lockstep.topology.internal.SecretFile;
import org.jspecify.annotations.Nullable;

/**
 * The credentials for one kind of server: data nodes or sentinels.
 *
 * @param username null for the default user, or if the provider supplies the name
 * @param password the password when the deployment was created; null if there is none, or only the provider has it
 * @param provider supplies the credentials for each new connection; null to use the fixed user and password
 */
public record Login(
        @Nullable String username,
        @Nullable String password,
        @Nullable Credentials provider) {

    public static final Login NONE = new Login(null, null, null);

    /** A login whose password comes from a file. If {@code mayChange}, the file is read again for each new connection. */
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
    public boolean streamsCredentials() {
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
