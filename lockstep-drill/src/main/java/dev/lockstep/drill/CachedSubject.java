package dev.lockstep.drill;

import dev.lockstep.readthrough.Agreement;
import java.util.List;

/**
 * A cache under test.
 *
 * @param promise what the judge expects of it
 * @param isControl whether it runs only for comparison, so that its verdict does not count for the drill
 * @param settings its settings, one line each
 */
record CachedSubject(
        String name, Promise promise, boolean isControl, List<String> settings, Caching.Connector connector) {

    /** From when on a read must see a commit. */
    enum Promise {
        /** From when the commit has returned. */
        SINCE_COMMIT,
        /** From when the writer has notified the cache. */
        SINCE_TOLD;

        long since(CacheHistory.Commit commit) {
            return this == SINCE_COMMIT ? commit.ended() : commit.told();
        }
    }

    static final String NEVER_OLDER = "never older";
    static final String SOON_EQUAL = "soon equal";
    static final String EVICT = "evict after commit";
    static final String DELETE_TWICE = "delayed double delete";

    /** Writers without a cache, which are the baseline for the writers of the caches. */
    static final CachedSubject NONE =
            new CachedSubject("no cache", Promise.SINCE_COMMIT, true, List.of(), setup -> new NoCaching());

    /** Both levels of Lockstep, and both controls. */
    static List<CachedSubject> all() {
        return List.of(
                new CachedSubject(
                        NEVER_OLDER,
                        Promise.SINCE_COMMIT,
                        false,
                        List.of("changing(…) before the commit", spec(Agreement.NEVER_OLDER)),
                        setup -> LockstepCaching.connect(setup, Agreement.NEVER_OLDER)),
                new CachedSubject(
                        SOON_EQUAL,
                        Promise.SINCE_TOLD,
                        false,
                        List.of("changed(…) after the commit", spec(Agreement.SOON_EQUAL)),
                        setup -> LockstepCaching.connect(setup, Agreement.SOON_EQUAL)),
                new CachedSubject(
                        EVICT,
                        Promise.SINCE_COMMIT,
                        true,
                        List.of(
                                "GET, else load and SETEX",
                                "DEL after the commit, repeated until it was answered",
                                lettuce()),
                        setup -> new UsualCaching(setup, false)),
                new CachedSubject(
                        DELETE_TWICE,
                        Promise.SINCE_COMMIT,
                        true,
                        List.of(
                                "GET, else load and SETEX",
                                "DEL before the commit, after it, and again " + UsualCaching.SECOND_DELETION_MILLIS
                                        + " ms later, each repeated until it was answered",
                                lettuce()),
                        setup -> new UsualCaching(setup, true)));
    }

    private static String spec(Agreement agreement) {
        return LockstepCaching.spec(agreement).toString();
    }

    private static String lettuce() {
        return "plain Lettuce, timeout " + DrillSettings.text(UsualCaching.TIMEOUT);
    }

    /** The prefix of the cache's keys. */
    String prefix() {
        return name.replace(' ', '-');
    }
}
