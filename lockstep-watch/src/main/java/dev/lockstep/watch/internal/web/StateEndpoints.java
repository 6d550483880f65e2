package dev.lockstep.watch.internal.web;

import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.history.Range;
import dev.lockstep.watch.internal.io.HttpReply;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.WatchState;
import java.time.Clock;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * The HTTP endpoints of {@code Watch}: web page, JSON API, metrics and health checks, all served from the latest published state.
 * Thread-safe.
 */
public final class StateEndpoints {

    /** A state that is older shows that the thread of {@code Watch} hangs. */
    private static final long STALE_MILLIS = 30_000;

    private final Clock clock;
    private final LongSupplier failedAlarms;
    private final Map<String, History> histories = new ConcurrentHashMap<>();
    private WatchState state;

    /** Made for the first request of each state, so that ten browsers cost little more than one. */
    private final Map<Boolean, HttpReply> cachedJsonByChinese = new HashMap<>();

    public StateEndpoints(WatchState initial, Clock clock, LongSupplier failedAlarms) {
        this.state = initial;
        this.clock = clock;
        this.failedAlarms = failedAlarms;
    }

    public void addHistory(String deployment, History history) {
        histories.put(deployment, history);
    }

    public synchronized void publish(WatchState latest) {
        state = latest;
        cachedJsonByChinese.clear();
    }

    synchronized WatchState state() {
        return state;
    }

    public Map<String, WebServer.Route> routes() {
        Map<String, WebServer.Route> routes = new HashMap<>(Page.routes());
        routes.put("/api/v1/state", query -> json("zh".equals(query.get("lang"))));
        routes.put("/api/v1/history", this::history);
        routes.put(
                "/metrics",
                _ -> HttpReply.metrics(registry -> WatchMeters.bind(state(), failedAlarms.getAsLong(), registry)));
        routes.put("/healthz", _ -> health());
        routes.put("/readyz", _ -> health());
        return routes;
    }

    private synchronized HttpReply json(boolean chinese) {
        return cachedJsonByChinese.computeIfAbsent(
                chinese, _ -> HttpReply.json(chinese ? Json.inChinese(state) : Json.inEnglish(state)));
    }

    private HttpReply history(Map<String, String> query) {
        History history = histories.get(query.getOrDefault("deployment", ""));
        if (history == null) {
            return HttpReply.text(404, "Unknown deployment. Set ?deployment= to a name listed in /api/v1/state.");
        }
        return Range.fromLabel(query.getOrDefault("range", Range.HOUR.label))
                .map(range -> HttpReply.json(history.timeline(range, clock.millis())))
                .orElseGet(() -> HttpReply.text(400, "Invalid range: expected 5m, 1h, 24h or 7d."));
    }

    /** Reports this process's health, not that of Redis: an outage must not make Kubernetes restart the monitor. */
    private HttpReply health() {
        boolean fresh = clock.millis() - state().at().toEpochMilli() < STALE_MILLIS;
        return fresh ? HttpReply.text(200, "ok") : HttpReply.text(503, "stalled");
    }
}
