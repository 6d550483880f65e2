package dev.lockstep.topology.internal.config;

import dev.lockstep.topology.SecretFile;
import org.jspecify.annotations.Nullable;

/**
 * The login of this process at one kind of server: data nodes or sentinels.
 *
 * @param username null: the default user, or the user that the provider names
 * @param password as it is known when the deployment is made; null: none is sent, or the provider gives it
 * @param asked the provider for each new connection; null: the fixed user and password count
 */
public record Login(
        @Nullable String username,
        @Nullable String password,
        @Nullable Credentials asked) {

    public static final Login NONE = new Login(null, null, null);

    /** With a password that is read again at each new connection. */
    static Login of(@Nullable String username, SecretFile file, boolean mayChange) {
        PasswordFile passwords = new PasswordFile(username, file, mayChange);
        return new Login(username, passwords.password(), Credentials.from(passwords));
    }

    public boolean isGiven() {
        return username != null || hasPassword();
    }

    public boolean hasPassword() {
        return password != null || asked != null;
    }

    /** Whether the provider keeps sending new credentials for open connections. */
    public boolean isRenewed() {
        return asked != null && asked.areRenewed();
    }

    public Credentials credentials() {
        return asked != null ? asked : Credentials.fixed(username, password);
    }

    /** See {@link Credentials#withoutDefaultUser}. */
    public Login withoutDefaultUser() {
        return hasPassword() ? new Login(username, password, credentials().withoutDefaultUser()) : this;
    }

    /** Without the password. */
    @Override
    public String toString() {
        return (username == null ? "" : username) + (hasPassword() ? ":***" : "");
    }
}
