package dev.lockstep.spring;

import dev.lockstep.spring.internal.session.RequestSession;
import java.io.IOException;
import org.springframework.http.HttpRequest;
import org.springframework.http.client.ClientHttpRequestExecution;
import org.springframework.http.client.ClientHttpRequestInterceptor;
import org.springframework.http.client.ClientHttpResponse;

/**
 * A {@code RestClient} or {@code RestTemplate} interceptor that extends read-your-writes to a called service. It sends the current
 * request's session token (the replication positions that it has seen), and merges the token of the response.
 *
 * <p>The service needs {@code lockstep.session.propagation=header}. Do not use it for third-party services, which should not see the token.
 */
public final class LockstepSessionInterceptor implements ClientHttpRequestInterceptor {

    /** Creates the interceptor; one instance serves all clients. */
    public LockstepSessionInterceptor() {}

    @Override
    public ClientHttpResponse intercept(HttpRequest request, byte[] body, ClientHttpRequestExecution execution)
            throws IOException {
        RequestSession session = RequestSession.current();
        if (session == null) {
            return execution.execute(request, body);
        }
        String token = session.token();
        if (token != null) {
            request.getHeaders().set(RequestSession.HEADER, token);
        }
        ClientHttpResponse response = execution.execute(request, body);
        session.mergeResponseToken(token, response.getHeaders().getFirst(RequestSession.HEADER));
        return response;
    }
}
