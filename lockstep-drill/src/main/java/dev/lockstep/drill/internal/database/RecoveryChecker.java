package dev.lockstep.drill.internal.database;

import static dev.lockstep.drill.internal.database.CacheHistory.NEVER;

import dev.lockstep.drill.DatabaseFault;
import dev.lockstep.drill.DatabaseOutage;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Finds when writers had recovered after each fault of the database. A pure function. These times are figures of the report: they
 * depend on the machine's load, so only {@link Comeback} has a say in the verdict.
 *
 * <p>Writers are back when each of them has finished two transactions since the database accepted writes again, and none stalls
 * for more than two seconds from then until the next fault. A fault of Redis or of a pod may hold up only writers with a cache,
 * so their two seconds begin when it is over.
 */
final class RecoveryChecker {
    static final int TRANSACTIONS = 2;

    /** A stretch of time; it ends at {@link CacheHistory#NEVER} if the drill ended first. */
    record Span(long from, long to) implements Serializable {}

    /** A fault of the database as it happened. */
    record Strike(DatabaseFault kind, long from, long healed) {}

    /** The transactions of one writer in their order, each from its first try to the end of the try that succeeded. */
    record Work(List<Span> transactions) implements Serializable {}

    private RecoveryChecker() {}

    /**
     * @param others the faults of Redis and of single pods
     * @param end when the writers were stopped
     */
    static List<DatabaseOutage> check(
            List<Strike> strikes,
            List<Span> others,
            List<Work> withoutCache,
            Map<String, List<Work>> caches,
            long end) {
        List<Span> troubles = Stream.concat(
                        others.stream(),
                        strikes.stream().map(strike -> new Span(strike.from(), resumed(withoutCache, strike))))
                .sorted(Comparator.comparingLong(Span::from))
                .toList();
        List<DatabaseOutage> outages = new ArrayList<>();
        for (Strike strike : strikes) {
            long resumed = resumed(withoutCache, strike);
            Span quiet = quiet(resumed, troubles, end);
            long plain = Math.max(resumed, lastStall(withoutCache, quiet));
            long since = quiet(plain, troubles, end).from();
            Map<String, Long> back = new LinkedHashMap<>();
            caches.forEach(
                    (name, writers) -> back.put(name, Math.max(resumed(writers, strike), lastStall(writers, quiet))));
            outages.add(new DatabaseOutage(
                    strike.kind(),
                    strike.from(),
                    strike.healed(),
                    plain,
                    since > end - RecoveryLimit.NANOS ? NEVER : since + RecoveryLimit.NANOS,
                    back));
        }
        return outages;
    }

    private static long resumed(List<Work> writers, Strike strike) {
        return writers.stream()
                .mapToLong(writer -> writer.transactions().stream()
                        .mapToLong(Span::to)
                        .filter(to -> to > strike.healed())
                        .skip(TRANSACTIONS - 1)
                        .findFirst()
                        .orElse(NEVER))
                .max()
                .orElse(NEVER);
    }

    /** The first time without a fault, from this moment on, that is long enough for writers to come back. */
    private static Span quiet(long moment, List<Span> troubles, long end) {
        long from = moment;
        for (Span trouble : troubles) {
            if (trouble.from() - RecoveryLimit.NANOS > from) {
                return new Span(from, trouble.from());
            }
            from = Math.max(from, trouble.to());
        }
        return new Span(from, end);
    }

    private static long lastStall(List<Work> writers, Span quiet) {
        return writers.stream()
                .flatMap(writer -> writer.transactions().stream())
                .filter(one ->
                        Math.min(one.to(), quiet.to()) - Math.max(one.from(), quiet.from()) > RecoveryLimit.NANOS)
                .mapToLong(Span::to)
                .max()
                .orElse(0);
    }
}
