package dev.lockstep.watch;

import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.web.WebServer;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.net.URI;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** The HTTP server of a running {@code lockstep proxy}. It serves Prometheus metrics, and liveness and readiness probes. */
public final class MetricsServer implements AutoCloseable {

    private final WebServer server;

    /**
     * Starts to listen.
     *
     * @param ready the server calls it for each request, from any thread
     * @param meters the server binds them to a new registry for each request
     */
    public MetricsServer(Access access, BooleanSupplier ready, MeterBinder meters) {
        server = new WebServer(
                access.policy,
                Map.ofEntries(
                        Map.entry("/metrics", _ -> HttpReply.metrics(meters)),
                        Map.entry("/healthz", _ -> HttpReply.text(200, "ok")),
                        Map.entry(
                                "/readyz",
                                _ -> ready.getAsBoolean()
                                        ? HttpReply.text(200, "ready")
                                        : HttpReply.text(503, "not ready"))));
    }

    /** The address at which this machine reaches the server. */
    public URI uri() {
        return server.uri();
    }

    @Override
    public void close() {
        server.close();
    }
}
