package dev.lockstep.spring.internal.session;

import org.jspecify.annotations.Nullable;
import org.springframework.http.ResponseCookie;

/** Builds the HttpOnly, SameSite cookie that carries a user's read-your-writes token. */
final class SessionCookie {

    private SessionCookie() {}

    static ResponseCookie of(String token, boolean secure, @Nullable String contextPath) {
        return ResponseCookie.from(RequestSession.COOKIE, token)
                .httpOnly(true)
                .sameSite("Lax")
                .secure(secure)
                .path(contextPath == null || contextPath.isEmpty() ? "/" : contextPath)
                .build();
    }
}
