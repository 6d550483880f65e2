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
 * Computes when the writer threads of a drill had recovered from each database fault. A pure function. These times depend on the machine's
 * load, so they are only reported, and do not affect the verdict.
 *
 * <p>Writers have <em>resumed</em> when each has completed two transactions since the database accepted writes again. They have
 * <em>recovered</em> when, in addition, no transaction stalls for more than two seconds ({@code RecoveryLimit.NANOS}) until the next fault.
 *
 * <p>Writers with a cache should recover within two seconds of the baseline writers, which use no cache. If another fault intervenes, the
 * two seconds begin when that fault is over. A Redis fault, for example, blocks only the writers with a cache.
 */
final class RecoveryChecker {
    static final int REQUIRED_TRANSACTIONS = 2;

    /** A time interval, in nanoseconds since the drill began. It ends at {@link CacheHistory#NEVER} if the drill ended first. */
    record Span(long fromNanos, long toNanos) implements Serializable {}

    record InjectedFault(DatabaseFault kind, long fromNanos, long healedNanos) {}

    /** The transactions of one writer in their order, each from its first try to the end of the try that succeeded. */
    record WriterTimeline(List<Span> transactions) implements Serializable {}

    private RecoveryChecker() {}

    /**
     * Returns the recovery times for each database fault.
     *
     * @param otherFaults the faults of Redis and of single application processes
     * @param endNanos when the writers were stopped
     */
    static List<DatabaseOutage> check(
            List<InjectedFault> databaseFaults,
            List<Span> otherFaults,
            List<WriterTimeline> baselineWriters,
            Map<String, List<WriterTimeline>> writersByCache,
            long endNanos) {
        // A database fault counts as a disruption until the baseline writers have resumed.
        List<Span> disruptions = Stream.concat(
                        otherFaults.stream(),
                        databaseFaults.stream()
                                .map(fault -> new Span(fault.fromNanos(), resumedNanos(baselineWriters, fault))))
                .sorted(Comparator.comparingLong(Span::fromNanos))
                .toList();
        List<DatabaseOutage> outages = new ArrayList<>();
        for (InjectedFault fault : databaseFaults) {
            long resumedNanos = resumedNanos(baselineWriters, fault);
            Span quietPeriod = nextQuietPeriod(resumedNanos, disruptions, endNanos);
            long baselineRecoveredNanos = Math.max(resumedNanos, lastStallEndNanos(baselineWriters, quietPeriod));
            long quietSinceNanos = nextQuietPeriod(baselineRecoveredNanos, disruptions, endNanos)
                    .fromNanos();
            Map<String, Long> recoveredNanosByCache = new LinkedHashMap<>();
            writersByCache.forEach((name, writers) -> recoveredNanosByCache.put(
                    name, Math.max(resumedNanos(writers, fault), lastStallEndNanos(writers, quietPeriod))));
            // The fifth argument is the recovery deadline for writers with a cache; NEVER if it falls after the end of
            // the drill.
            outages.add(new DatabaseOutage(
                    fault.kind(),
                    fault.fromNanos(),
                    fault.healedNanos(),
                    baselineRecoveredNanos,
                    quietSinceNanos > endNanos - RecoveryLimit.NANOS ? NEVER : quietSinceNanos + RecoveryLimit.NANOS,
                    recoveredNanosByCache));
        }
        return outages;
    }

    /** When the slowest writer had completed the required transactions after the fault was healed; {@code NEVER} if some writer did not. */
    private static long resumedNanos(List<WriterTimeline> writers, InjectedFault fault) {
        return writers.stream()
                .mapToLong(writer -> writer.transactions().stream()
                        .mapToLong(Span::toNanos)
                        .filter(endNanos -> endNanos > fault.healedNanos())
                        .skip(REQUIRED_TRANSACTIONS - 1)
                        .findFirst()
                        .orElse(NEVER))
                .max()
                .orElse(NEVER);
    }

    /** The first period without a fault, from the given time on, that is long enough for writers to recover. */
    private static Span nextQuietPeriod(long earliestNanos, List<Span> disruptions, long endNanos) {
        long fromNanos = earliestNanos;
        for (Span disruption : disruptions) {
            if (disruption.fromNanos() - RecoveryLimit.NANOS > fromNanos) {
                return new Span(fromNanos, disruption.fromNanos());
            }
            fromNanos = Math.max(fromNanos, disruption.toNanos());
        }
        return new Span(fromNanos, endNanos);
    }

    /**
     * Returns the end time of the last stalled transaction, or 0 if there was none. A transaction is stalled if it ran for longer than the
     * recovery limit within the quiet period.
     */
    private static long lastStallEndNanos(List<WriterTimeline> writers, Span quietPeriod) {
        return writers.stream()
                .flatMap(writer -> writer.transactions().stream())
                .filter(transaction -> Math.min(transaction.toNanos(), quietPeriod.toNanos())
                                - Math.max(transaction.fromNanos(), quietPeriod.fromNanos())
                        > RecoveryLimit.NANOS)
                .mapToLong(Span::toNanos)
                .max()
                .orElse(0);
    }
}
