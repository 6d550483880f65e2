package dev.lockstep.spring;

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

/** Gives each request of a servlet the session of its user, and the user a new token after a write. */
final class SessionFilter extends OncePerRequestFilter implements Ordered {

    private final Propagation propagation;
    private final Supplier<SessionFactories> factories;

    SessionFilter(Propagation propagation, Supplier<SessionFactories> factories) {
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
        RequestSession session = request.getAttribute(RequestSession.KEY) instanceof RequestSession begun
                ? begun
                : new RequestSession(factories, token(request));
        request.setAttribute(RequestSession.KEY, session);
        Runnable tell = () -> tell(session, request, response);
        session.enter();
        try {
            chain.doFilter(new NotifyingRequest(request, tell), new NotifyingResponse(response, tell));
        } finally {
            RequestSession.leave();
            if (!request.isAsyncStarted()) {
                tell.run();
            }
        }
    }

    private @Nullable String token(HttpServletRequest request) {
        if (propagation == Propagation.HEADER) {
            return request.getHeader(RequestSession.HEADER);
        }
        Cookie[] cookies = request.getCookies();
        for (Cookie cookie : cookies == null ? new Cookie[0] : cookies) {
            if (cookie.getName().equals(RequestSession.COOKIE)) {
                return cookie.getValue();
            }
        }
        return null;
    }

    private void tell(RequestSession session, HttpServletRequest request, HttpServletResponse response) {
        String news = response.isCommitted() ? null : session.news();
        if (news == null) {
            return;
        }
        if (propagation == Propagation.HEADER) {
            response.setHeader(RequestSession.HEADER, news);
        } else {
            String cookie = SessionCookie.of(news, request.isSecure(), request.getContextPath())
                    .toString();
            setOnce(response, cookie);
        }
    }

    /** Replaces the cookie of an earlier callback: servers and proxies have little room for headers. */
    private static void setOnce(HttpServletResponse response, String cookie) {
        List<String> others = new ArrayList<>(response.getHeaders(HttpHeaders.SET_COOKIE));
        if (others.contains(cookie)) {
            return;
        }
        if (others.removeIf(other -> other.startsWith(RequestSession.COOKIE + "="))) {
            response.setHeader(HttpHeaders.SET_COOKIE, cookie);
            others.forEach(other -> response.addHeader(HttpHeaders.SET_COOKIE, other));
        } else {
            response.addHeader(HttpHeaders.SET_COOKIE, cookie);
        }
    }
}
