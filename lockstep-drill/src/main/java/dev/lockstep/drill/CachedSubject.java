package dev.lockstep.drill;

import dev.lockstep.readthrough.Agreement;
import java.util.List;

/**
 * A cache that is drilled.
 *
 * @param promise by which it is judged
 * @param isControl whether it is there for comparison, so that its verdict is not the drill's
 * @param settings how it is kept, one line each
 */
record CachedSubject(
        String name, Promise promise, boolean isControl, List<String> settings, Caching.Connector connector) {

    /** From when on a read must see a commit. */
    enum Promise {
        /** From the moment when it has returned. */
        SINCE_COMMIT,
        /** From the moment when the cache has been told of it. */
        SINCE_TOLD;

        long since(CacheHistory.Commit commit) {
            return this == SINCE_COMMIT ? commit.ended() : commit.told();
        }
    }

    static final String NEVER_OLDER = "never older";
    static final String SOON_EQUAL = "soon equal";
    static final String EVICT = "evict after commit";
    static final String DELETE_TWICE = "delayed double delete";

    /** Writers alone, with which those of the caches are compared. */
    static final CachedSubject NONE =
            new CachedSubject("no cache", Promise.SINCE_COMMIT, true, List.of(), place -> new NoCaching());

    /** Both levels of Lockstep, and both controls. */
    static List<CachedSubject> all() {
        return List.of(
                new CachedSubject(
                        NEVER_OLDER,
                        Promise.SINCE_COMMIT,
                        false,
                        List.of("changing(…) before the commit", spec(Agreement.NEVER_OLDER)),
                        place -> LockstepCaching.connect(place, Agreement.NEVER_OLDER)),
                new CachedSubject(
                        SOON_EQUAL,
                        Promise.SINCE_TOLD,
                        false,
                        List.of("changed(…) after the commit", spec(Agreement.SOON_EQUAL)),
                        place -> LockstepCaching.connect(place, Agreement.SOON_EQUAL)),
                new CachedSubject(
                        EVICT,
                        Promise.SINCE_COMMIT,
                        true,
                        List.of(
                                "GET, else load and SETEX",
                                "DEL after the commit, repeated until it was answered",
                                lettuce()),
                        place -> new UsualCaching(place, false)),
                new CachedSubject(
                        DELETE_TWICE,
                        Promise.SINCE_COMMIT,
                        true,
                        List.of(
                                "GET, else load and SETEX",
                                "DEL before the commit, after it, and again " + UsualCaching.SECOND_DELETION_MILLIS
                                        + " ms later, each repeated until it was answered",
                                lettuce()),
                        place -> new UsualCaching(place, true)));
    }

    private static String spec(Agreement agreement) {
        return LockstepCaching.spec(agreement).toString();
    }

    private static String lettuce() {
        return "plain Lettuce, timeout " + DrillSettings.text(UsualCaching.TIMEOUT);
    }

    /** The beginning of its keys. */
    String prefix() {
        return name.replace(' ', '-');
    }
}
