package dev.lockstep.readthrough.internal.cache.protocol;

import java.util.EnumSet;
import java.util.Set;

/**
 * How much a {@link Model} explores.
 *
 * @param failovers of all shards together
 * @param changes of the gate
 */
record Scope(int readers, int writers, int failovers, int changes, Set<Trouble> troubles, Set<Mistake> mistakes) {

    /** What may happen besides crashes, failovers that lose writes, and deletions by anybody at any time. */
    enum Trouble {
        /** At a failover the old primary lives on, with clients that have not heard of it. */
        PARTITION,
        /** Writers cannot reach Redis. */
        AWAY,
        /** Anybody writes anything at the key. */
        OTHERS_WRITE,
        /** A command reaches Redis long after the read began. */
        SLOW_COMMANDS,
        /** Each transaction changes two keys, with a command for each. */
        TWO_KEYS,
        /** One of the transactions clears the whole cache, whose name is at another shard. */
        CLEARING,
        /** The slot moves to another shard, and back. */
        MOVES,
        /** A move may be given up, and what was moved is brought back. */
        MOVES_GIVEN_UP,
        /** A planned switchover, after which the cache stays warm. */
        SWITCHOVER,
        /** A reader that got a value may refresh it. */
        REFRESHES,
        /** Near caches show what they have heard of last. */
        NEAR,
        /** Readers may go by a name of the cache that they remember. */
        REMEMBERED_NAMES,
        /** One process loses the database, and makes stale reads. */
        OUTAGE
    }

    static Scope of(int readers, int writers, int failovers, int changes, Trouble... troubles) {
        return new Scope(readers, writers, failovers, changes, Set.of(troubles), EnumSet.noneOf(Mistake.class));
    }

    Scope with(Mistake mistake) {
        return new Scope(readers, writers, failovers, changes, troubles, EnumSet.of(mistake));
    }

    /** Whether somebody may go by what a primary had a moment ago. */
    boolean hasMemories() {
        return has(Trouble.NEAR) || has(Trouble.REMEMBERED_NAMES);
    }

    boolean has(Trouble trouble) {
        return troubles.contains(trouble);
    }

    boolean has(Mistake mistake) {
        return mistakes.contains(mistake);
    }
}
