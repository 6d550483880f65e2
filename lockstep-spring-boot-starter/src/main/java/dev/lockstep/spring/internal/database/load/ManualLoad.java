package dev.lockstep.spring.internal.database.load;

import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.key.ResolvedKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import reactor.core.scheduler.Schedulers;

/**
 * Tracks cache-aside code without annotations: the application misses in {@code Cache.get}, queries the database, and calls {@code
 * Cache.put}. A database cache normally treats an explicit put as an eviction. With the setting {@code fill-on-put}, a put that completes
 * such a load stores its value.
 *
 * <p>The load may hold the key's claim; abandoning the load releases the claim. The put may never come, so the load expires once its thread
 * has stopped querying. Confined to that thread, except for the expiry.
 */
public final class ManualLoad {

    /** Bounded, since each load checks every connection of its thread. */
    private static final int MAX_PER_THREAD = 64;

    private static final int MAX_LIFETIME_SECONDS = 10;

    /** SELECT or WITH, after any spaces, parentheses and comments. */
    private static final Pattern QUERY =
            Pattern.compile("(?is)(?:[\\s(]++|/\\*.*?\\*/|--[^\\n]*+)*+(?:select|with)\\b");

    /** Within a query: a locking read, a data-modifying CTE, or a second statement. */
    private static final Pattern WRITE = Pattern.compile("(?i)\\b(?:insert|update|delete|merge|into)\\s|;\\s*\\w");

    private static final ThreadLocal<@Nullable List<ManualLoad>> PENDING = new ThreadLocal<>();

    private final PendingLoad load;

    private volatile boolean ended;

    private ManualLoad(PendingLoad load) {
        this.load = load;
    }

    /** Registers a load after a miss. Earlier loads of this cache that have queried without a put presumably found nothing, and end. */
    public static void begin(PendingLoad load) {
        abandon(earlier -> earlier.load.cache.equals(load.cache) && earlier.load.queryCount() > 0);
        List<ManualLoad> pending = new ArrayList<>(pending());
        if (pending.size() >= MAX_PER_THREAD) {
            load.abandon();
            return;
        }
        ManualLoad manual = new ManualLoad(load);
        pending.add(manual);
        PENDING.set(pending);
        manual.scheduleExpiryCheck(MAX_LIFETIME_SECONDS, /* queriesSoFar= */ 0);
    }

    private void scheduleExpiryCheck(int secondsLeft, int queriesSoFar) {
        Schedulers.parallel().schedule(() -> expireIfIdle(secondsLeft - 1, queriesSoFar), 1, TimeUnit.SECONDS);
    }

    /**
     * Runs once a second. Ends the load if it has not queried since the last check, or at its maximum lifetime. With
     * {@code fill-on-put=any-load} a load need not query, so only the lifetime applies.
     */
    private synchronized void expireIfIdle(int secondsLeft, int queriesBefore) {
        boolean mayBeLoading = load.isQuerying()
                || load.queryCount() != queriesBefore
                || load.cache.group().fillsOnPutAfterAnyLoad();
        if (!ended && secondsLeft > 0 && mayBeLoading) {
            scheduleExpiryCheck(secondsLeft, load.queryCount());
        } else if (tryEnd()) {
            load.releaseClaim();
        }
    }

    /** Returns false if it had ended already. */
    private synchronized boolean tryEnd() {
        boolean wasPending = !ended;
        ended = true;
        return wasPending;
    }

    /** Removes this thread's load of the key and returns it, for the caller to complete or abandon; null if there is none. */
    public static @Nullable PendingLoad take(CacheGroup group, ResolvedKey key) {
        for (ManualLoad manual : pending()) {
            if (manual.load.isFor(group, key) && manual.tryEnd()) {
                remove(manual);
                return manual.load;
            }
        }
        return null;
    }

    public static void abandon(CacheGroup group, ResolvedKey key) {
        abandon(manual -> manual.load.isFor(group, key));
    }

    /** Abandons this thread's loads if the statement may write, since a later put may then carry the written value, not a loaded one. */
    public static void beforeStatement(String sql) {
        if (isPending() && !isQuery(sql)) {
            abandon(any -> true);
        }
    }

    public static boolean isQuery(String sql) {
        return QUERY.matcher(sql).lookingAt() && !WRITE.matcher(sql).find();
    }

    /** Whether this thread has a load. First removes expired ones, since the timer cannot touch this thread's list and connections. */
    public static boolean isPending() {
        abandon(manual -> manual.ended);
        return !pending().isEmpty();
    }

    static void forEach(Consumer<PendingLoad> action) {
        if (isPending()) {
            pending().forEach(manual -> action.accept(manual.load));
        }
    }

    private static void abandon(Predicate<ManualLoad> filter) {
        for (ManualLoad manual : pending()) {
            if (filter.test(manual)) {
                manual.tryEnd();
                remove(manual);
                manual.load.abandon();
            }
        }
    }

    private static void remove(ManualLoad manual) {
        List<ManualLoad> rest = new ArrayList<>(pending());
        rest.remove(manual);
        PENDING.set(rest.isEmpty() ? null : rest);
    }

    /** This thread's loads. The list is copied on write, so callers may remove loads while iterating. */
    private static List<ManualLoad> pending() {
        return Objects.requireNonNullElse(PENDING.get(), List.of());
    }
}
