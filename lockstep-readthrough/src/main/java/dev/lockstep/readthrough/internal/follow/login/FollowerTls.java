package dev.lockstep.readthrough.internal.follow.login;

import dev.lockstep.readthrough.internal.follow.login.MysqlTlsSettings.Mode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Locale;
import java.util.Map;

/** Keeps a follower with a URL of its own from receiving all changed rows with weaker TLS than the application's pool demands. */
public final class FollowerTls {

    private FollowerTls() {}

    /**
     * Compares the modes. A follower with its own URL cannot just inherit the pool's settings, since its host may have another certificate.
     *
     * @param pooled a connection of the pool
     * @throws IllegalArgumentException if the follower's TLS mode is weaker
     */
    public static void requireAsStrictAsPool(Connection pooled, boolean isMysql, Login pool, Login follower)
            throws SQLException {
        if (follower.url().equals(pool.url())) {
            return;
        }
        Mode ofPool = isMysql ? mysqlMode(pool, MysqlTlsSettings.hasMariaDbDriver(pooled)) : postgresMode(pool);
        Mode ofFollower =
                isMysql ? mysqlMode(follower, follower.url().startsWith("jdbc:mariadb:")) : postgresMode(follower);
        if (ofPool.isAtLeast(Mode.REQUIRED) && !ofFollower.isAtLeast(ofPool)) {
            throw new IllegalArgumentException("The change log follower's URL has the TLS mode " + ofFollower
                    + ", but the DataSource has " + ofPool + ". Add "
                    + (isMysql ? "sslMode=" + ofPool : "sslmode=" + postgresName(ofPool))
                    + " and the certificates to trust to the URL in lockstep.follow.url or CachedDatabase.followAs");
        }
    }

    private static Mode mysqlMode(Login login, boolean isMariaDbDriver) {
        return new MysqlTlsSettings(login, isMariaDbDriver, Map.of()).mode();
    }

    /** As pgJDBC reads it. */
    private static Mode postgresMode(Login login) {
        String name = login.setting("sslmode");
        String ssl = login.setting("ssl");
        if (name == null) {
            boolean isOn =
                    ssl == null ? login.url().matches(".*[?&]ssl(&.*)?") : ssl.isEmpty() || Boolean.parseBoolean(ssl);
            name = isOn ? "verify-full" : "prefer";
        }
        Mode mode = switch (name.toLowerCase(Locale.ROOT)) {
            case "disable", "allow" -> Mode.DISABLED;
            case "prefer" -> Mode.PREFERRED;
            case "require" -> Mode.REQUIRED;
            case "verify-ca" -> Mode.VERIFY_CA;
            default -> Mode.VERIFY_IDENTITY;
        };
        boolean trustsAll = String.valueOf(login.setting("sslfactory")).endsWith(".NonValidatingFactory");
        return trustsAll && mode.isAtLeast(Mode.REQUIRED) ? Mode.REQUIRED : mode;
    }

    private static String postgresName(Mode mode) {
        return switch (mode) {
            case VERIFY_IDENTITY -> "verify-full";
            case VERIFY_CA -> "verify-ca";
            default -> "require";
        };
    }
}
