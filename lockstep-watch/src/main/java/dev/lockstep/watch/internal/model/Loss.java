package dev.lockstep.watch.internal.model;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.watch.internal.io.Json;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;

/**
 * A detected data loss in one shard. Stored as JSON.
 *
 * @param at when it was detected, which also identifies it. Shards that lose data together share this time
 * @param label the shard's display name at that time
 * @param cause one of the constants below
 * @param writes a lower bound on the lost writes; 0 if only the key count shows the loss
 * @param keptUntil the latest moment to restore from a backup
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
        Instant keptUntil) {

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
        return new Loss(moment, name, label, server, cause, keysBefore, keysAfter, writes, keptUntil);
    }

    /**
     * Describes the loss for the user, with its impact and advice.
     *
     * @param name the deployment's name
     */
    public Finding finding(String name) {
        String keys = keysBefore == 1
                ? String.format(Locale.ROOT, "1 key became %,d", keysAfter)
                : String.format(Locale.ROOT, "%,d keys became %,d", keysBefore, keysAfter);
        String lost =
                writes == 0 ? keys : String.format(Locale.ROOT, "at least %,d writes are lost, and %s", writes, keys);
        if (writes == 0 && keysAfter >= keysBefore) {
            lost = String.format(Locale.ROOT, "more than half of the memory is gone, and %s", keys);
        }
        String causeText = switch (cause) {
            case FLUSH -> "primary " + server + " was flushed";
            case RESTART -> "primary " + server + " came back from a restart without its latest data";
            case FAILOVER -> "primary " + server + " took over without the latest data";
            case SLOTS -> "the slots of primary " + server + " went to other shards without their keys";
            default -> "primary " + server + " lost its data while watch was not running";
        };
        return new Finding(
                CODE,
                Severity.ERROR,
                label + ", " + at,
                shard,
                server,
                lost + ": " + causeText,
                "Its replicas follow it, so they lose the same. Applications miss that data, or read older values",
                "If you have a backup, restore " + keptUntil + " or an earlier moment (docs/backup.md).\n"
                        + "This finding stays for a day. To end it sooner, start watch with --accept "
                        + RedisCli.quoted(name + "=" + CODE + " at " + at));
    }
}
