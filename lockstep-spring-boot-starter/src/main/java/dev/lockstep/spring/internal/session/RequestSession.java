package dev.lockstep.spring.internal.session;

import dev.lockstep.client.Session;
import dev.lockstep.spring.internal.connection.ViewConnections;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * The read-your-writes session of one HTTP request, across all connection factories.
 *
 * <p>Reads use only servers that have reached the positions in the request's token. After a write, the response carries an updated token.
 *
 * <p>Costs nothing until the request calls Redis. Thread-safe.
 */
public final class RequestSession {

    public static final String HEADER = "Lockstep-Session";
    static final String COOKIE = "LOCKSTEP";

    /** The key of this object in the request's attributes, and in Reactor's context. */
    public static final String KEY = RequestSession.class.getName();

    private static final Logger log = LoggerFactory.getLogger(RequestSession.class);
    private static final AtomicBoolean LENGTH_WARNING_LOGGED = new AtomicBoolean();
    private static final ThreadLocal<@Nullable RequestSession> CURRENT = new ThreadLocal<>();

    private final Supplier<SessionFactories> factoriesSupplier;

    private final @Nullable String incomingToken;
    /** One local session for each factory that this request has used. It starts from its deployment's parts, and advances with each call. */
    private final Map<TokenPartMatcher, FactorySession> sessions = new LinkedHashMap<>();

    /** The parts received from other processes. Those that no local session continues are passed on unchanged. */
    private final Set<TokenPart> parts = new LinkedHashSet<>();

    private @Nullable SessionFactories factories;
    /** Whether a service that this request called has returned a token, which it does only after a write. */
    private boolean downstreamHasWritten;

    private CompletableFuture<?> pendingCalls = CompletableFuture.completedFuture(null);

    /** @param token as the request brought it, from an untrusted source; null if it brought none */
    public RequestSession(Supplier<SessionFactories> factoriesSupplier, @Nullable String token) {
        this.factoriesSupplier = factoriesSupplier;
        this.incomingToken = token;
    }

    /** On first use, finds the factories and parses the request's token. */
    private synchronized SessionFactories ensureInitialized() {
        if (factories == null) {
            factories = factoriesSupplier.get();
            parts.addAll(parseToken(incomingToken, factories));
        }
        return factories;
    }

    /**
     * Splits a token into its parts; empty if it is missing. A part without a deployment ID comes from a sender that tracked
     * only one factory, and is assigned to this application's deployments here.
     */
    private static List<TokenPart> parseToken(@Nullable String token, SessionFactories factories) {
        if (token == null || token.isBlank()) {
            return List.of();
        }
        try {
            return TokenCodec.decode(token).stream()
                    .flatMap(part -> part.deploymentId().equals(TokenPart.NO_DEPLOYMENT_ID)
                            ? factories.resolveUnidentified(part).stream()
                            : Stream.of(part))
                    .toList();
        } catch (IllegalArgumentException e) {
            log.debug("A request's session token is invalid, so its reads go to the primaries: {}", e.getMessage());
            return List.of(TokenPart.UNREADABLE);
        }
    }

    /** The session of this thread's request; null if there is none. */
    public static @Nullable RequestSession current() {
        return CURRENT.get();
    }

    /** Binds the request to this thread until {@link #unbindFromThread}. */
    public void bindToThread() {
        CURRENT.set(this);
    }

    public static void unbindFromThread() {
        CURRENT.remove();
    }

    public synchronized Session session(TokenPartMatcher factory) {
        return sessionFor(factory).session();
    }

    public synchronized ViewConnections connections(TokenPartMatcher factory) {
        return sessionFor(factory).connections();
    }

    private FactorySession sessionFor(TokenPartMatcher factory) {
        FactorySession session = sessions.computeIfAbsent(factory, FactorySession::new);
        if (!session.isTokenApplied()) {
            session.applyToken(parts, ensureInitialized());
        }
        return session;
    }

    /** Merges the token that another service returned to a call of this request, so that later reads see that service's writes. */
    public synchronized void mergeResponseToken(@Nullable String sentToken, @Nullable String receivedToken) {
        SessionFactories allFactories = ensureInitialized();
        List<TokenPart> receivedParts = parseToken(receivedToken, allFactories);
        if (receivedParts.isEmpty()) {
            return;
        }
        // The received parts supersede the sent parts, but not parts that a parallel call has added meanwhile. A
        // primary-only part supersedes nothing.
        for (TokenPart old : parseToken(sentToken, allFactories)) {
            if (receivedParts.stream()
                    .anyMatch(part -> part.deploymentId().equals(old.deploymentId()) && !part.isPrimaryOnly())) {
                parts.removeIf(old::isEquivalentTo);
            }
        }
        receivedParts.stream()
                .filter(part -> parts.stream().noneMatch(part::isEquivalentTo))
                .forEachOrdered(parts::add);
        downstreamHasWritten = true;
        sessions.values().forEach(session -> session.applyToken(parts, allFactories));
    }

    /** The received parts, updated with this request's own positions; null if there is nothing to pass on. May wait for a server. */
    public @Nullable String token() {
        ensureInitialized();
        List<TokenPart> allParts;
        Map<FactorySession, List<TokenPart>> appliedBySession = new LinkedHashMap<>();
        synchronized (this) {
            allParts = new ArrayList<>(parts);
            sessions.values().forEach(session -> appliedBySession.put(session, session.appliedParts()));
        }
        // Not under the lock: currentPart() may wait for a reply, and the I/O thread may need the lock.
        List<TokenPart> localParts = new ArrayList<>();
        appliedBySession.forEach((session, applied) -> {
            TokenPart currentPart = session.currentPart();
            if (currentPart == null) { // no positions: only the demand to read from the primary is worth passing on
                allParts.removeIf(part -> applied.contains(part) && !part.isPrimaryOnly());
                return;
            }
            if (!currentPart.isPrimaryOnly()) { // its positions include those from which the session started
                allParts.removeIf(applied::contains);
            }
            localParts.add(currentPart);
        });
        allParts.remove(TokenPart.UNREADABLE);
        allParts.removeAll(localParts); // avoids duplicates
        allParts.addAll(localParts);
        return allParts.isEmpty() ? null : TokenCodec.encode(allParts, RequestSession::warnOfLengthOnce);
    }

    private static void warnOfLengthOnce() {
        if (!LENGTH_WARNING_LOGGED.getAndSet(true)) {
            log.warn(
                    "The read-your-writes token would exceed {} characters, so it omits the largest Redis clusters."
                            + " On those clusters, this user's reads go to the primaries instead of the replicas. Make sure"
                            + " that the primaries can handle the load",
                    TokenCodec.MAX_LENGTH);
        }
    }

    /** Completes when the request's fire-and-forget Redis calls have ended. */
    synchronized CompletableFuture<?> pendingCalls() {
        return pendingCalls;
    }

    /** Wraps a call so that {@link #pendingCalls} waits for it. */
    public Publisher<?> trackPending(Publisher<?> call) {
        CompletableFuture<Void> end = new CompletableFuture<>();
        synchronized (this) {
            pendingCalls = pendingCalls.isDone() ? end : CompletableFuture.allOf(pendingCalls, end);
        }
        return call instanceof Mono<?> mono
                ? mono.doFinally(signal -> end.complete(null))
                : Flux.from(call).doFinally(signal -> end.complete(null));
    }

    /** The token for the user; null unless something was written. */
    @Nullable
    String tokenIfWritten() {
        return hasWritten() ? token() : null;
    }

    private synchronized boolean hasWritten() {
        return downstreamHasWritten
                || sessions.values().stream()
                        .anyMatch(factorySession -> factorySession.session().hasWritten());
    }
}
