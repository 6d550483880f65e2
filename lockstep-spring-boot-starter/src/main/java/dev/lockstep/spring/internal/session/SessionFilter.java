package dev.lockstep.spring.internal.session;

import dev.lockstep.spring.LockstepProperties.Propagation;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.Cookie;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.core.Ordered;
import org.springframework.http.HttpHeaders;
import org.springframework.web.filter.OncePerRequestFilter;
import org.springframework.web.util.WebUtils;

/**
 * A servlet filter for read-your-writes across requests. It restores the user's session from the token in a cookie or header, and returns
 * an updated token after a Redis write.
 */
public final class SessionFilter extends OncePerRequestFilter implements Ordered {

    private final Propagation propagation;
    private final Supplier<SessionFactories> factories;

    public SessionFilter(Propagation propagation, Supplier<SessionFactories> factories) {
        this.propagation = propagation;
        this.factories = factories;
    }

    /** Around the filter of Spring Session, which writes when the request has ended. */
    @Override
    public int getOrder() {
        return Ordered.HIGHEST_PRECEDENCE + 40;
    }

    /** The later dispatches of an asynchronous request use its session, too. */
    @Override
    protected boolean shouldNotFilterAsyncDispatch() {
        return false;
    }

    @Override
    protected boolean shouldNotFilterErrorDispatch() {
        return false;
    }

    @Override
    protected void doFilterInternal(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
            throws ServletException, IOException {
        RequestSession session = request.getAttribute(RequestSession.KEY) instanceof RequestSession existing
                ? existing
                : new RequestSession(factories, readToken(request));
        request.setAttribute(RequestSession.KEY, session);
        // The headers may be sent before the chain returns, so the wrappers write the token whenever that may happen.
        Runnable writeToken = () -> writeToken(session, request, response);
        session.bindToThread();
        try {
            chain.doFilter(new NotifyingRequest(request, writeToken), new NotifyingResponse(response, writeToken));
        } finally {
            RequestSession.unbindFromThread();
            if (!request.isAsyncStarted()) {
                writeToken.run();
            }
        }
    }

    private @Nullable String readToken(HttpServletRequest request) {
        if (propagation == Propagation.HEADER) {
            return request.getHeader(RequestSession.HEADER);
        }
        Cookie cookie = WebUtils.getCookie(request, RequestSession.COOKIE);
        return cookie == null ? null : cookie.getValue();
    }

    private void writeToken(RequestSession session, HttpServletRequest request, HttpServletResponse response) {
        String token = response.isCommitted() ? null : session.tokenIfWritten();
        if (token == null) {
            return;
        }
        if (propagation == Propagation.HEADER) {
            response.setHeader(RequestSession.HEADER, token);
        } else {
            String cookie = SessionCookie.of(token, request.isSecure(), request.getContextPath())
                    .toString();
            replaceCookie(response, cookie);
        }
    }

    /** Replaces the cookie of an earlier callback: servers and proxies have little room for headers. */
    private static void replaceCookie(HttpServletResponse response, String cookie) {
        List<String> others = new ArrayList<>(response.getHeaders(HttpHeaders.SET_COOKIE));
        if (others.contains(cookie)) {
            return;
        }
        if (others.removeIf(other -> other.startsWith(RequestSession.COOKIE + "="))) {
            response.setHeader(HttpHeaders.SET_COOKIE, cookie); // removes all cookies; the API cannot remove just one
            others.forEach(other -> response.addHeader(HttpHeaders.SET_COOKIE, other));
        } else {
            response.addHeader(HttpHeaders.SET_COOKIE, cookie);
        }
    }
}
