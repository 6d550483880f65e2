package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import org.jspecify.annotations.Nullable;

/**
 * A problem that a health check has found, with its impact and its fix.
 *
 * @param code identifies the rule, such as {@code no-replica}; stable across releases
 * @param where the display name of what is affected: a server, a shard or {@code the deployment}
 * @param shard the affected shard's name; null if none, or several
 * @param server the affected server's address; null if none, or several
 * @param seen what was observed
 * @param matters the impact: what is lost or stale because of it, and when
 * @param cure how to fix it. Each {@code redis-cli} command has a line of its own, uses the URI's user and TLS settings, and takes the
 *     password from {@code REDISCLI_AUTH}. A command that risks data or changes a limit is commented out with {@code #}
 * @param text the same texts, for translation
 * @param awaitsFailover whether it is only a consequence of a {@code no-primary} finding, which the expected failover will resolve
 */
public record Finding(
        String code,
        Severity severity,
        String where,
        @Nullable String shard,
        @Nullable String server,
        String seen,
        String matters,
        String cure,
        Text text,
        boolean awaitsFailover) {

    /**
     * The texts of a finding.
     *
     * @param fix lines, of which the first is a summary that makes sense alone
     */
    public record Text(Message where, Message problem, Message risk, Message fix) {}

    /** A finding with the English of these texts. */
    public static Finding of(
            String code, Severity severity, @Nullable String shard, @Nullable String server, Text text) {
        return new Finding(
                code,
                severity,
                text.where.toString(),
                shard,
                server,
                text.problem.toString(),
                text.risk.toString(),
                text.fix.toString(),
                text,
                false);
    }

    /** The same finding, as a consequence of a failover that is expected. */
    public Finding awaitingFailover() {
        return new Finding(code, severity, where, shard, server, seen, matters, cure, text, true);
    }

    /** Whether this is an outage that the sentinels or the cluster are about to end, so that the advice is to wait. */
    public boolean failoverExpected() {
        return text.fix.contains("doctor.failover.wait") || text.fix.contains("doctor.failover.wait-if-renamed");
    }

    /** Whether this is an outage whose automatic failover is impossible, overdue, or has no reachable sentinel. */
    public boolean failoverBlocked() {
        return text.fix.contains("doctor.failover.impossible")
                || text.fix.contains("doctor.failover.overdue")
                || text.fix.contains("doctor.failover.sentinel.none-reachable");
    }

    /** The first line of the fix. */
    public String fixSummary() {
        return cure.lines().findFirst().orElse("");
    }

    Finding withFix(Message fix) {
        Text other = new Text(text.where, text.problem, text.risk, fix);
        return new Finding(code, severity, where, shard, server, seen, matters, fix.toString(), other, awaitsFailover);
    }

    Finding asNote() {
        return new Finding(code, Severity.NOTE, where, shard, server, seen, matters, cure, text, awaitsFailover);
    }
}
