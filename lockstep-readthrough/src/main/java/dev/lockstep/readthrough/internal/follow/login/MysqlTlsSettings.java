package dev.lockstep.readthrough.internal.follow.login;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The TLS settings of a login to one host, as MySQL Connector/J or MariaDB Connector/J reads them. The two drivers differ in the names, in
 * their precedence, and in the meaning of the legacy spellings.
 */
public final class MysqlTlsSettings {

    /** From weak to strict. Both drivers take these names, except for {@code PREFERRED}. */
    public enum Mode {
        DISABLED,
        PREFERRED,
        REQUIRED,
        VERIFY_CA,
        VERIFY_IDENTITY;

        static Mode parse(String text) {
            return switch (text.toLowerCase(Locale.ROOT).replace('_', '-')) {
                case "disabled", "disable", "false", "0" -> DISABLED;
                case "preferred" -> PREFERRED;
                case "required", "trust" -> REQUIRED;
                case "verify-ca" -> VERIFY_CA;
                default -> VERIFY_IDENTITY; // also for a mode of a later driver
            };
        }

        public boolean isAtLeast(Mode other) {
            return compareTo(other) >= 0;
        }
    }

    /** A key store. Not a record, whose text would show the password. */
    public static final class Store {
        public final String location;
        public final @Nullable String type;
        public final @Nullable String password;

        Store(String location, @Nullable String type, @Nullable String password) {
            this.location = location;
            this.type = type;
            this.password = password;
        }
    }

    private static final Pattern MYSQL_OPTIONS = Pattern.compile(
            "sslMode|useSSL|requireSSL|verifyServerCertificate|(trust|client)CertificateKeyStore\\w+|fallbackToSystem\\w+Store"
                    + "|tlsVersions|tlsCiphersuites|enabledTLSProtocols|enabledSSLCipherSuites|fipsCompliantJsse");

    private static final List<String> MARIADB_OPTIONS = List.of(
            "serverSslCert",
            "trustStore",
            "trustStoreType",
            "trustStorePassword",
            "keyStore",
            "keyStoreType",
            "keyStorePassword",
            "keyPassword",
            "fallbackToSystemKeyStore",
            "fallbackToSystemTrustStore",
            "enabledSslProtocolSuites",
            "enabledSslCipherSuites");

    private final Login login;
    private final boolean isMariaDbDriver;
    private final Map<String, String> hostOptions;

    public MysqlTlsSettings(Login login, boolean isMariaDbDriver, Map<String, String> hostOptions) {
        this.login = login;
        this.isMariaDbDriver = isMariaDbDriver;
        this.hostOptions = hostOptions;
    }

    public static boolean hasMariaDbDriver(Connection connection) throws SQLException {
        return connection.getMetaData().getDriverName().contains("MariaDB");
    }

    /**
     * The TLS properties with which a driver has opened this connection, since not every DataSource shows them. Empty if the driver does
     * not either.
     */
    static Properties propertiesOf(Connection connection) {
        Properties properties = new Properties();
        try {
            if (hasMariaDbDriver(connection)) {
                Object context = invokeOnDriver(connection, "org.mariadb.jdbc.Connection", "getContext");
                copyMariaDbOptions(context.getClass().getMethod("getConf").invoke(context), properties);
            } else if (invokeOnDriver(connection, "com.mysql.cj.jdbc.JdbcConnection", "getProperties")
                    instanceof Properties all) {
                all.stringPropertyNames().stream()
                        .filter(MYSQL_OPTIONS.asMatchPredicate())
                        .forEach(name -> properties.setProperty(name, all.getProperty(name)));
            }
        } catch (ReflectiveOperationException | SQLException | RuntimeException e) {
            // Another driver, or a wrapper that hides it. The URL and the DataSource remain.
        }
        return properties;
    }

    private static Object invokeOnDriver(Connection connection, String type, String getter)
            throws ReflectiveOperationException, SQLException {
        Class<?> driverConnection = Class.forName(type);
        return driverConnection.getMethod(getter).invoke(connection.unwrap(driverConnection));
    }

    private static void copyMariaDbOptions(Object configuration, Properties properties)
            throws ReflectiveOperationException {
        Class<?> type = configuration.getClass();
        Mode mode = Mode.parse(type.getMethod("sslMode").invoke(configuration).toString());
        if (mode != Mode.DISABLED) {
            properties.setProperty("sslMode", mode.name());
        }
        for (String name : MARIADB_OPTIONS) {
            try {
                Object value = type.getMethod(name).invoke(configuration);
                if (value != null) {
                    properties.setProperty(name, value.toString());
                }
            } catch (NoSuchMethodException e) {
                // An older driver.
            }
        }
    }

    /** A warning if the follower's login has an option that the binlog connection cannot use; else null. */
    public static @Nullable String describeIgnoredOption(Login follower) {
        MysqlTlsSettings settings =
                new MysqlTlsSettings(follower, follower.url().startsWith("jdbc:mariadb:"), Map.of());
        return Stream.of("socketFactory", "tlsSocketType")
                .filter(plugin -> settings.get(plugin) != null)
                .findFirst()
                .map(plugin -> "The binlog connection ignores the JDBC option " + plugin
                        + ". If you rely on that option for encryption, also set sslMode and a trust store")
                .orElse(null);
    }

    public boolean isMariaDbDriver() {
        return isMariaDbDriver;
    }

    public Mode mode() {
        return isMariaDbDriver ? mariaDbMode() : mysqlMode();
    }

    /** The mode of a connection that is known to be encrypted, perhaps by a setting that is not visible here. */
    public Mode modeWhenEncrypted() {
        Mode mode = mode();
        if (mode.isAtLeast(Mode.VERIFY_CA)) {
            return mode;
        }
        if (!isMariaDbDriver) {
            return isOn("fipsCompliantJsse") ? Mode.VERIFY_CA : Mode.REQUIRED;
        }
        // If no setting shows why MariaDB's driver encrypts, assume its strictest mode.
        return get("sslMode") == null && !isOn("trustServerCertificate") ? Mode.VERIFY_IDENTITY : Mode.REQUIRED;
    }

    /** The legacy spellings count only without {@code sslMode}. */
    private Mode mysqlMode() {
        String mode = get("sslMode");
        if (mode != null) {
            return Mode.parse(mode);
        }
        if (get("useSSL") != null && !isOn("useSSL")) {
            return Mode.DISABLED;
        }
        if (isOn("verifyServerCertificate")) {
            return Mode.VERIFY_CA;
        }
        return isOn("requireSSL") ? Mode.REQUIRED : Mode.PREFERRED;
    }

    /** The legacy spellings override {@code sslMode}, except for that of a host. */
    private Mode mariaDbMode() {
        if (hostOptions.containsKey("sslmode") || !(isOn("useSsl") || isOn("useSSL"))) {
            return Mode.parse(Objects.requireNonNullElse(get("sslMode"), "disable"));
        }
        if (isOn("trustServerCertificate")) {
            return Mode.REQUIRED;
        }
        return isOn("disableSslHostnameVerification") ? Mode.VERIFY_CA : Mode.VERIFY_IDENTITY;
    }

    /** Null for that of the JVM, or for {@link #serverCertificates}. */
    public @Nullable Store trustStore() {
        return store("trustCertificateKeyStore", "trustStore");
    }

    /** Certificates in PEM, or their location. They count only without a trust store. */
    public @Nullable String serverCertificates() {
        return isMariaDbDriver ? getNonEmpty("serverSslCert") : null;
    }

    /** The client's certificate and key. */
    public @Nullable Store keyStore() {
        return store("clientCertificateKeyStore", "keyStore");
    }

    /** The JVM's key store, which stands in for a missing {@link #keyStore}; null if there is none, or the driver must not use it. */
    public @Nullable Store systemKeyStore() {
        String location = System.getProperty("javax.net.ssl.keyStore", "");
        if (location.isEmpty() || (get("fallbackToSystemKeyStore") != null && !isOn("fallbackToSystemKeyStore"))) {
            return null;
        }
        return new Store(
                location,
                System.getProperty("javax.net.ssl.keyStoreType"),
                System.getProperty("javax.net.ssl.keyStorePassword", isMariaDbDriver ? get("keyStorePassword") : null));
    }

    /** Null if the key has the password of its store. */
    public @Nullable String keyPassword() {
        return isMariaDbDriver ? get("keyPassword") : null;
    }

    /** Empty for the JVM's. */
    public List<String> protocols() {
        return split(isMariaDbDriver ? get("enabledSslProtocolSuites") : get("tlsVersions", "enabledTLSProtocols"));
    }

    /** Empty for the JVM's. */
    public List<String> cipherSuites() {
        return split(
                isMariaDbDriver ? get("enabledSslCipherSuites") : get("tlsCiphersuites", "enabledSSLCipherSuites"));
    }

    private static List<String> split(@Nullable String list) {
        return list == null || list.isBlank() ? List.of() : List.of(list.strip().split("[,;\\s]+", -1));
    }

    /** MariaDB's driver also takes the names of MySQL's. */
    private @Nullable Store store(String mysqlPrefix, String mariaDbPrefix) {
        String location =
                isMariaDbDriver ? getNonEmpty(mariaDbPrefix, mysqlPrefix + "Url") : getNonEmpty(mysqlPrefix + "Url");
        if (location == null) {
            return null;
        }
        String prefix = isMariaDbDriver ? mariaDbPrefix : mysqlPrefix;
        return new Store(
                location,
                getNonEmpty(prefix + "Type", mysqlPrefix + "Type"),
                get(prefix + "Password", mysqlPrefix + "Password"));
    }

    private boolean isOn(String name) {
        String value = get(name);
        return value != null
                && (isMariaDbDriver
                        ? Set.of("true", "1", "").contains(value)
                        : Set.of("true", "yes").contains(value.toLowerCase(Locale.ROOT)));
    }

    private @Nullable String getNonEmpty(String... aliases) {
        String value = get(aliases);
        return value == null || value.isEmpty() ? null : value;
    }

    /** A host's own option comes first. Then MariaDB's driver prefers the URL, and MySQL's the properties. */
    private @Nullable String get(String... aliases) {
        return Stream.of(
                        Stream.of(aliases).map(this::ofHost),
                        Stream.of(aliases).map(isMariaDbDriver ? this::ofUrl : this::ofProperties),
                        Stream.of(aliases).map(isMariaDbDriver ? this::ofProperties : this::ofUrl))
                .flatMap(values -> values)
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    private @Nullable String ofHost(String name) {
        String value = hostOptions.get(name.toLowerCase(Locale.ROOT));
        return value == null ? null : decode(value);
    }

    /** If the URL has the option several times, the last one counts. */
    private @Nullable String ofUrl(String name) {
        String value = null;
        for (String parameter : login.url().replaceFirst("^[^?]*\\??", "").split("&", -1)) {
            String[] nameAndValue = parameter.split("=", 2);
            if (isSameName(nameAndValue[0], name)) {
                value = nameAndValue.length == 1 ? "" : decode(nameAndValue[1]);
            }
        }
        return value;
    }

    private @Nullable String ofProperties(String name) {
        return login.driverProperties().stringPropertyNames().stream()
                .filter(property -> isSameName(property, name))
                .findFirst()
                .map(login.driverProperties()::getProperty)
                .orElse(null);
    }

    /** Only MariaDB's driver ignores the case, and not in its legacy options. */
    private boolean isSameName(String given, String name) {
        boolean isLegacy = name.matches("useSsl|useSSL|trustServerCertificate|disableSslHostnameVerification");
        return (isMariaDbDriver && !isLegacy) ? given.equalsIgnoreCase(name) : given.equals(name);
    }

    private String decode(String value) {
        return isMariaDbDriver ? value : URLDecoder.decode(value, UTF_8);
    }
}
