package dev.lockstep.watch;

import dev.lockstep.watch.internal.web.AccessPolicy;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The listen address and access control of an HTTP server. A token is required unless it listens on a loopback address. */
public final class Access {

    final AccessPolicy policy;

    private Access(AccessPolicy policy) {
        this.policy = policy;
    }

    /**
     * Validates a listen address and a token.
     *
     * @param listen {@code PORT} for 127.0.0.1, {@code HOST:PORT}, or {@code :PORT} for all addresses. Port 0 picks a free port
     * @param token the token that each request must present; null for none
     * @throws IllegalArgumentException if either is malformed, or if a non-loopback address has no token
     */
    public static Access of(String listen, @Nullable String token) {
        return new Access(AccessPolicy.of(listen, token));
    }

    /**
     * As {@link #of}, with a token that is read again for each request. While the source has no valid token, for example because its file
     * is being written, the previous token stays in use.
     *
     * @param tokenSource throws IllegalArgumentException if it has no token
     */
    public static Access withChangingToken(String listen, Supplier<String> tokenSource) {
        return new Access(AccessPolicy.withChangingToken(listen, tokenSource));
    }
}
