package dev.lockstep.watch;

import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.monitor.CopyMonitor;
import dev.lockstep.watch.internal.web.WebServer;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.net.URI;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The HTTP server of a running {@code lockstep sync} or {@code lockstep proxy}. It serves Prometheus metrics, and liveness and readiness
 * probes. For each request it calls the suppliers again, from any thread, and binds the meters to a new registry.
 */
public final class StatusServer implements AutoCloseable {

    private final WebServer server;

    private StatusServer(Access access, MeterBinder meters, Map<String, WebServer.Route> ownRoutes) {
        Map<String, WebServer.Route> routes = new HashMap<>(ownRoutes);
        routes.put("/metrics", _ -> HttpReply.metrics(meters));
        routes.put("/healthz", _ -> HttpReply.text(200, "ok"));
        server = new WebServer(access.policy, routes);
    }

    /** Starts to listen for a copy, and also serves its state for {@code lockstep watch}. */
    public static StatusServer ofCopy(Access access, Supplier<CopyState> state, MeterBinder meters) {
        WebServer.Route json = _ -> HttpReply.json(state.get());
        WebServer.Route readiness = _ -> readiness(state.get());
        return new StatusServer(access, meters, Map.of(CopyMonitor.PATH, json, "/readyz", readiness));
    }

    /** Starts to listen for a proxy. */
    public static StatusServer ofProxy(Access access, BooleanSupplier ready, MeterBinder meters) {
        WebServer.Route readiness =
                _ -> ready.getAsBoolean() ? HttpReply.text(200, "ready") : HttpReply.text(503, "not ready");
        return new StatusServer(access, meters, Map.of("/readyz", readiness));
    }

    private static HttpReply readiness(CopyState state) {
        if (state.problem() != null) {
            return HttpReply.text(503, "hindered");
        }
        return HttpReply.text(state.phase().equals("live") ? 200 : 503, state.phase());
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
