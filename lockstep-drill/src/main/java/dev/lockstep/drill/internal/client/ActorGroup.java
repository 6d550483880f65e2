package dev.lockstep.drill.internal.client;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;

/**
 * The actors of one client, and their roles. Most write and read in their own session, and a quarter share the client's default session.
 * Some only read, either in their own session or within their own staleness bound.
 *
 * @param actors the writers first, and among those the ones with the shared session last
 */
record ActorGroup(List<Actor> actors, int writerCount, int sharedWriterCount) {

    /**
     * Assigns the roles in thread order: writers with their own session, writers with the shared session, readers with their own session,
     * and readers with the shared session and a random staleness bound of 50 to 500 ms.
     */
    static ActorGroup of(int threads, long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        int boundedReaderCount = Math.max(1, threads * 3 / 16);
        int sessionReaderCount = threads / 8;
        int sharedWriterCount = Math.max(1, threads / 4);
        int writerCount = threads - boundedReaderCount - sessionReaderCount;
        List<Actor> actors = new ArrayList<>();
        for (int thread = 0; thread < threads; thread++) {
            boolean isBounded = thread >= threads - boundedReaderCount;
            boolean isShared = isBounded || (thread >= writerCount - sharedWriterCount && thread < writerCount);
            long stalenessBoundNanos = isBounded ? (50 + random.nextInt(450)) * 1_000_000L : 0;
            actors.add(new Actor(thread, isShared ? Actor.SHARED : thread, stalenessBoundNanos));
        }
        return new ActorGroup(List.copyOf(actors), writerCount, sharedWriterCount);
    }

    boolean isWriter(Actor actor) {
        return actor.thread() < writerCount;
    }

    /** The index of the first writer in the actor's session. That is the actor itself, unless it uses the shared session. */
    int firstWriterInSession(Actor actor) {
        return actor.session() == Actor.SHARED ? writerCount - sharedWriterCount : actor.thread();
    }

    int writerCountInSession(Actor actor) {
        return actor.session() == Actor.SHARED ? sharedWriterCount : 1;
    }
}
