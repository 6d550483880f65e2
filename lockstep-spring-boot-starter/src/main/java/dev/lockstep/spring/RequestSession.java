package dev.lockstep.spring;

import dev.lockstep.client.Session;
import dev.lockstep.client.SessionToken;
import io.lettuce.core.RedisException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * What the user of one request has seen, here and in other processes: the calls that are made for the request see it, too.
 *
 * <p>Costs nothing until the request calls Redis. Thread-safe.
 */
final class RequestSession {

    static final String HEADER = "Lockstep-Session";
    static final String COOKIE = "LOCKSTEP";

    /** In the request's attributes, and in Reactor's context. */
    static final String KEY = RequestSession.class.getName();

    private static final Logger log = LoggerFactory.getLogger(RequestSession.class);
    /** Browsers keep cookies of up to 4 KB, name and attributes included. */
    private static final int LONGEST = 3800;

    private static final ThreadLocal<@Nullable RequestSession> CURRENT = new ThreadLocal<>();

    private final LockstepConnectionFactory factory;
    private @Nullable SessionToken before;
    private @Nullable Session session;
    private @Nullable Connections connections;
    private @Nullable String told;
    private boolean judged;
    private CompletableFuture<?> unfinished = CompletableFuture.completedFuture(null);

    /** @param token as the request brought it, from whomever; null if it brought none */
    RequestSession(LockstepConnectionFactory factory, @Nullable String token) {
        this.factory = factory;
        this.before = read(token);
    }

    private static @Nullable SessionToken read(@Nullable String token) {
        if (token == null || token.length() > LONGEST) {
            return null;
        }
        try {
            return SessionToken.parse(token);
        } catch (IllegalArgumentException e) {
            log.debug("A request brought no session token: {}", e.getMessage());
            return null;
        }
    }

    /** That of the request for which this thread works; null if it works for none. */
    static @Nullable RequestSession current() {
        return CURRENT.get();
    }

    /** This thread works for the request until {@link #leave}. */
    void enter() {
        CURRENT.set(this);
    }

    static void leave() {
        CURRENT.remove();
    }

    @Nullable
    Session session(LockstepConnectionFactory of) {
        return factory == of ? session() : null;
    }

    Connections connections(LockstepConnectionFactory of) {
        return factory == of ? connections() : of.connections(of.lockstep().newJoinedSession(), false);
    }

    synchronized Session session() {
        connections();
        Session made = Objects.requireNonNull(session);
        if (!judged && isAnyServerKnown()) {
            judged = true;
            if (before != null) {
                made.continueFrom(before);
            }
        }
        return made;
    }

    private boolean isAnyServerKnown() {
        return !factory.lockstep().topology().shards().isEmpty();
    }

    synchronized Connections connections() {
        if (connections == null) {
            Session made = factory.lockstep().newJoinedSession();
            // While no server is known the token cannot be judged, and whoever did so would wait; then the primary
            // answers.
            judged = isAnyServerKnown();
            if (judged && before != null) {
                made.continueFrom(before);
            }
            session = made;
            connections = factory.connections(made, judged);
        }
        return connections;
    }

    /** Another process did something for this request, and its answer brought this token. */
    synchronized void take(@Nullable String token) {
        SessionToken seen = read(token);
        if (seen != null) {
            connections();
            if (session != null) {
                session.continueFrom(seen);
            }
            told = ""; // the user has to learn of it, too
        }
    }

    /** The token for another process that does something for this request; null if there is nothing to tell. */
    synchronized @Nullable String token() {
        if (session == null) {
            return before == null ? null : before.toString();
        }
        try {
            String token = session.token().toString();
            return token.contains("~") ? token : null;
        } catch (RedisException e) {
            log.debug("What a request has seen is not known yet: {}", e.getMessage());
            return null;
        }
    }

    /** Done when all calls have ended that were begun for the request without waiting for them. */
    synchronized CompletableFuture<?> unfinished() {
        return unfinished;
    }

    /** The same call, of which {@link #unfinished} knows. */
    Publisher<?> noted(Publisher<?> call) {
        CompletableFuture<Void> end = new CompletableFuture<>();
        synchronized (this) {
            unfinished = unfinished.isDone() ? end : CompletableFuture.allOf(unfinished, end);
        }
        return call instanceof Mono<?> one
                ? one.doFinally(signal -> end.complete(null))
                : Flux.from(call).doFinally(signal -> end.complete(null));
    }

    /** The token for the user; null unless something was written that he was not told of yet. */
    synchronized @Nullable String news() {
        if (session == null || !(session.hasWritten() || told != null)) {
            return null;
        }
        String token = token();
        if (token == null || token.equals(told)) {
            return null;
        }
        told = token;
        if (token.length() > LONGEST) {
            log.warn(
                    "The cluster has too many shards for a session token of {} characters in a cookie", token.length());
            return null;
        }
        return token;
    }
}
