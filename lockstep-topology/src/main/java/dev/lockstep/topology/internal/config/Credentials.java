package dev.lockstep.topology.internal.config;

import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.RedisURI;
import io.lettuce.core.StaticCredentialsProvider;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * Gives the user and password for each new connection. Only this class calls Lettuce's reactive provider, which Lettuce 8 removes.
 *
 * @param isForeign whether the application wrote the provider, which may then fail or never answer
 */
@SuppressWarnings("deprecation") // the oldest supported Lettuce has no replacement
public record Credentials(RedisCredentialsProvider provider, boolean isForeign) {

    /** The application's provider gave no credentials. It has no cause, because messages show the innermost exception. */
    public static final class Failure extends RedisConnectionException {
        Failure(String text) {
            super(text);
        }
    }

    /** @param password null if the client sends no password */
    static Credentials fixed(@Nullable String username, @Nullable String password) {
        return new Credentials(
                password == null
                        ? new StaticCredentialsProvider(null, null)
                        : new StaticCredentialsProvider(
                                username == null ? "default" : username, password.toCharArray()),
                false);
    }

    /** Reads on a thread that may wait: event loops ask, and the file may be on another machine. */
    static Credentials from(PasswordFile file) {
        return new Credentials(
                () -> file.mayChange()
                        ? Mono.fromCallable(file::read).subscribeOn(Schedulers.boundedElastic())
                        : Mono.just(file.known()),
                false);
    }

    /** Redis 5 and proxies refuse an AUTH that names a user, also the default one. HELLO names that user by itself. */
    Credentials withoutDefaultUser() {
        if (isForeign) {
            return this;
        }
        return provider instanceof StaticCredentialsProvider fixed
                ? new Credentials(
                        new StaticCredentialsProvider(withoutDefaultUser(fixed.resolveCredentialsNow())), false)
                : new Credentials(() -> provider.resolveCredentials().map(Credentials::withoutDefaultUser), false);
    }

    private static RedisCredentials withoutDefaultUser(RedisCredentials given) {
        return "default".equals(given.getUsername()) ? RedisCredentials.just(null, given.getPassword()) : given;
    }

    public static Credentials foreign(RedisCredentialsProvider provider) {
        return new Credentials(provider, true);
    }

    /** Whether the provider keeps sending new credentials. Lettuce then logs in again on each open connection. */
    boolean areRenewed() {
        try {
            return provider.supportsStreaming();
        } catch (NoSuchMethodError e) {
            return false; // Lettuce before 6.6
        }
    }

    /** A provider that answers or fails before the connection times out, so that the error names it and not the server. */
    public RedisCredentialsProvider within(Duration connectTimeout) {
        return isForeign ? new Bounded(provider, connectTimeout.multipliedBy(9).dividedBy(10)) : provider;
    }

    public CompletableFuture<RedisCredentials> resolve(Duration connectTimeout) {
        return within(connectTimeout).resolveCredentials().toFuture();
    }

    RedisURI.Builder addTo(RedisURI.Builder uri, Duration connectTimeout) {
        return uri.withAuthentication(within(connectTimeout));
    }

    /** Connections to this URI authenticate only when they open. */
    public static void neverRenew(RedisURI uri) {
        RedisCredentialsProvider provider = uri.getCredentialsProvider();
        uri.setCredentialsProvider(() -> provider.resolveCredentials());
    }

    private record Bounded(RedisCredentialsProvider provider, Duration patience) implements RedisCredentialsProvider {

        @Override
        public Mono<RedisCredentials> resolveCredentials() {
            return Mono.defer(provider::resolveCredentials)
                    .timeout(patience)
                    .onErrorMap(this::failure)
                    .switchIfEmpty(Mono.error(() -> new Failure("the provider of credentials gave none")));
        }

        private Failure failure(Throwable why) {
            Failure failure = new Failure(
                    why instanceof TimeoutException
                            ? "the provider of credentials gave none within " + patience.toMillis()
                                    + " ms; have it keep them, or give a longer connectTimeout"
                            : "the provider of credentials failed (" + why + ")");
            failure.addSuppressed(why);
            return failure;
        }

        @Override
        public boolean supportsStreaming() {
            return provider.supportsStreaming();
        }

        @Override
        public Flux<RedisCredentials> credentials() {
            return provider.credentials();
        }
    }
}
