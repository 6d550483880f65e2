package dev.lockstep.topology.internal.config;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Tls;
import dev.lockstep.topology.internal.SecretFile;
import dev.lockstep.topology.internal.TypedPath;
import io.lettuce.core.SslVerifyMode;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Parses and formats the URI of a {@link Deployment}, such as {@code redis-sentinel://:secret@host1,host2/0?timeout=5s#mymaster}. The hosts
 * become the seeds, from which the other servers are discovered. Formatting masks passwords.
 */
public record DeploymentUri(String uri) {
    /* java.net.URI is of no use here: it refuses several hosts in one authority. No message quotes the user info, nor
     * any part of a text that may be a piece of a password with an unescaped delimiter in it. */

    private static final Pattern SCHEME = Pattern.compile("(?:redis|valkey)(s?)(?:[-+](sentinel|cluster))?");
    private static final Pattern DURATION = Pattern.compile("(\\d{1,9})(ms|s|m|h)");
    private static final Pattern NUMBER = Pattern.compile("\\d{1,9}");

    private static final Set<UriOption> TLS_OPTIONS = Set.of(
            UriOption.CA_FILE,
            UriOption.CERT_FILE,
            UriOption.KEY_FILE,
            UriOption.KEY_PASSWORD,
            UriOption.KEY_PASSWORD_FILE,
            UriOption.VERIFY_PEER);

    private static final String EXPECTED_FORMATS =
            "redis://host:6379, redis-sentinel://host:26379,host:26379#mymaster or"
                    + " redis-cluster://host:6379 (write rediss instead of redis for TLS; valkey is an alias of redis)";

    /** The content of a URI: a filled builder, and the settings for which the builder has no public setter. */
    public record Parsed(
            Deployment.Builder builder,
            Login login,
            Login sentinelLogin,
            Supplier<@Nullable String> keyPassword,
            boolean hasReaderEndpoint) {}

    public Parsed parse(Map<String, String> environment) {
        int colon = uri.indexOf("://");
        String scheme = colon < 0 ? "" : uri.substring(0, colon).toLowerCase(Locale.ROOT);
        Matcher schemeMatcher = SCHEME.matcher(scheme);
        if (!schemeMatcher.matches()) {
            throw invalidUri((colon < 0 ? "missing scheme" : "unknown scheme " + printable(scheme)) + "; expected "
                    + EXPECTED_FORMATS);
        }
        boolean tls = !schemeMatcher.group(1).isEmpty();
        Deployment.Mode mode = schemeMatcher.group(2) == null
                ? Deployment.Mode.STANDALONE
                : Deployment.Mode.valueOf(schemeMatcher.group(2).toUpperCase(Locale.ROOT));

        // The rest has the form [userInfo@]host[,host...][/path][?query][#fragment].
        String rest = uri.substring(colon + 3);
        String fragment = after(rest, '#');
        String query = after(before(rest, '#'), '?');
        String location = before(before(rest, '#'), '?');
        String path = after(location, '/');
        String authority = before(location, '/');
        int at = authority.lastIndexOf('@');
        // An @ here suggests a password with an unescaped delimiter. Host and path would be pieces of it, and error
        // messages would leak them.
        if ((path + fragment + (hasOnlyKnownOptions(query) ? "" : query)).indexOf('@') >= 0) {
            throw invalidUri("a password appears to contain /, ? or #; encode these characters as %2F, %3F, %23");
        }

        Deployment.Builder builder = Deployment.builder(mode);
        List<NodeAddress> seeds =
                parseHosts(authority.substring(at + 1), mode == Deployment.Mode.SENTINEL ? 26379 : 6379);
        if (mode == Deployment.Mode.STANDALONE && seeds.size() > 1) {
            throw new IllegalArgumentException("redis:// accepts only one server, but " + seeds.size()
                    + " were specified; use redis-sentinel:// for sentinels,"
                    + " redis-cluster:// for a cluster, or the readerEndpoint option for the address of a replica");
        }
        Map<UriOption, String> options = parseOptions(query);
        builder.seeds(seeds);
        String reader = options.get(UriOption.READER_ENDPOINT);
        if (reader != null && mode != Deployment.Mode.STANDALONE) {
            throw invalidUri("readerEndpoint applies only to redis://; with Sentinel or"
                    + " Redis Cluster, replicas are discovered automatically");
        }
        if (reader != null) {
            List<NodeAddress> readers = parseHosts(reader, seeds.getFirst().port());
            builder.seeds(
                    Stream.concat(seeds.stream(), readers.stream()).distinct().toList());
        }
        Login login = parseLogin(at < 0 ? null : authority.substring(0, at), options, environment);
        Login sentinelLogin = parseSentinelLogin(mode, options, environment);
        applyPrimaryNameAndDatabase(
                builder, mode, path, percentDecode(fragment, "#name"), options.get(UriOption.SENTINEL_MASTER_ID));
        parseDuration(options, UriOption.TIMEOUT).ifPresent(builder::timeout);
        parseDuration(options, UriOption.SOCKET_TIMEOUT).ifPresent(builder::socketTimeout);
        parseDuration(options, UriOption.CONNECT_TIMEOUT).ifPresent(builder::connectTimeout);
        parseDuration(options, UriOption.KEEP_ALIVE_TIMEOUT).ifPresent(builder::keepAliveTimeout);
        builder.holdWhenIsolated(
                parseBoolean(UriOption.HOLD_WHEN_ISOLATED, options.getOrDefault(UriOption.HOLD_WHEN_ISOLATED, "yes")));
        builder.clientName(options.get(UriOption.CLIENT_NAME));
        if (options.containsKey(UriOption.ADDRESS_TRANSLATION)) {
            builder.addressTranslation(AddressTranslation.parse(options.get(UriOption.ADDRESS_TRANSLATION)));
        }
        applyTls(builder, tls, options);
        return new Parsed(builder, login, sentinelLogin, keyPassword(options), reader != null);
    }

    private Login parseLogin(
            @Nullable String userInfo, Map<UriOption, String> options, Map<String, String> environment) {
        String user = null;
        String password = null;
        if (userInfo != null && !userInfo.isEmpty()) {
            int colon = userInfo.indexOf(':');
            user = colon <= 0 ? null : percentDecode(userInfo.substring(0, colon), "user");
            password = percentDecode(userInfo.substring(colon + 1), "password");
            // user:@host names a user whose password comes from elsewhere
            password = password.isEmpty() ? null : password;
        }
        Path file = file(options, UriOption.PASSWORD_FILE);
        if (file == null) {
            return new Login(user, password != null ? password : environment.get("REDISCLI_AUTH"), null);
        } else if (password == null) {
            return loginFromFile(user, UriOption.PASSWORD_FILE, file);
        } else {
            throw invalidUri(
                    "an inline password cannot be combined with the passwordFile option. To specify only a user,"
                            + " write user:@host");
        }
    }

    private Login parseSentinelLogin(
            Deployment.Mode mode, Map<UriOption, String> options, Map<String, String> environment) {
        String user = options.get(UriOption.SENTINEL_USERNAME);
        String password = options.get(UriOption.SENTINEL_PASSWORD);
        Path file = file(options, UriOption.SENTINEL_PASSWORD_FILE);
        if (file != null) {
            rejectInlineSecret(password, UriOption.SENTINEL_PASSWORD);
            return loginFromFile(user, UriOption.SENTINEL_PASSWORD_FILE, file);
        } else if (password == null && mode == Deployment.Mode.SENTINEL) {
            // Charts and images for Sentinel use this variable; redis-cli has none for a sentinel.
            String inherited = environment.get("REDIS_SENTINEL_PASSWORD");
            return new Login(user, inherited == null || inherited.isEmpty() ? null : inherited, null);
        } else {
            return new Login(user, password, null);
        }
    }

    private static void rejectInlineSecret(@Nullable String value, UriOption name) {
        if (value != null) {
            throw invalidUri(name + " and " + name + "File are mutually exclusive");
        }
    }

    private static SecretFile secretFile(UriOption option, Path file) {
        return new SecretFile(option.toString(), file, "in the URI instead, with %20 for a space");
    }

    private static Login loginFromFile(@Nullable String user, UriOption option, Path file) {
        // The flag allows the file to be read again later. That needs a regular file: a shell's <(command) can be read
        // only once.
        return Login.of(user, secretFile(option, file), Files.isRegularFile(file));
    }

    /** The primary's name may be in the path, the fragment or the {@code sentinelMasterId} option; all that are given must agree. */
    private void applyPrimaryNameAndDatabase(
            Deployment.Builder builder,
            Deployment.Mode mode,
            String path,
            String fragment,
            @Nullable String sentinelMasterId) {
        List<String> segments = new ArrayList<>();
        for (String segment : path.split("/", -1)) {
            String text = percentDecode(segment, "path");
            if (!text.isEmpty()) {
                segments.add(text);
            }
        }
        String name = null;
        if (mode == Deployment.Mode.SENTINEL && !segments.isEmpty()) {
            // redis+sentinel://host/mymaster/0 is the spelling of several other clients
            boolean named =
                    segments.size() == 2 || !NUMBER.matcher(segments.getFirst()).matches();
            name = named ? segments.removeFirst() : null;
        }
        if (segments.size() > 1
                || (!segments.isEmpty() && !NUMBER.matcher(segments.getFirst()).matches())) {
            throw invalidUri("the path must be /<database number>"
                    + (mode == Deployment.Mode.SENTINEL
                            ? ", /<primary name> or /<primary name>/<database number>"
                            : ""));
        }
        if (!segments.isEmpty()) {
            builder.database(Integer.parseInt(segments.getFirst()));
        }
        for (String other : new String[] {fragment, sentinelMasterId}) {
            if (other != null && !other.isEmpty()) {
                if (name != null && !name.equals(other)) {
                    throw invalidUri("conflicting primary names " + printable(name) + " and " + printable(other)
                            + "; specify only one");
                }
                name = other;
            }
        }
        builder.primaryName(name);
    }

    private List<NodeAddress> parseHosts(String text, int defaultPort) {
        List<NodeAddress> hosts = new ArrayList<>();
        for (String part : text.split(",", -1)) {
            hosts.add(parseHost(part.strip(), defaultPort));
        }
        return hosts;
    }

    private NodeAddress parseHost(String text, int defaultPort) {
        String host;
        String port;
        if (text.startsWith("[")) {
            int end = text.indexOf(']');
            if (end < 0 || (end + 1 < text.length() && text.charAt(end + 1) != ':')) {
                throw invalidUri(
                        "an IPv6 address is missing its closing bracket or the colon before the port; expected [::1]:6379");
            }
            host = text.substring(1, end);
            port = end + 1 < text.length() ? text.substring(end + 2) : "";
        } else {
            int colon = text.indexOf(':');
            if (colon >= 0 && colon != text.lastIndexOf(':')) {
                throw invalidUri("a host contains more than one colon; enclose IPv6 addresses in brackets: [::1]:6379");
            }
            host = before(text, ':');
            port = after(text, ':');
        }
        if (host.isEmpty()) {
            throw invalidUri("missing host; expected " + EXPECTED_FORMATS);
        }
        if (!port.isEmpty() && !NUMBER.matcher(port).matches()) {
            throw invalidUri("the port of host " + printable(host) + " is not a number from 1 to 65535");
        }
        return new NodeAddress(host, port.isEmpty() ? defaultPort : Integer.parseInt(port));
    }

    private static boolean hasOnlyKnownOptions(String query) {
        return Arrays.stream(query.split("&", -1))
                .filter(part -> !part.isEmpty())
                .allMatch(part -> UriOption.named(before(part, '=')).isPresent());
    }

    private Map<UriOption, String> parseOptions(String query) {
        Map<UriOption, String> options = new LinkedHashMap<>();
        for (String part : query.split("&", -1)) {
            if (part.isEmpty()) {
                continue;
            }
            String name = before(part, '=');
            UriOption option = UriOption.named(name)
                    .orElseThrow(() -> invalidUri("unknown option " + printable(name) + "; valid options are "
                            + Arrays.stream(UriOption.values())
                                    .map(UriOption::toString)
                                    .collect(Collectors.joining(", "))));
            String value = percentDecode(after(part, '='), name);
            if (value.isEmpty()) {
                throw invalidUri("option " + name + " has no value");
            }
            if (options.put(option, value) != null) {
                throw invalidUri("option " + name + " is specified twice");
            }
        }
        return options;
    }

    private static Optional<Duration> parseDuration(Map<UriOption, String> options, UriOption name) {
        String text = options.get(name);
        if (text == null) {
            return Optional.empty();
        }
        Matcher matcher = DURATION.matcher(text);
        if (!matcher.matches() || matcher.group(1).chars().allMatch(c -> c == '0')) {
            throw invalidUri("option " + name + " is " + printable(text)
                    + "; expected a positive number with a unit of ms, s, m or h, such as 250ms");
        }
        ChronoUnit unit = switch (matcher.group(2)) {
            case "ms" -> ChronoUnit.MILLIS;
            case "s" -> ChronoUnit.SECONDS;
            case "m" -> ChronoUnit.MINUTES;
            default -> ChronoUnit.HOURS;
        };
        return Optional.of(Duration.of(Long.parseLong(matcher.group(1)), unit));
    }

    private void applyTls(Deployment.Builder builder, boolean tls, Map<UriOption, String> options) {
        String sentinelTlsOption = options.get(UriOption.SENTINEL_TLS);
        boolean sentinelTls = sentinelTlsOption == null ? tls : parseBoolean(UriOption.SENTINEL_TLS, sentinelTlsOption);
        Tls settings = tls || sentinelTls ? parseTls(options) : null;
        if (settings == null) {
            for (UriOption option : options.keySet()) {
                if (TLS_OPTIONS.contains(option)) {
                    throw invalidUri(
                            "option " + option + " requires TLS, but the scheme does not enable it; use a TLS scheme"
                                    + " such as rediss://");
                }
            }
        }
        builder.tls(tls ? settings : null);
        if (sentinelTlsOption != null) {
            builder.sentinelTls(sentinelTls ? settings : null);
        }
    }

    private static Supplier<@Nullable String> keyPassword(Map<UriOption, String> options) {
        String password = options.get(UriOption.KEY_PASSWORD);
        Path file = file(options, UriOption.KEY_PASSWORD_FILE);
        if (file != null) {
            rejectInlineSecret(password, UriOption.KEY_PASSWORD);
        }
        if ((password != null || file != null) && !options.containsKey(UriOption.KEY_FILE)) {
            throw invalidUri("a key password is specified without keyFile");
        }
        return file == null ? () -> password : secretFile(UriOption.KEY_PASSWORD_FILE, file)::read;
    }

    private static boolean parseBoolean(UriOption option, String text) {
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "yes", "true", "on", "1" -> true;
            case "no", "false", "off", "0" -> false;
            default -> throw invalidUri("option " + option + " is " + printable(text) + "; expected yes or no");
        };
    }

    private static Tls parseTls(Map<UriOption, String> options) {
        String verify = options.getOrDefault(UriOption.VERIFY_PEER, "full").toUpperCase(Locale.ROOT);
        if (!Set.of("FULL", "CA", "NONE").contains(verify)) {
            throw invalidUri("option verifyPeer is " + printable(options.getOrDefault(UriOption.VERIFY_PEER, verify))
                    + "; expected full, ca or none");
        }
        return new Tls(
                SslVerifyMode.valueOf(verify),
                file(options, UriOption.CA_FILE),
                file(options, UriOption.CERT_FILE),
                file(options, UriOption.KEY_FILE));
    }

    private static @Nullable Path file(Map<UriOption, String> options, UriOption option) {
        String name = options.get(option);
        try {
            // Like Path.of, but expands a leading ~.
            return name == null ? null : TypedPath.of(name);
        } catch (InvalidPathException e) {
            throw new IllegalArgumentException(option + " is not a valid file name: " + e.getReason(), e);
        }
    }

    private static String percentDecode(String text, String part) {
        // Not URLDecoder: it turns + into a space, and passwords do contain +
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        byte[] out = new byte[bytes.length];
        int length = 0;
        for (int i = 0; i < bytes.length; i++) {
            if (bytes[i] == '%') {
                int high = i + 2 < bytes.length ? Character.digit(bytes[i + 1], 16) : -1;
                int low = i + 2 < bytes.length ? Character.digit(bytes[i + 2], 16) : -1;
                if (high < 0 || low < 0) {
                    throw invalidUri(
                            "a % in the " + part + " is not followed by two hexadecimal digits; write % as %25");
                }
                out[length++] = (byte) (high << 4 | low);
                i += 2;
            } else {
                out[length++] = bytes[i];
            }
        }
        return new String(out, 0, length, StandardCharsets.UTF_8);
    }

    private static String before(String text, char delimiter) {
        int at = text.indexOf(delimiter);
        return at < 0 ? text : text.substring(0, at);
    }

    private static String after(String text, char delimiter) {
        int at = text.indexOf(delimiter);
        return at < 0 ? "" : text.substring(at + 1);
    }

    /** Short and without control characters, for a message. */
    private static String printable(String text) {
        String clean = text.replaceAll("\\p{Cntrl}", "?");
        return "'" + (clean.length() > 60 ? clean.substring(0, 60) + "…" : clean) + "'";
    }

    private static IllegalArgumentException invalidUri(String reason) {
        return new IllegalArgumentException("Invalid Redis URI: " + reason);
    }

    public static String format(Deployment deployment, Login login, Login sentinelLogin) {
        StringBuilder text = new StringBuilder(deployment.tls() == null ? "redis" : "rediss");
        if (deployment.mode() != Deployment.Mode.STANDALONE) {
            text.append('-').append(deployment.mode().name().toLowerCase(Locale.ROOT));
        }
        text.append("://");
        if (login.hasPassword()) {
            text.append(deployment.username() == null ? "" : deployment.username())
                    .append(":***@");
        }
        StringJoiner hosts = new StringJoiner(",");
        deployment.seeds().forEach(seed -> hosts.add(seed.toString()));
        text.append(hosts);
        if (deployment.database() != 0) {
            text.append('/').append(deployment.database());
        }
        StringJoiner options = new StringJoiner("&", "?", "").setEmptyValue("");
        addIfNotDefault(options, UriOption.TIMEOUT, deployment.timeout(), TimeoutDefaults.TIMEOUT);
        addIfNotDefault(options, UriOption.SOCKET_TIMEOUT, deployment.socketTimeout(), TimeoutDefaults.SOCKET_TIMEOUT);
        addIfNotDefault(
                options, UriOption.CONNECT_TIMEOUT, deployment.connectTimeout(), TimeoutDefaults.CONNECT_TIMEOUT);
        addIfNotDefault(
                options,
                UriOption.KEEP_ALIVE_TIMEOUT,
                deployment.keepAliveTimeout(),
                TimeoutDefaults.KEEP_ALIVE_TIMEOUT);
        if (sentinelLogin.hasPassword()) {
            if (deployment.sentinelUsername() != null) {
                options.add("sentinelUsername=" + deployment.sentinelUsername());
            }
            options.add("sentinelPassword=***");
        }
        if ((deployment.sentinelTls() == null) != (deployment.tls() == null)) {
            options.add("sentinelTls=" + (deployment.sentinelTls() == null ? "no" : "yes"));
        }
        if (!deployment.holdWhenIsolated()) {
            options.add("holdWhenIsolated=no");
        }
        if (deployment.clientName() != null) {
            options.add("clientName=" + deployment.clientName());
        }
        text.append(options);
        if (deployment.primaryName() != null) {
            text.append('#').append(deployment.primaryName());
        }
        return text.toString();
    }

    private static void addIfNotDefault(StringJoiner options, UriOption name, Duration value, Duration defaultValue) {
        if (!value.equals(defaultValue)) {
            options.add(name + "=" + value.toMillis() + "ms");
        }
    }
}
