package dev.lockstep.topology.internal.config;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.Failures;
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
 * @param isApplicationProvided whether the application wrote the provider, which may then fail or never answer
 */
@SuppressWarnings("deprecation") // the oldest supported Lettuce has no replacement
public record Credentials(RedisCredentialsProvider provider, boolean isApplicationProvided) {

    /** The application's provider gave no credentials. It has no cause, because messages show the innermost exception. */
    public static final class Failure extends Failures.ConnectionFailed {
        Failure(Message message) {
            super(message, null);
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

    /** Reads the file off the calling event loop, since the read may block, for example on a network file system. */
    static Credentials from(PasswordFile file) {
        return new Credentials(
                () -> file.mayChange()
                        ? Mono.fromCallable(file::read).subscribeOn(Schedulers.boundedElastic())
                        : Mono.just(file.cached()),
                false);
    }

    /**
     * A copy that omits the user name {@code default}, because Redis 5 and proxies reject an AUTH with a user name. For HELLO, Lettuce adds
     * that name itself.
     */
    Credentials withoutDefaultUser() {
        if (isApplicationProvided) {
            return this;
        }
        return provider instanceof StaticCredentialsProvider fixed
                ? new Credentials(
                        new StaticCredentialsProvider(withoutDefaultUser(fixed.resolveCredentialsNow())), false)
                : new Credentials(() -> provider.resolveCredentials().map(Credentials::withoutDefaultUser), false);
    }

    private static RedisCredentials withoutDefaultUser(RedisCredentials credentials) {
        return "default".equals(credentials.getUsername())
                ? RedisCredentials.just(null, credentials.getPassword())
                : credentials;
    }

    public static Credentials fromApplication(RedisCredentialsProvider provider) {
        return new Credentials(provider, true);
    }

    /** Whether the provider keeps sending new credentials. Lettuce then logs in again on each open connection. */
    boolean supportsStreaming() {
        return provider.supportsStreaming();
    }

    /** A provider that answers or fails before the connection times out, so that the error names it and not the server. */
    public RedisCredentialsProvider withTimeout(Duration connectTimeout) {
        return isApplicationProvided
                ? new TimeLimitedProvider(
                        provider, connectTimeout.multipliedBy(9).dividedBy(10))
                : provider;
    }

    public CompletableFuture<RedisCredentials> resolve(Duration connectTimeout) {
        return withTimeout(connectTimeout).resolveCredentials().toFuture();
    }

    RedisURI.Builder addTo(RedisURI.Builder uri, Duration connectTimeout) {
        return uri.withAuthentication(withTimeout(connectTimeout));
    }

    /** Hides the provider's streaming support, so that connections to this URI authenticate only when they open. */
    public static void disableRenewal(RedisURI uri) {
        RedisCredentialsProvider provider = uri.getCredentialsProvider();
        uri.setCredentialsProvider(() -> provider.resolveCredentials());
    }

    private record TimeLimitedProvider(RedisCredentialsProvider provider, Duration timeout)
            implements RedisCredentialsProvider {

        @Override
        public Mono<RedisCredentials> resolveCredentials() {
            return Mono.defer(provider::resolveCredentials)
                    .timeout(timeout)
                    .onErrorMap(this::failure)
                    .switchIfEmpty(Mono.error(() -> new Failure(Message.of("topology.credentials.none"))));
        }

        private Failure failure(Throwable cause) {
            Failure failure = new Failure(
                    cause instanceof TimeoutException
                            ? Message.of("topology.credentials.timeout", timeout.toMillis())
                            : Message.of("topology.credentials.failed", cause));
            failure.addSuppressed(cause);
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
