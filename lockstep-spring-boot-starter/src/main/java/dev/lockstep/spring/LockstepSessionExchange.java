package dev.lockstep.spring;

import dev.lockstep.spring.internal.session.RequestSession;
import org.jspecify.annotations.Nullable;
import org.springframework.web.reactive.function.client.ClientRequest;
import org.springframework.web.reactive.function.client.ClientResponse;
import org.springframework.web.reactive.function.client.ExchangeFilterFunction;
import org.springframework.web.reactive.function.client.ExchangeFunction;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * A {@code WebClient} filter that extends read-your-writes to a called service. It sends the current request's session token (the
 * replication positions that it has seen), and merges the token of the response. Use it only for your own services, which need
 * {@code lockstep.session.propagation=header}.
 *
 * @see LockstepSessionInterceptor
 */
public final class LockstepSessionExchange implements ExchangeFilterFunction {

    /** Creates the filter; one instance serves all clients. */
    public LockstepSessionExchange() {}

    @Override
    public Mono<ClientResponse> filter(ClientRequest request, ExchangeFunction next) {
        @Nullable RequestSession threadSession = RequestSession.current();
        return Mono.deferContextual(context -> {
            @Nullable RequestSession session = context.getOrDefault(RequestSession.KEY, threadSession);
            return session == null ? next.exchange(request) : exchange(session, request, next);
        });
    }

    private static Mono<ClientResponse> exchange(RequestSession session, ClientRequest request, ExchangeFunction next) {
        return Mono.fromCallable(session::token)
                .subscribeOn(Schedulers.boundedElastic()) // it may wait for a server
                .map(token -> ClientRequest.from(request)
                        .headers(headers -> headers.set(RequestSession.HEADER, token))
                        .build())
                .defaultIfEmpty(request)
                .flatMap(sent -> next.exchange(sent)
                        .doOnNext(response -> session.mergeResponseToken(
                                sent.headers().getFirst(RequestSession.HEADER),
                                response.headers().asHttpHeaders().getFirst(RequestSession.HEADER))));
    }
}
