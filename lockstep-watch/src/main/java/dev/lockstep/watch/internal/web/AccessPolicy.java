package dev.lockstep.watch.internal.web;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.watch.internal.io.Http;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.security.MessageDigest;
import java.util.Base64;
import java.util.Locale;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A web server's listen address, and the checks of each request's Host and Authorization headers. */
public final class AccessPolicy {

    private static final Logger LOG = LoggerFactory.getLogger(AccessPolicy.class);
    private static final Pattern ADDRESS = Pattern.compile("(?:(\\[[^\\]]+]|[^:/\\s]*):)?(\\d{1,5})");
    private static final Pattern LOOPBACK_HOST = Pattern.compile("(localhost|127(\\.\\d{1,3}){3}|\\[::1])(:\\d+)?");
    private static final Pattern TOKEN = Pattern.compile("[!-~]{16,512}");

    private final InetSocketAddress address;
    private final @Nullable Supplier<String> tokenSource;
    private volatile @Nullable String token;
    private volatile @Nullable String lastWarning;

    private AccessPolicy(InetSocketAddress address, @Nullable String token, @Nullable Supplier<String> tokenSource) {
        this.address = address;
        this.token = token;
        this.tokenSource = tokenSource;
    }

    /** Validates the arguments of {@code Access.of}. */
    public static AccessPolicy of(String listen, @Nullable String token) {
        Matcher parts = ADDRESS.matcher(listen.strip());
        if (!parts.matches() || Integer.parseInt(parts.group(2)) > Http.LAST_PORT) {
            throw new IllegalArgumentException("Invalid listen address '" + listen
                    + "': expected PORT or HOST:PORT, such as 9640 or 0.0.0.0:9640");
        }
        InetAddress host = resolve(parts.group(1));
        if (token == null && !host.isLoopbackAddress()) {
            throw new IllegalArgumentException("Listening on " + listen + " requires a token, because other machines"
                    + " can reach that address. Specify --token-file, or listen on 127.0.0.1");
        }
        return new AccessPolicy(
                new InetSocketAddress(host, Integer.parseInt(parts.group(2))),
                token == null ? null : validateToken(token),
                null);
    }

    /** As {@link #of}, but reloads the token for each request. */
    public static AccessPolicy withChangingToken(String listen, Supplier<String> tokenSource) {
        AccessPolicy first = of(listen, tokenSource.get());
        return new AccessPolicy(first.address, first.token, tokenSource);
    }

    /** Returns the token if a header can carry it, and it is too long to be guessed. */
    private static String validateToken(String token) {
        if (!TOKEN.matcher(token).matches()) {
            throw new IllegalArgumentException("Invalid token (length " + token.length()
                    + "): expected 16 to 512 ASCII characters without spaces. Generate one with: openssl rand -hex 16");
        }
        return token;
    }

    private static InetAddress resolve(@Nullable String host) {
        try {
            return InetAddress.getByName(host == null ? "127.0.0.1" : host.isEmpty() ? "0.0.0.0" : host);
        } catch (UnknownHostException e) {
            throw new IllegalArgumentException(
                    "Cannot resolve listen host " + host + ": expected a name or address of this machine", e);
        }
    }

    public @Nullable String token() {
        if (tokenSource != null) {
            try {
                token = validateToken(tokenSource.get());
                lastWarning = null;
            } catch (IllegalArgumentException e) {
                String message = String.valueOf(e.getMessage());
                if (!message.equals(lastWarning)) {
                    lastWarning = message;
                    LOG.warn("The previous token remains in use, because the new one cannot be loaded. {}", message);
                }
            }
        }
        return token;
    }

    InetSocketAddress address() {
        return address;
    }

    /** Checks the Host header. Without a token it must name this machine, to prevent DNS rebinding. */
    boolean isHostAllowed(@Nullable String host) {
        return token != null
                || host == null
                || LOOPBACK_HOST.matcher(host.toLowerCase(Locale.ROOT)).matches()
                || host.replaceFirst(":\\d+$", "").equalsIgnoreCase(address.getHostString());
    }

    /** Whether the header has the token: as a bearer token, or as the password that a browser asks for. */
    boolean isAuthorized(@Nullable String authorization) {
        String expected = token();
        return expected == null
                || (authorization != null
                        && MessageDigest.isEqual(
                                expected.getBytes(UTF_8),
                                extractToken(authorization).getBytes(UTF_8)));
    }

    private static String extractToken(String authorization) {
        String[] words = authorization.strip().split("\\s+", 2);
        if (words.length == 2 && words[0].equalsIgnoreCase("Basic")) {
            try {
                String login = new String(Base64.getDecoder().decode(words[1]), UTF_8);
                return login.substring(login.indexOf(':') + 1);
            } catch (IllegalArgumentException malformed) {
                return "";
            }
        }
        return words.length == 2 && words[0].equalsIgnoreCase("Bearer") ? words[1] : "";
    }
}
