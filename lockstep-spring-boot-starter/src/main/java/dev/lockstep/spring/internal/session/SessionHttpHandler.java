package dev.lockstep.spring.internal.session;

import dev.lockstep.spring.LockstepProperties.Propagation;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.core.io.buffer.DataBuffer;
import org.springframework.http.HttpCookie;
import org.springframework.http.HttpHeaders;
import org.springframework.http.ResponseCookie;
import org.springframework.http.server.reactive.HttpHandler;
import org.springframework.http.server.reactive.ServerHttpRequest;
import org.springframework.http.server.reactive.ServerHttpRequestDecorator;
import org.springframework.http.server.reactive.ServerHttpResponse;
import org.springframework.http.server.reactive.ServerHttpResponseDecorator;
import org.springframework.util.function.SingletonSupplier;
import org.springframework.web.server.adapter.ForwardedHeaderTransformer;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/**
 * A WebFlux handler decorator for read-your-writes across requests. It restores the user's session from the token in a cookie or header,
 * and returns an updated token after a Redis write.
 *
 * <p>A filter would not do: WebFlux writes an error response outside the filters, and Spring Session saves its changes there.
 *
 * @param forwarded restores the request as the user sent it to a proxy; null if there is none
 */
record SessionHttpHandler(
        HttpHandler handler,
        Propagation propagation,
        Supplier<SessionFactories> factories,
        @Nullable ForwardedHeaderTransformer forwarded)
        implements HttpHandler {

    @Override
    public Mono<Void> handle(ServerHttpRequest request, ServerHttpResponse response) {
        RequestSession session = new RequestSession(factories, readToken(request));
        return handler.handle(request, new TokenResponse(response, session, request))
                .contextWrite(context -> context.put(RequestSession.KEY, session));
    }

    private @Nullable String readToken(ServerHttpRequest request) {
        if (propagation == Propagation.HEADER) {
            return request.getHeaders().getFirst(RequestSession.HEADER);
        }
        HttpCookie cookie = request.getCookies().getFirst(RequestSession.COOKIE);
        return cookie == null ? null : cookie.getValue();
    }

    /** The request with the user's scheme and path, for the cookie. Copies the headers now, since Spring may remove the forwarded ones. */
    private Supplier<ServerHttpRequest> originalRequest(ServerHttpRequest request) {
        ForwardedHeaderTransformer transformer = forwarded;
        if (transformer == null) {
            return () -> request;
        }
        HttpHeaders headers = new HttpHeaders();
        request.getHeaders().forEach(headers::addAll);
        return SingletonSupplier.of(() -> transformer.apply(new ServerHttpRequestDecorator(request) {
            @Override
            public HttpHeaders getHeaders() {
                return headers;
            }
        }));
    }

    /** A response that adds the new token as the last step before its headers are sent: after a web session was saved. */
    private final class TokenResponse extends ServerHttpResponseDecorator {

        private final RequestSession session;
        private final Supplier<ServerHttpRequest> original;
        private volatile boolean isTokenActionRegistered;

        TokenResponse(ServerHttpResponse response, RequestSession session, ServerHttpRequest request) {
            super(response);
            this.session = session;
            this.original = originalRequest(request);
        }

        @Override
        public Mono<Void> writeWith(Publisher<? extends DataBuffer> body) {
            writeTokenBeforeCommit();
            return super.writeWith(body);
        }

        @Override
        public Mono<Void> writeAndFlushWith(Publisher<? extends Publisher<? extends DataBuffer>> body) {
            writeTokenBeforeCommit();
            return super.writeAndFlushWith(body);
        }

        @Override
        public Mono<Void> setComplete() {
            writeTokenBeforeCommit();
            return super.setComplete();
        }

        /**
         * Spring Session registers its save here, perhaps only when the body is subscribed to, and so after the token's action. The token
         * must include that write, so its action is registered once more.
         */
        @Override
        public void beforeCommit(Supplier<? extends Mono<Void>> action) {
            super.beforeCommit(action);
            if (isTokenActionRegistered) {
                writeTokenBeforeCommit();
            }
        }

        private void writeTokenBeforeCommit() {
            isTokenActionRegistered = true;
            if (!isCommitted()) {
                super.beforeCommit(() -> Mono.fromFuture(session.pendingCalls(), /* suppressCancel= */ true)
                        .then(Mono.fromCallable(session::tokenIfWritten)
                                .subscribeOn(Schedulers.boundedElastic())) // it may wait for a server
                        .doOnNext(this::writeToken)
                        .then());
            }
        }

        private void writeToken(String token) {
            if (propagation == Propagation.HEADER) {
                getHeaders().set(RequestSession.HEADER, token);
            } else {
                ServerHttpRequest clientRequest = original.get();
                boolean secure = "https".equalsIgnoreCase(clientRequest.getURI().getScheme());
                ResponseCookie cookie = SessionCookie.of(
                        token, secure, clientRequest.getPath().contextPath().value());
                getCookies().set(cookie.getName(), cookie); // replaces any that an earlier action has set
            }
        }
    }
}
