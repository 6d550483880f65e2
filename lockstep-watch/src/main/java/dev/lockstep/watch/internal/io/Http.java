package dev.lockstep.watch.internal.io;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.URISyntaxException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** HTTP requests to user-configured URLs. Uses {@link HttpURLConnection}, which is lighter than the JDK's newer client. */
public final class Http {

    public static final int LAST_PORT = 65_535;

    private static final int MAX_BODY_BYTES = 1 << 20;

    private Http() {}

    /**
     * Parses an HTTP(S) URL. Error messages never quote it, because a webhook's URL is often secret.
     *
     * @param description names the URL in error messages
     */
    public static URI parseUrl(String text, String description) {
        try {
            URI uri = new URI(text.strip());
            boolean isHttp = "http".equalsIgnoreCase(uri.getScheme()) || "https".equalsIgnoreCase(uri.getScheme());
            if (isHttp && uri.getPort() <= LAST_PORT && uri.getRawAuthority() != null) {
                if (uri.getRawAuthority().contains("@")) {
                    throw new IllegalArgumentException(description + " must not contain a username or password");
                }
                return uri;
            }
        } catch (URISyntaxException malformed) {
            // refused below
        }
        throw new IllegalArgumentException(
                description + " is malformed: expected http://HOST:PORT or https://HOST/PATH, without spaces");
    }

    /** Sends a GET, and stops reading the body after about {@code MAX_BODY_BYTES}. The body is empty unless the status is 200. */
    public static HttpReply get(URI uri, @Nullable String token, Duration timeout) throws IOException {
        HttpURLConnection connection = open(uri, null, timeout);
        if (token != null) {
            connection.setRequestProperty("Authorization", "Bearer " + token);
        }
        int status = awaitStatus(connection, timeout);
        if (status != HttpURLConnection.HTTP_OK) {
            connection.disconnect();
            return new HttpReply(status, "", new byte[0]);
        }
        return new HttpReply(status, "", readBody(connection.getInputStream(), System.nanoTime() + timeout.toNanos()));
    }

    /**
     * The answer to a POST.
     *
     * @param retryAfter the header of that name
     */
    public record Response(
            int status, String body, @Nullable String retryAfter) {}

    /**
     * Sends JSON.
     *
     * @throws ConnectException if nothing was sent; its cause says why
     */
    public static Response post(
            URI uri, Map<String, String> headers, byte[] json, @Nullable HttpProxy proxy, Duration timeout)
            throws IOException {
        HttpURLConnection connection = open(uri, proxy, timeout);
        try {
            connection.setRequestMethod("POST");
            connection.setRequestProperty("Content-Type", "application/json");
            headers.forEach(connection::setRequestProperty);
            connection.setDoOutput(true);
            connection.setFixedLengthStreamingMode(json.length);
            connect(connection);
            try (OutputStream out = connection.getOutputStream()) {
                out.write(json);
            }
            int status = awaitStatus(connection, timeout);
            String retryAfter = connection.getHeaderField("Retry-After");
            return new Response(status, readText(connection, status, timeout), retryAfter);
        } finally {
            connection.disconnect();
        }
    }

    private static void connect(HttpURLConnection connection) throws ConnectException {
        try {
            connection.connect();
        } catch (IOException e) {
            ConnectException failure = new ConnectException();
            failure.initCause(e);
            throw failure;
        }
    }

    /** Reads the response body; empty if reading fails, since the status alone may show success. */
    private static String readText(HttpURLConnection connection, int status, Duration timeout) {
        try {
            InputStream in = status < HttpURLConnection.HTTP_BAD_REQUEST
                    ? connection.getInputStream()
                    : connection.getErrorStream();
            return in == null ? "" : new String(readBody(in, System.nanoTime() + timeout.toNanos()), UTF_8).strip();
        } catch (IOException brokenOff) {
            return "";
        }
    }

    /** Follows no redirect, which could carry a token to another host. */
    private static HttpURLConnection open(URI uri, @Nullable HttpProxy proxy, Duration timeout) throws IOException {
        HttpURLConnection connection =
                proxy == null ? (HttpURLConnection) uri.toURL().openConnection() : proxy.open(uri);
        connection.setConnectTimeout((int) timeout.toMillis());
        connection.setReadTimeout((int) timeout.toMillis());
        connection.setInstanceFollowRedirects(false);
        return connection;
    }

    /**
     * Waits for the status code within an overall timeout. The JDK's timeout applies per read, so a slowly responding server could
     * otherwise block the caller indefinitely.
     */
    private static int awaitStatus(HttpURLConnection connection, Duration timeout) throws IOException {
        connection.connect();
        CompletableFuture<Boolean> expired = new CompletableFuture<>();
        var _ = expired.completeOnTimeout(true, timeout.toMillis(), TimeUnit.MILLISECONDS)
                .thenAccept(isExpired -> {
                    if (isExpired) {
                        connection.disconnect();
                    }
                });
        try {
            int status = connection.getResponseCode();
            if (expired.complete(false)) {
                return status;
            }
        } catch (IOException | RuntimeException e) { // the JDK throws either if another thread disconnects
            if (expired.complete(false)) {
                throw e;
            }
        }
        throw timedOut();
    }

    private static byte[] readBody(InputStream in, long deadlineNanos) throws IOException {
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        byte[] part = new byte[4096];
        try (in) {
            for (int count = in.read(part); count >= 0 && body.size() < MAX_BODY_BYTES; count = in.read(part)) {
                body.write(part, 0, count);
                if (System.nanoTime() - deadlineNanos > 0) {
                    throw timedOut();
                }
            }
        }
        return body.toByteArray();
    }

    private static IOException timedOut() {
        return new SocketTimeoutException("HTTP response timed out");
    }
}
