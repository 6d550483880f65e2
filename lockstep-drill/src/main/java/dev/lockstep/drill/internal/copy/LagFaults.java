package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.CopyPlan.PlannedFault;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.cluster.SlotHash;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The faults of a copy drill that delay writes on their way to the target. Meanwhile sessions and counters are renewed at the source with
 * a TTL shorter than the delay, so they expire in the target only. They are compared after each fault, because a later full copy would hide
 * a difference. Confined to one thread.
 */
final class LagFaults {

    private static final int SESSIONS = 24;
    private static final Duration TTL = Duration.ofMillis(1_500);
    private static final Duration FINAL_TTL = Duration.ofDays(1);
    private static final long RENEWAL_INTERVAL_MILLIS = 200;
    private static final Duration CONVERGENCE_TIMEOUT = Duration.ofSeconds(90);

    /** KEYS: a session, a counter. ARGV: the TTL. Each visit adds a field, so no later visit can heal a session. */
    private static final String VISIT_SCRIPT = "redis.call('HSET', KEYS[1], 'visit:' .. redis.call('INCR', KEYS[2]), 1)"
            + " redis.call('PEXPIRE', KEYS[1], ARGV[1]) return redis.call('PEXPIRE', KEYS[2], ARGV[1])";

    private final CopySource source;
    private final CopySide target;
    private final Waiter waiter;
    private final List<CopyResult.Judged> findings = new ArrayList<>();

    LagFaults(CopySource source, CopySide target, Waiter waiter) {
        this.source = source;
        this.target = target;
        this.waiter = waiter;
    }

    /** A paused replica does not pass on its primary's writes. */
    String pauseSourceReplicas(PlannedFault planned) throws InterruptedException {
        return inject(
                planned,
                "paused the source's replicas",
                () -> pause(source.side().deployment().replicas(), planned),
                () -> {});
    }

    String pauseTarget(PlannedFault planned) throws InterruptedException {
        return inject(
                planned,
                "paused the target's primaries",
                () -> pause(target.deployment().primaries(), planned),
                () -> {});
    }

    private static void pause(List<LocalServer> nodes, PlannedFault planned) {
        nodes.forEach(node ->
                node.command("CLIENT", "PAUSE", Long.toString(planned.duration().toMillis()), "WRITE"));
    }

    String slowLinks(CopySide side, PlannedFault planned) throws InterruptedException {

        return inject(
                planned,
                "delayed the links to the " + side.name(),
                () -> side.setExtraDelay(planned.duration()),
                () -> side.setExtraDelay(Duration.ZERO));
    }

    /** Renews the keys before and during a fault, and compares them after it. Returns the fault's description. */
    String inject(PlannedFault planned, String victim, Runnable start, Runnable heal) throws InterruptedException {
        LocalDeployment deployment = source.side().deployment();
        List<LocalServer> owners = IntStream.range(0, SESSIONS)
                .mapToObj(i -> deployment.primary(SlotHash.getSlot(session(i))))
                .toList();
        keepRenewing(owners, TTL);
        start.run();
        try {
            keepRenewing(owners, planned.duration());
            renew(owners, FINAL_TTL);
        } finally {
            heal.run();
        }
        List<String> keys = IntStream.range(0, SESSIONS)
                .boxed()
                .flatMap(i -> Stream.of(session(i), counter(i)))
                .toList();
        waiter.tryAwait(() -> differences(keys).isEmpty(), CONVERGENCE_TIMEOUT);
        findings.add(CopyChecks.finding(
                "renewed keys that differ after " + planned.fault().id(), keys.size(), differences(keys)));
        return victim + " for " + Formats.duration(planned.duration());
    }

    private void keepRenewing(List<LocalServer> owners, Duration duration) throws InterruptedException {
        long startNanos = waiter.nowNanos();
        while (waiter.nowNanos() - startNanos < duration.toNanos()) {
            renew(owners, TTL);
            Thread.sleep(RENEWAL_INTERVAL_MILLIS);
        }
    }

    private static void renew(List<LocalServer> owners, Duration ttl) {
        for (int i = 0; i < SESSIONS; i++) {
            owners.get(i).command("EVAL", VISIT_SCRIPT, "2", session(i), counter(i), Long.toString(ttl.toMillis()));
        }
    }

    private static String session(int index) {
        return "renewed:{" + index + "}:session";
    }

    private static String counter(int index) {
        return "renewed:{" + index + "}:counter";
    }

    private List<String> differences(List<String> keys) {
        return CopyChecks.sentences(CopyChecks.differences(
                KeyspaceReader.readKeys(source.side(), keys),
                KeyspaceReader.readKeys(target, keys),
                CopyVerifier.expiryToleranceMillis(source.side())));
    }

    List<CopyResult.Judged> findings() {
        return findings;
    }
}
