package dev.lockstep.readthrough.internal.follow;

import dev.lockstep.readthrough.FollowStatus;
import dev.lockstep.readthrough.internal.format.Digest;
import dev.lockstep.readthrough.internal.log.Cause;
import dev.lockstep.readthrough.internal.log.KeyKind;
import dev.lockstep.readthrough.internal.log.Rule;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.math.BigInteger;
import java.time.Duration;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A cache that follows the database's log: its rules, the keys that they can name, and its status. Thread-safe. */
public final class FollowedCache {

    private static final Logger log = LoggerFactory.getLogger("dev.lockstep.readthrough.CachedDatabase");
    private static final int DIGEST_LENGTH = 8;
    private static final long REFUSAL_SHOWN = TimeUnit.SECONDS.toNanos(10);

    final Cells cells;
    final List<Rule> rules;
    /** The same in all processes with these rules, this bound and this namespace. */
    final String digest;

    final LongAdder deletedKeys = new LongAdder();

    private final Duration bound;
    private final LongSupplier clock;
    private final Warnings warnings = new Warnings();
    private final Map<Cause, Long> emptyings = new EnumMap<>(Cause.class);
    private volatile KeyKind[] kinds = {};
    private @Nullable String lastEmptying;
    private @Nullable String trouble;
    private @Nullable String refusal;
    private long refusedAt;
    private boolean isFollower;
    private boolean isProven;
    private long provenAt;

    public FollowedCache(Cells cells, CacheConfig.Following following, LongSupplier clock) {
        this.cells = cells;
        this.rules = following.rules();
        this.bound = following.bound();
        this.clock = clock;
        List<String> spelled = rules.stream()
                .map(rule -> rule.toString().toLowerCase(Locale.ROOT))
                .sorted()
                .toList();
        String namespace = cells.namespace().equals(cells.toString()) ? "" : " " + cells.namespace();
        digest = Digest.of(spelled + " " + bound + namespace).substring(0, DIGEST_LENGTH);
        provenAt = clock.getAsLong();
    }

    String name() {
        return cells.toString();
    }

    /** How long a name lives, in milliseconds. */
    long life() {
        return cells.naming().millis();
    }

    /** The Redis key that lives as long as the latest proof. Only the status depends on it. */
    String proofKey() {
        return Cell.of("lockstep:cache:" + name() + ":proof:" + digest).key();
    }

    void setKinds(Set<KeyKind> ofColumns) {
        kinds = ofColumns.toArray(KeyKind[]::new);
    }

    /**
     * Whether a follower would delete this key. Another spelling of it, such as 017, must bypass the cache.
     *
     * @throws IllegalArgumentException if no column has values of its type
     */
    public boolean follows(Object key, String text) {
        boolean isInteger = key instanceof Integer
                || key instanceof Long
                || key instanceof Short
                || key instanceof Byte
                || key instanceof BigInteger;
        for (KeyKind kind : kinds) {
            if (!(isInteger || key instanceof String || key instanceof UUID || key instanceof Enum)) {
                throw new IllegalArgumentException(
                        "The cache " + name() + " follows " + rules + ", and has got the key " + text
                                + ". Expected the column's value, as an integer, a UUID or a String. For other keys, follow table(*)");
            }
            if (!(isInteger ? kind.takesIntegers() : kind.isSpelledAsInLog(text))) {
                warnings.once(
                        "Some keys of the cache {} bypass it, since no change in {} would name them. Expected the column's value: {}",
                        name(),
                        rules,
                        kind.expected());
                return false;
            }
        }
        return true;
    }

    synchronized void emptied(Cause cause, String detail) {
        long times = emptyings.merge(cause, 1L, Long::sum);
        lastEmptying = cause.word() + " (" + detail + ")";
        if (cause != Cause.TABLE && (times == 1 || cause == Cause.NO_PROOF || cause == Cause.DDL)) {
            log.info("The cache {} was emptied by {}", name(), lastEmptying);
        }
    }

    synchronized void followsHere() {
        isFollower = true;
        if (trouble != null) {
            log.info("This process follows the log for the cache {} again", name());
        }
        trouble = null;
    }

    /** @param why null if nothing has failed */
    synchronized void stopsHere(@Nullable String why) {
        isFollower = false;
        if (why != null && !why.equals(trouble)) {
            log.warn(
                    "This process cannot follow the log for the cache {}. Unless another one does, its values expire after {} ms. {}",
                    name(),
                    bound.toMillis(),
                    why);
        }
        trouble = why == null ? trouble : why;
    }

    /** Redis has refused a follower's command. The status says so for a while. */
    synchronized void refused(String said) {
        refusal = "Redis says: " + said;
        refusedAt = clock.getAsLong();
    }

    /** This process will not try again soon, so its trouble is past as long as the others keep up. */
    synchronized void leftToOthers() {
        trouble = isProven ? null : trouble;
    }

    /**
     * @param millisLeft of the {@link #proofKey}; negative if it is missing, or Redis does not tell
     * @param askedAt when Redis was asked
     */
    synchronized void sawProof(long millisLeft, long askedAt) {
        if (millisLeft >= 0) {
            provenAt = askedAt - TimeUnit.MILLISECONDS.toNanos(life() - millisLeft);
            if (!isProven) {
                log.debug("A log follower has caught up for the cache {}", name());
            }
            isProven = true;
        } else if (isProven && askedAt - provenAt >= TimeUnit.MILLISECONDS.toNanos(life())) {
            isProven = false;
            emptied(Cause.NO_PROOF, "no follower has kept up");
        }
    }

    public synchronized FollowStatus status() {
        Map<String, Long> counts = new LinkedHashMap<>();
        for (Cause cause : Cause.values()) {
            counts.put(cause.word(), emptyings.getOrDefault(cause, 0L));
        }
        Duration age = Duration.ofNanos(clock.getAsLong() - provenAt);
        boolean isRefused = clock.getAsLong() - refusedAt < REFUSAL_SHOWN;
        return new FollowStatus(
                bound,
                isFollower,
                age,
                isProven && age.toMillis() < life(),
                deletedKeys.sum(),
                counts,
                lastEmptying,
                trouble == null && isRefused ? refusal : trouble);
    }
}
