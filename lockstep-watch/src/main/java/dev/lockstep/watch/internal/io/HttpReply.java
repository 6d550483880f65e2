package dev.lockstep.watch.internal.io;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;

/** The answer to one HTTP request. */
@SuppressWarnings("ArrayRecordComponent") // nobody compares replies, and many requests share one body
public record HttpReply(int status, String contentType, byte[] body) {

    public static HttpReply text(int status, String line) {
        return new HttpReply(status, "text/plain; charset=utf-8", (line + "\n").getBytes(UTF_8));
    }

    public static HttpReply json(Object value) {
        return new HttpReply(200, "application/json", Json.MAPPER.writeValueAsBytes(value));
    }

    /** The meters in Prometheus' text format. Each reply has a registry of its own, so a server that is gone leaves no meter behind. */
    public static HttpReply metrics(MeterBinder meters) {
        PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
        try {
            meters.bindTo(registry);
            return new HttpReply(
                    200,
                    "text/plain; version=0.0.4; charset=utf-8",
                    registry.scrape().getBytes(UTF_8));
        } finally {
            registry.close();
        }
    }
}
