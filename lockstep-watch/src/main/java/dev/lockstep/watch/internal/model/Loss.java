package dev.lockstep.watch.internal.model;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.watch.internal.io.Json;
import java.time.Duration;
import java.time.Instant;
import java.util.Locale;

/**
 * Data that a shard has lost.
 *
 * @param at names the event. Shards that lose their data together have the same
 * @param label the shard's name for people, as it was then
 * @param writes at least so many writes are lost; 0 if only the keys tell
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
    public static final Duration TOLD_FOR = Duration.ofDays(1);

    public static final String FLUSH = "flush";
    public static final String RESTART = "restart";
    public static final String FAILOVER = "failover";
    public static final String SLOTS = "slots";
    public static final String UNSEEN = "unseen";

    public Loss {
        Json.required(at, shard, label, server, cause, keptUntil);
    }

    /** A loss names its moments in whole seconds, as people type them. */
    public static Instant second(long millis) {
        return Instant.ofEpochSecond(millis / 1_000);
    }

    public Loss with(Instant moment, String name) {
        return new Loss(moment, name, label, server, cause, keysBefore, keysAfter, writes, keptUntil);
    }

    /** @param name of the deployment */
    public Finding finding(String name) {
        String keys = keysBefore == 1
                ? String.format(Locale.ROOT, "1 key became %,d", keysAfter)
                : String.format(Locale.ROOT, "%,d keys became %,d", keysBefore, keysAfter);
        String lost =
                writes == 0 ? keys : String.format(Locale.ROOT, "at least %,d writes are lost, and %s", writes, keys);
        if (writes == 0 && keysAfter >= keysBefore) {
            lost = String.format(Locale.ROOT, "more than half of the memory is gone, and %s", keys);
        }
        String how = switch (cause) {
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
                lost + ": " + how,
                "Its replicas follow it, so they lose the same. Applications miss that data, or read older values",
                "If you have a backup, restore " + keptUntil + " or an earlier moment (docs/backup.md).\n"
                        + "This finding stays for a day. To end it sooner, start watch with --accept "
                        + RedisCli.quoted(name + "=" + CODE + " at " + at));
    }
}
