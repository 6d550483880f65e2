package dev.lockstep.readthrough.internal.follow.login;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.Driver;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * The URL and credentials for a connection that no pool provides: one that reads the change log, or probes the database.
 *
 * @param user null if the URL has it
 * @param password null if the URL has it, or none is needed
 */
public record Login(
        String url, @Nullable String user, @Nullable String password, Properties driverProperties) {

    /**
     * Builds a login from the given URL, user and password. For each that is null it uses the DataSource's setting, if accessible. Call it
     * before each connection, since a password may have changed.
     *
     * @param fallback what a connection of the DataSource reports
     */
    public static Login of(
            DataSource source, Login fallback, @Nullable String url, @Nullable String user, @Nullable String password) {
        Object pool = unwrapped(source);
        Properties driverProperties = new Properties();
        if (url == null) { // the pool's TLS settings suit only its own host
            driverProperties.putAll(fallback.driverProperties);
        }
        if (invokeFirstGetter(pool, "getDataSourceProperties", "getConnectionProperties")
                instanceof Properties poolProperties) {
            poolProperties.forEach((name, value) -> driverProperties.setProperty(name.toString(), value.toString()));
        }
        String address =
                url != null ? url : nonEmptyOr(invokeFirstGetter(pool, "getJdbcUrl", "getUrl", "getURL"), fallback.url);
        String unmasked = withoutMaskedSecrets(String.valueOf(address));
        if (user != null) { // credentials in the URL would override this user
            driverProperties.remove("password");
            return new Login(
                    withoutParameter(withoutParameter(unmasked, "user"), "password"), user, password, driverProperties);
        }
        String poolUser = nonEmptyOr(invokeFirstGetter(pool, "getUsername", "getUser"), fallback.user);
        if (password != null) {
            return new Login(withoutParameter(unmasked, "password"), poolUser, password, driverProperties);
        }
        String poolPassword = nonEmptyOr(invokeFirstGetter(pool, "getPassword"), null);
        return new Login(unmasked, poolUser, poolPassword, driverProperties);
    }

    /** The login that the DataSource itself uses. */
    public static Login ofPool(DataSource source, Login fallback) {
        return of(source, fallback, null, null, null);
    }

    /** The URL, the user and the TLS properties that a connection of this DataSource reports. */
    public static Login fromMetaData(Connection connection, boolean isMysql) throws SQLException {
        DatabaseMetaData metaData = connection.getMetaData();
        // MySQL's driver adds the client's host.
        String user = isMysql ? metaData.getUserName().replaceFirst("@[^@]*$", "") : metaData.getUserName();
        return new Login(
                metaData.getURL(), user, null, isMysql ? MysqlTlsSettings.propertiesOf(connection) : new Properties());
    }

    /** Whether a server answers. A refusal of the login is an answer, so the password need not be known. */
    public boolean reachesServer() {
        String timeout = url.startsWith("jdbc:postgresql:") ? "2" : "2000";
        Map<String, String> timeouts =
                url.startsWith("jdbc:h2:") ? Map.of() : Map.of("connectTimeout", timeout, "socketTimeout", timeout);
        // A pooler accepts connections without its database, so it takes a round trip.
        try (Connection connection = connect(timeouts)) {
            return connection.isValid(2);
        } catch (SQLException e) {
            // 08004 is a rejection by the server. 57P0x: PostgreSQL starts or stops. 90067: H2's connection is broken.
            return !String.valueOf(e.getSQLState()).matches("08(?!004)...|57P0[123]|90067");
        }
    }

    /** The pool behind up to five wrappers, such as Spring's proxies and routers: the first object that knows a URL. */
    private static Object unwrapped(DataSource source) {
        Object pool = source;
        for (int depth = 0; depth < 5 && invokeFirstGetter(pool, "getJdbcUrl", "getUrl", "getURL") == null; depth++) {
            Object inner = invokeFirstGetter(
                    pool,
                    "getTargetDataSource",
                    "getResolvedDefaultDataSource",
                    "determineDataSource",
                    "getRealDataSource",
                    "getDataSource");
            if (!(inner instanceof DataSource)) {
                break;
            }
            pool = inner;
        }
        return pool;
    }

    /** The first non-null result of these getters, or null. JDBC has no API for a DataSource's settings, so this uses reflection. */
    private static @Nullable Object invokeFirstGetter(Object bean, String... getters) {
        for (String getter : getters) {
            try {
                Object value = bean.getClass().getMethod(getter).invoke(bean);
                if (value != null) {
                    return value;
                }
            } catch (ReflectiveOperationException | RuntimeException e) {
                // Try the next getter.
            }
        }
        return null;
    }

    private static @Nullable String nonEmptyOr(@Nullable Object value, @Nullable String otherwise) {
        return value instanceof String text && !text.isEmpty() ? text : otherwise;
    }

    /** MariaDB's driver reports a URL with asterisks for passwords, which would override the real ones. */
    private static String withoutMaskedSecrets(String url) {
        return url.startsWith("jdbc:mariadb:")
                ? url.replaceAll("(?<=[?&])\\w*[pP]assword=\\*\\*\\*(&|$)", "").replaceFirst("[?&]$", "")
                : url;
    }

    private static String withoutParameter(String url, String parameter) {
        return url.replaceAll("(?<=[?&])" + parameter + "=[^&]*&?", "").replaceFirst("[?&]$", "");
    }

    /** Empty if unknown. */
    public String userName() {
        boolean isInUrl = !withoutParameter(url, "user").equals(url);
        return Objects.toString(isInUrl || user == null ? setting("user") : user, "");
    }

    public Login withoutDatabase() {
        return new Login(url.replaceFirst("^([^/]*//[^/?]*)/[^?]*", "$1/"), user, password, driverProperties);
    }

    /** @param settings take the place of those in the URL */
    public Connection connect(Map<String, String> settings) throws SQLException {
        Properties properties = new Properties();
        properties.putAll(driverProperties);
        properties.putAll(settings);
        if (user != null) {
            properties.setProperty("user", user);
        }
        if (password != null) {
            properties.setProperty("password", password);
        }
        String address = withoutParameter(url, "password"); // a driver logs a URL that it cannot read
        if (Pattern.compile("[?&]password=").matcher(url).find()) {
            properties.setProperty("password", String.valueOf(setting("password")));
        }
        for (String setting : settings.keySet()) {
            address = withoutParameter(address, setting);
        }
        return driverOf(address).connect(address, properties);
    }

    private static Driver driverOf(String address) throws SQLException {
        try {
            return DriverManager.getDriver(address);
        } catch (SQLException e) {
            throw new SQLException(
                    "No JDBC driver accepts this URL. Expected a URL like jdbc:postgresql://HOST:PORT/DATABASE", e);
        }
    }

    /** The value of the first of these settings that the URL or the pool has; null if none has. */
    public @Nullable String setting(String... names) {
        for (String name : names) {
            Matcher inUrl = Pattern.compile("(?i)[?&]" + name + "=([^&]*)").matcher(url);
            if (inUrl.find()) {
                return url.startsWith("jdbc:mariadb:") ? inUrl.group(1) : URLDecoder.decode(inUrl.group(1), UTF_8);
            }
            if (driverProperties.getProperty(name) != null) {
                return driverProperties.getProperty(name);
            }
        }
        return null;
    }

    /** Without anything that may be a secret. */
    @Override
    public String toString() {
        return url.replaceFirst("(?s)[?;(].*", "").replaceFirst("//.*@", "//");
    }
}
