package dev.lockstep.watch.internal.io;

import java.io.IOException;
import java.net.Authenticator;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.URI;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The proxy that {@code HTTPS_PROXY} or {@code HTTP_PROXY} names. The JDK does not read these variables. */
public record HttpProxy(String host, int port, @Nullable UrlCredentials login) {

    private static final String IPV4 = "\\d{1,3}(?:\\.\\d{1,3}){3}";
    private static final Pattern CIDR = Pattern.compile("(" + IPV4 + ")/([12]?\\d|3[0-2])");

    /** Null if the call goes straight to its target. */
    public static @Nullable HttpProxy of(URI target, Map<String, String> environment) {
        String variable = target.getScheme().toUpperCase(Locale.ROOT) + "_PROXY";
        String value = readVariable(variable, environment);
        if (value.isEmpty()
                || Arrays.stream(readVariable("NO_PROXY", environment).split("[,\\s]+"))
                        .anyMatch(entry -> matchesNoProxyEntry(entry, target))) {
            return null;
        }
        String url = value.contains("://") ? value : "http://" + value;
        if (!url.startsWith("http://")) {
            throw new IllegalArgumentException("Unsupported proxy type in " + variable + ": expected http://HOST:PORT");
        }
        URI uri = Http.parseUrl(UrlCredentials.stripFrom(url), variable);
        UrlCredentials login = UrlCredentials.parse(url);
        if (login != null) {
            // By default the JDK withholds a login from the proxy of an HTTPS call. It reads this before its first
            // call.
            System.getProperties().putIfAbsent("jdk.http.auth.tunneling.disabledSchemes", "");
        }
        return new HttpProxy(host(uri), port(uri), login);
    }

    private static String readVariable(String variable, Map<String, String> environment) {
        String lower = environment.getOrDefault(variable.toLowerCase(Locale.ROOT), "");
        return (lower.isBlank() ? environment.getOrDefault(variable, "") : lower).strip();
    }

    private static boolean matchesNoProxyEntry(String entry, URI target) {
        String host = host(target).replaceAll("[\\[\\]]", "");
        Matcher network = CIDR.matcher(entry);
        if (network.matches()) {
            int hostBits = 32 - Integer.parseInt(network.group(2));
            return host.matches(IPV4) && ipv4ToLong(host) >> hostBits == ipv4ToLong(network.group(1)) >> hostBits;
        }
        String name = entry.toLowerCase(Locale.ROOT).replaceAll("^\\*?\\.|[\\[\\]]", "");
        return name.equals("*")
                || ("." + host).endsWith("." + name)
                || ("." + host + ":" + port(target)).endsWith("." + name);
    }

    private static long ipv4ToLong(String address) {
        return Arrays.stream(address.split("\\.")).mapToLong(Long::parseLong).reduce(0, (high, low) -> high << 8 | low);
    }

    /** From the authority, because {@link URI} sees no host in a name with an underscore, as Compose makes them. */
    private static String host(URI uri) {
        return uri.getRawAuthority().replaceFirst(":\\d*$", "").toLowerCase(Locale.ROOT);
    }

    private static int port(URI uri) {
        String digits = uri.getRawAuthority().substring(host(uri).length()).replace(":", "");
        if (!digits.isEmpty()) {
            return Integer.parseInt(digits);
        }
        return uri.getScheme().equalsIgnoreCase("https") ? 443 : 80;
    }

    HttpURLConnection open(URI target) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) target.toURL()
                .openConnection(new Proxy(Proxy.Type.HTTP, InetSocketAddress.createUnresolved(host, port)));
        UrlCredentials credentials = login;
        if (credentials != null && target.getScheme().equalsIgnoreCase("http")) {
            connection.setRequestProperty("Proxy-Authorization", credentials.basicAuthHeader());
        } else if (credentials != null) {
            connection.setAuthenticator(new Authenticator() {
                private boolean attempted;

                // Only once, or the JDK would present a wrong password twenty times.
                @Override
                protected @Nullable PasswordAuthentication getPasswordAuthentication() {
                    if (attempted || getRequestorType() != RequestorType.PROXY) {
                        return null;
                    }
                    attempted = true;
                    return new PasswordAuthentication(
                            credentials.user(), credentials.password().toCharArray());
                }
            });
        }
        return connection;
    }

    @Override
    public String toString() {
        return host + ":" + port;
    }
}
