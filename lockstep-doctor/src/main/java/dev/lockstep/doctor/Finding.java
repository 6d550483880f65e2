package dev.lockstep.doctor;

import org.jspecify.annotations.Nullable;

/**
 * One thing that is wrong.
 *
 * @param code names the rule, such as {@code no-replica}; stays the same over releases
 * @param where what it is about, for people: a server, a shard or {@code the deployment}
 * @param shard the name of the shard that it is about; null if about none, or several
 * @param server the address of the server that it is about; null if about none, or several
 * @param seen what the servers said
 * @param matters what is lost or old because of it, and when
 * @param cure how to fix it. Each {@code redis-cli} command has a line of its own, uses the URI's user and TLS settings, and takes
 *     the password from {@code REDISCLI_AUTH}. A command that risks data or changes a limit begins with {@code #}, and
 *     runs without it
 */
public record Finding(
        String code,
        Severity severity,
        String where,
        @Nullable String shard,
        @Nullable String server,
        String seen,
        String matters,
        String cure) {

    Finding withCure(String other) {
        return new Finding(code, severity, where, shard, server, seen, matters, other);
    }

    Finding asNote() {
        return new Finding(code, Severity.NOTE, where, shard, server, seen, matters, cure);
    }
}
