package dev.lockstep.readthrough;

import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The status of a cache that {@linkplain CacheSpec#follow follows} the database's change log, as this process sees it.
 *
 * <p>A <em>follower</em> is a process that reads the log and deletes the keys of changed rows. It regularly commits a heartbeat; reading
 * that back from the log is the <em>proof</em> that it has missed no earlier change.
 *
 * @param bound the maximum staleness of a value, which holds whatever the status is
 * @param isFollower whether this process is one of the two that read the log
 * @param proofAge the age of any follower's latest proof; before the first one, the age of this cache. The cache's values expire when it
 *     reaches the bound
 * @param isProven whether there is a proof that is younger than the bound
 * @param deletedKeys how many keys this process has deleted as a follower
 * @param emptyings how often this process has seen the cache cleared, by cause: {@code table}, {@code truncate}, {@code cascade},
 *     {@code ddl}, {@code no-keys}, {@code too-many-keys} and {@code no-proof}
 * @param lastEmptying the cause and details of the latest clear; null if there was none
 * @param trouble why this process's last attempt to follow failed; null once it follows, or others do
 */
public record FollowStatus(
        Duration bound,
        boolean isFollower,
        Duration proofAge,
        boolean isProven,
        long deletedKeys,
        Map<String, Long> emptyings,
        @Nullable String lastEmptying,
        @Nullable String trouble) {

    public FollowStatus {
        emptyings = Collections.unmodifiableMap(new LinkedHashMap<>(emptyings));
    }

    /** Same as {@link #trouble()}. */
    public @Nullable String problem() {
        return trouble;
    }

    /** A one-line summary. */
    @Override
    public String toString() {
        return (isProven
                        ? "confirmed in sync " + proofAge.toMillis() + " ms ago"
                        : "no process has caught up with the change log for " + proofAge.toSeconds()
                                + " s, so cached values expire early")
                + "; max staleness " + bound.toMillis() + " ms; "
                + (isFollower ? "this process reads the change log" : "this process does not read the change log")
                + (lastEmptying == null ? "" : "; cause of the last cache clear: " + lastEmptying)
                + (trouble == null ? "" : "; problem: " + trouble);
    }
}
