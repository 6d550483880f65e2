package dev.lockstep.watch;

import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.monitor.CopyMonitor;
import dev.lockstep.watch.internal.web.WebServer;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.net.URI;
import java.util.Map;
import java.util.function.Supplier;

/**
 * The HTTP server of a running {@code lockstep sync}. It serves the state for {@code lockstep watch}, Prometheus metrics,
 * and liveness and readiness probes.
 */
public final class CopyServer implements AutoCloseable {

    private final WebServer server;

    /**
     * Starts to listen.
     *
     * @param state the server calls it for each request, from any thread
     * @param meters the server binds them to a new registry for each request
     */
    public CopyServer(Access access, Supplier<CopyState> state, MeterBinder meters) {
        server = new WebServer(
                access.policy,
                Map.ofEntries(
                        Map.entry(CopyMonitor.PATH, _ -> HttpReply.json(state.get())),
                        Map.entry("/metrics", _ -> HttpReply.metrics(meters)),
                        Map.entry("/healthz", _ -> HttpReply.text(200, "ok")),
                        Map.entry("/readyz", _ -> readiness(state.get()))));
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
