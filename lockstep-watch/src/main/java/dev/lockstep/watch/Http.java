package dev.lockstep.watch;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URISyntaxException;
import java.time.Duration;

/** Calls to the addresses that the user named. It uses the JDK's older client, which starts no threads. */
final class Http {

    private Http() {}

    /**
     * Reads an address. No message repeats it, because the address of a webhook is often its secret.
     *
     * @param what names the address in a message
     */
    static URI address(String text, String what) {
        try {
            URI uri = new URI(text.strip());
            boolean isHttp = "http".equalsIgnoreCase(uri.getScheme()) || "https".equalsIgnoreCase(uri.getScheme());
            if (isHttp
                    && uri.getRawAuthority() != null
                    && !uri.getRawAuthority().contains("@")) {
                return uri;
            }
        } catch (URISyntaxException malformed) {
            // refused below
        }
        throw new IllegalArgumentException(
                what + " is malformed. Expected http://HOST:PORT or https://HOST/PATH, without a user or spaces");
    }

    /** Follows no redirect, which could carry a token to another host. */
    static HttpURLConnection open(URI uri, Duration timeout) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection();
        connection.setConnectTimeout((int) timeout.toMillis());
        connection.setReadTimeout((int) timeout.toMillis());
        connection.setInstanceFollowRedirects(false);
        return connection;
    }
}
