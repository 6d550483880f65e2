package dev.lockstep.watch.internal.web;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.io.Threads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLDecoder;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A read-only HTTP server. It uses the JDK's built-in server, since a handful of paths need no framework. */
public final class WebServer implements AutoCloseable {

    /** Answers the requests for one path. */
    @FunctionalInterface
    public interface Route {
        HttpReply respond(Map<String, String> query);
    }

    private static final Logger LOG = LoggerFactory.getLogger(WebServer.class);

    /**
     * These paths need no token, since Kubernetes and load balancer probes have none. Their responses must reveal nothing but the health.
     */
    private static final Set<String> PROBE_PATHS = Set.of("/healthz", "/readyz");

    private static final int MAX_CONCURRENT_REQUESTS = 100;

    static {
        // The JDK's server has no other way to set these. Without them, a client that stalls would keep its thread for
        // ever.
        System.getProperties().putIfAbsent("sun.net.httpserver.maxReqTime", "10");
        System.getProperties().putIfAbsent("sun.net.httpserver.maxRspTime", "60");
        System.getProperties().putIfAbsent("sun.net.httpserver.nodelay", "true");
    }

    private final AccessPolicy access;
    private final Map<String, Route> routes;
    private final HttpServer server;
    private final ExecutorService threads;

    /** Starts to listen, or throws an {@link UncheckedIOException} that says why it cannot. */
    public WebServer(AccessPolicy access, Map<String, Route> routes) {
        this.access = access;
        this.routes = Map.copyOf(routes);
        InetSocketAddress address = access.address();
        try {
            server = HttpServer.create(address, 0);
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "Cannot listen on " + address.getHostString() + ":" + address.getPort() + " (" + e.getMessage()
                            + "). Choose another address with --listen",
                    e);
        }
        threads = new ThreadPoolExecutor(
                0,
                MAX_CONCURRENT_REQUESTS,
                1,
                TimeUnit.MINUTES,
                new SynchronousQueue<>(),
                Threads.daemonFactory("lockstep-http"));
        server.setExecutor(threads);
        server.createContext("/", this::handle);
        server.start();
    }

    /** The address at which this machine reaches the server. */
    public URI uri() {
        InetSocketAddress configured = access.address();
        String host = configured.getAddress().isAnyLocalAddress() ? "127.0.0.1" : configured.getHostString();
        return URI.create("http://" + (host.contains(":") ? "[" + host + "]" : host) + ":"
                + server.getAddress().getPort() + "/");
    }

    private void handle(HttpExchange exchange) throws IOException {
        try (exchange) {
            HttpReply reply = respond(exchange);
            Headers headers = exchange.getResponseHeaders();
            headers.set("Content-Type", reply.contentType());
            headers.set("Cache-Control", "no-store");
            headers.set("X-Content-Type-Options", "nosniff");
            headers.set("Content-Security-Policy", Page.CONTENT_SECURITY_POLICY);
            if (exchange.getRequestMethod().equals("HEAD")) {
                exchange.sendResponseHeaders(reply.status(), -1);
            } else {
                exchange.sendResponseHeaders(reply.status(), reply.body().length);
                exchange.getResponseBody().write(reply.body());
            }
        }
    }

    private HttpReply respond(HttpExchange exchange) {
        String path = exchange.getRequestURI().getPath();
        Headers request = exchange.getRequestHeaders();
        if (!Set.of("GET", "HEAD").contains(exchange.getRequestMethod())) {
            exchange.getResponseHeaders().set("Allow", "GET, HEAD");
            return HttpReply.text(405, "Method not allowed: this server is read-only. Use GET.");
        }
        if (!PROBE_PATHS.contains(path) && !access.isHostAllowed(request.getFirst("Host"))) {
            return HttpReply.text(
                    403,
                    "Host not allowed: use localhost or 127.0.0.1 in the URL. To allow other host names, restart this"
                            + " server with --token-file.");
        }
        if (!PROBE_PATHS.contains(path) && !access.isAuthorized(request.getFirst("Authorization"))) {
            // Omit the challenge if the web page's script sent an outdated token. The page shows its own message, and
            // the browser's login dialog would reappear with each request.
            if (!request.containsKey("X-Requested-With") || !request.containsKey("Authorization")) {
                exchange.getResponseHeaders().set("WWW-Authenticate", "Basic realm=\"Lockstep\"");
            }
            return HttpReply.text(
                    401,
                    "Token required: send 'Authorization: Bearer TOKEN', or use the token as the password with any username.");
        }
        Route route = routes.get(path);
        if (route == null) {
            return HttpReply.text(
                    404, "Not found. Available paths: " + String.join(" ", new TreeSet<>(routes.keySet())));
        }
        try {
            return route.respond(parameters(exchange.getRequestURI().getRawQuery()));
        } catch (RuntimeException e) {
            LOG.warn("Failed to handle the request for {}", path, e);
            return HttpReply.text(500, "Internal server error. See the server log for details.");
        }
    }

    private static Map<String, String> parameters(@Nullable String query) {
        Map<String, String> parameters = new HashMap<>();
        for (String pair : query == null ? new String[0] : query.split("&", -1)) {
            String[] parts = pair.split("=", 2);
            parameters.put(parts[0], parts.length == 2 ? URLDecoder.decode(parts[1], UTF_8) : "");
        }
        return parameters;
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
