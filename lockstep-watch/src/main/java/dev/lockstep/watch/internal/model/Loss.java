package dev.lockstep.watch.internal.model;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.watch.internal.io.Json;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A detected data loss in one shard. Stored as JSON.
 *
 * @param at when it was detected, which also identifies it. Shards that lose data together share this time
 * @param label the shard's display name at that time
 * @param cause one of the constants below
 * @param writes a lower bound on the lost writes; 0 if only the key count shows the loss
 * @param keptUntil the latest moment to restore from a backup
 * @param labelMessage {@code label} for translation; null if it is only known as text
 */
public record Loss(
        Instant at,
        String shard,
        String label,
        String server,
        String cause,
        long keysBefore,
        long keysAfter,
        long writes,
        Instant keptUntil,
        @Nullable Message labelMessage) {

    public static final String CODE = "data-lost";
    public static final Duration RETENTION = Duration.ofDays(1);

    public static final String FLUSH = "flush";
    public static final String RESTART = "restart";
    public static final String FAILOVER = "failover";
    /** Cluster slots were reassigned without their keys. */
    public static final String SLOTS = "slots";
    /** The data was lost while the monitor was not running. */
    public static final String UNSEEN = "unseen";

    public Loss {
        Json.requireFields(at, shard, label, server, cause, keptUntil);
    }

    /** Times are whole seconds, because users type them into options. */
    public static Instant truncateToSecond(long millis) {
        return Instant.ofEpochSecond(millis / 1_000);
    }

    public Loss withTimeAndShard(Instant moment, String name) {
        return new Loss(moment, name, label, server, cause, keysBefore, keysAfter, writes, keptUntil, labelMessage);
    }

    /**
     * Describes the loss for the user, with its impact and advice.
     *
     * @param name the deployment's name
     */
    public Finding finding(String name) {
        Message fix = Message.join(
                Separator.LINE,
                Message.of("watch.loss.restore", keptUntil),
                Message.of("watch.loss.accept", RedisCli.quoted(name + "=" + CODE + " at " + at)));
        Finding.Text text = new Finding.Text(
                Message.of("watch.where.loss", Texts.orEnglish(labelMessage, label), at),
                Message.join(Separator.COLON, describeCause(), describeExtent()),
                Message.of("watch.loss.risk"),
                fix);
        return Finding.of(CODE, Severity.ERROR, shard, server, text);
    }

    private Message describeCause() {
        return switch (cause) {
            case FLUSH -> Message.of("watch.loss.flush", server);
            case RESTART -> Message.of("watch.loss.restart", server);
            case FAILOVER -> Message.of("watch.loss.failover", server);
            case SLOTS -> Message.of("watch.loss.slots", server);
            default -> Message.of("watch.loss.unseen", server);
        };
    }

    private Message describeExtent() {
        if (writes != 0) {
            return Message.of("watch.loss.writes", writes, keysBefore, keysAfter);
        }
        return keysAfter >= keysBefore
                ? Message.of("watch.loss.memory", keysBefore, keysAfter)
                : Message.of("watch.loss.keys", keysBefore, keysAfter);
    }
}
