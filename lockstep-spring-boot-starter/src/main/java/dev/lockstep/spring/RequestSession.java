package dev.lockstep.spring;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.Session;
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
    private static final AtomicBoolean TOLD_OF_LENGTH = new AtomicBoolean();
    private static final ThreadLocal<@Nullable RequestSession> CURRENT = new ThreadLocal<>();

    private final Supplier<SessionFactories> application;
    private final @Nullable String brought;
    private final Map<Lockstep, FactorySession> sessions = new LinkedHashMap<>();

    /** What other processes have reported. A part that no session here continues is passed on as it is. */
    private final Set<TokenPart> parts = new LinkedHashSet<>();

    private @Nullable SessionFactories factories;
    private boolean writtenElsewhere;
    private CompletableFuture<?> unfinished = CompletableFuture.completedFuture(null);

    /** @param token as the request brought it, from an untrusted source; null if it brought none */
    RequestSession(Supplier<SessionFactories> application, @Nullable String token) {
        this.application = application;
        this.brought = token;
    }

    /** Also reads the request's token, the first time. */
    private synchronized SessionFactories begun() {
        if (factories == null) {
            factories = application.get();
            parts.addAll(read(brought, factories));
        }
        return factories;
    }

    private static List<TokenPart> read(@Nullable String token, SessionFactories factories) {
        if (token == null || token.length() > TokenText.LONGEST) {
            return List.of();
        }
        try {
            return TokenText.read(token).stream()
                    .flatMap(part ->
                            part.servers().equals(TokenPart.UNNAMED) ? factories.named(part).stream() : Stream.of(part))
                    .toList();
        } catch (IllegalArgumentException e) {
            log.debug("A request brought no session token: {}", e.getMessage());
            return List.of();
        }
    }

    /** The session of this thread's request; null if there is none. */
    static @Nullable RequestSession current() {
        return CURRENT.get();
    }

    /** Binds the request to this thread until {@link #leave}. */
    void enter() {
        CURRENT.set(this);
    }

    static void leave() {
        CURRENT.remove();
    }

    synchronized Session session(LockstepConnectionFactory factory) {
        return with(factory).session();
    }

    synchronized Connections connections(LockstepConnectionFactory factory) {
        return with(factory).connections();
    }

    private FactorySession with(LockstepConnectionFactory factory) {
        FactorySession session = sessions.computeIfAbsent(factory.lockstep(), any -> new FactorySession(factory));
        if (!session.hasJudged()) {
            session.judge(parts, begun());
        }
        return session;
    }

    /** Merges the reply of another process, which got the token {@code sent} and answered with another. */
    synchronized void take(@Nullable String sent, @Nullable String answered) {
        SessionFactories all = begun();
        List<TokenPart> news = read(answered, all);
        if (news.isEmpty()) {
            return;
        }
        // The answer continues what was sent, but not what a parallel call has brought meanwhile.
        for (TokenPart old : read(sent, all)) {
            if (news.stream().anyMatch(part -> part.servers().equals(old.servers()) && !part.isUntold())) {
                parts.removeIf(old::saysTheSameAs);
            }
        }
        news.stream()
                .filter(part -> parts.stream().noneMatch(part::saysTheSameAs))
                .forEachOrdered(parts::add);
        writtenElsewhere = true;
        sessions.values().forEach(session -> session.judge(parts, all));
        SessionServers main = all.main();
        if (main != null && parts.stream().filter(main::own).count() > 1) {
            with(main.factory()); // joins them, since released pods read only one
        }
    }

    /** The token for another process that does something for this request; null if there is nothing to pass on. */
    @Nullable
    String token() {
        SessionServers main = begun().main();
        List<TokenPart> all;
        Map<FactorySession, List<TokenPart>> continued = new LinkedHashMap<>();
        FactorySession ofMain;
        synchronized (this) {
            all = new ArrayList<>(parts);
            sessions.values().forEach(session -> continued.put(session, session.taken()));
            ofMain = main == null ? null : sessions.get(main.factory().lockstep());
        }
        // Without the lock: the thread that brings a server's answer may need it.
        List<TokenPart> own = new ArrayList<>();
        continued.forEach((session, taken) -> {
            TokenPart seen = session.seen();
            if (seen == null || !seen.isUntold()) {
                all.removeIf(part -> taken.contains(part) && (seen != null || !part.isUntold()));
            }
            if (seen != null) {
                own.add(session == ofMain ? own.size() : 0, seen);
            }
        });
        all.removeAll(own);
        all.addAll(own);
        return all.isEmpty() ? null : text(all, main);
    }

    /** Released pods get the last part of the main servers. */
    private static String text(List<TokenPart> all, @Nullable SessionServers main) {
        TokenPart last = null;
        for (int i = all.size() - 1; main != null && last == null && i >= 0; i--) {
            if (!all.get(i).isUntold() && main.own(all.get(i))) {
                last = main.named(all.remove(i));
            }
        }
        return TokenText.write(all, last, RequestSession::tellOfLength);
    }

    private static void tellOfLength() {
        if (!TOLD_OF_LENGTH.getAndSet(true)) {
            log.warn(
                    "A session token has more shards than fit into {} characters. It leaves out the largest deployments, whose"
                            + " primaries then answer that user's reads. Make sure that they can take the load",
                    TokenText.LONGEST);
        }
    }

    /** Completes when all calls have ended that the request started without waiting for them. */
    synchronized CompletableFuture<?> unfinished() {
        return unfinished;
    }

    /** Wraps a call so that {@link #unfinished} waits for it. */
    Publisher<?> noted(Publisher<?> call) {
        CompletableFuture<Void> end = new CompletableFuture<>();
        synchronized (this) {
            unfinished = unfinished.isDone() ? end : CompletableFuture.allOf(unfinished, end);
        }
        return call instanceof Mono<?> one
                ? one.doFinally(signal -> end.complete(null))
                : Flux.from(call).doFinally(signal -> end.complete(null));
    }

    /** The token for the user; null unless something was written. */
    @Nullable
    String news() {
        return hasWritten() ? token() : null;
    }

    private synchronized boolean hasWritten() {
        return writtenElsewhere
                || sessions.values().stream().anyMatch(one -> one.session().hasWritten());
    }
}
