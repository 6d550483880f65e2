package com.example.pair;

import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The failed and the slow requests of one scenario, by kind and variant. */
record AvailabilityTable(String scenario, Fault fault, List<Response> responses) {

    /** Lockstep may wait longer for this by design, so it is shown but not compared. */
    private static final RequestKind APART = RequestKind.READ_OWN_WRITE;

    /** The evictions of an outage's first seconds wait to learn of it. Spring's own cache does not wait for Redis at all. */
    private static final int EVICTION_TOLERANCE_SECONDS = 4;

    /** A pool tries to reconnect this seldom, and the applications' pools are not in phase. */
    private static final int RECONNECT_TOLERANCE_SECONDS = 5;

    /** The kinds of which a variant with Lockstep has more than Lettuce. One second's requests count as scatter. */
    List<RequestKind> worseKinds() {
        return Stream.of(RequestKind.values())
                .filter(kind -> kind != APART)
                .filter(kind -> Stream.of(Variant.DEFAULTS, Variant.DATABASE_CACHE)
                        .anyMatch(variant ->
                                failedOrSlow(variant, inRow(kind)).size() > baseline(kind) + tolerance(kind)))
                .toList();
    }

    private int tolerance(RequestKind kind) {
        if (fault == Fault.DATABASE_DOWN && kind == RequestKind.QUERY) {
            return kind.perSecond * RECONNECT_TOLERANCE_SECONDS;
        }
        return kind.perSecond * (kind.isEviction() ? EVICTION_TOLERANCE_SECONDS : 1);
    }

    /** Lettuce's reads that only lacked a thread, as its pages without Redis did, excuse no read that a server could answer. */
    private int baseline(RequestKind kind) {
        int starved = kind.method.equals("GET") && fault.leavesReadsPossible()
                ? failedOrSlow(Variant.LETTUCE, inRow(RequestKind.NO_REDIS)).size()
                : 0;
        return Math.max(0, failedOrSlow(Variant.LETTUCE, inRow(kind)).size() - starved);
    }

    private static Predicate<Response> inRow(RequestKind kind) {
        return response -> response.kind() == kind && !response.wasWriteInFlight();
    }

    private List<Response> failedOrSlow(Variant variant, Predicate<Response> row) {
        return responses.stream()
                .filter(response -> response.variant() == variant && response.isFailedOrSlow())
                .filter(row)
                .toList();
    }

    String markdown() {
        StringBuilder text = new StringBuilder(row(scenario, "Requests", variant -> variant.title));
        text.append("|---".repeat(2 + Variant.values().length)).append("|\n");
        List<RequestKind> worse = worseKinds();
        for (RequestKind kind : RequestKind.values()) {
            long sent = responses.stream()
                    .filter(response -> response.kind() == kind && response.variant() == Variant.DEFAULTS)
                    .count();
            if (sent > 0) {
                String title =
                        (kind == APART ? "*Apart:* " : "") + kind.title + (worse.contains(kind) ? " **(worse)**" : "");
                text.append(row(title, String.valueOf(sent), variant -> cell(variant, inRow(kind))));
            }
        }
        return text
                + row(
                        "*Apart:* write in flight",
                        "-",
                        variant -> variant == Variant.LETTUCE ? "-" : cell(variant, Response::wasWriteInFlight));
    }

    private String cell(Variant variant, Predicate<Response> row) {
        List<Response> bad = failedOrSlow(variant, row);
        long failed =
                bad.stream().filter(response -> response.failure() != null).count();
        return bad.isEmpty() ? "0" : failed + " + " + (bad.size() - failed);
    }

    private static String row(String title, String requests, Function<Variant, String> cell) {
        return Stream.of(Variant.values())
                .map(cell)
                .collect(Collectors.joining(" | ", "| " + title + " | " + requests + " | ", " |\n"));
    }

    /** One line for each failed or slow request. */
    String details() {
        long origin = responses.getFirst().sentNanos();
        return responses.stream()
                .filter(Response::isFailedOrSlow)
                .map(response -> String.format(
                        Locale.ROOT,
                        "%s %s at %.2f s took %d ms: %s%n",
                        response.variant(),
                        response.kind(),
                        (response.sentNanos() - origin) / 1e9,
                        response.latency().toMillis(),
                        Objects.requireNonNullElse(response.failure(), "slow")))
                .collect(Collectors.joining());
    }
}
