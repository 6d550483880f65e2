package dev.lockstep.sync.internal.keywise;

import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Tracks callers that wait until a key-by-key copy has applied all earlier writes. Each request waits for a <em>round</em> (full scan), if
 * one is needed, and then for the queue of changed keys. Serves one worker until it reconnects, and is confined to its thread.
 */
final class CatchUpRequests {

    /* A request starts after a barrier on the change feeds and a read of the command statistics. By then each earlier change is queued, or
     * a round is requested for it. The request waits for that round, and then for the keys queued so far, which include those that the
     * round could not read.
     *
     * A flush during that round may remove a key before the round has read it, so that the target keeps an old value. The next round
     * deletes that key, so the request waits for one more. It ignores later flushes, which hide nothing that it waits for and could delay
     * it forever. */

    /** A request that suspends the throttling of large-key reads. */
    static final class Urgent extends CompletableFuture<Void> {}

    private static final class WaitState {
        long requiredRound;
        boolean coversFlush;
        /** The last dirty-key entry to wait for; -1 until the round has completed. */
        long requiredSequence = -1;

        boolean isFulfilled;

        WaitState(long requiredRound) {
            this.requiredRound = requiredRound;
        }
    }

    private final Set<CompletableFuture<Void>> requests;
    private final RoundSchedule rounds;
    private final DirtyKeyQueue dirtyKeys;
    private final Consumer<CompletableFuture<Void>> onFulfilled;
    private final IdentityHashMap<CompletableFuture<Void>, WaitState> stateByRequest = new IdentityHashMap<>();

    /**
     * @param requests outlive the session; other threads add to them
     * @param onFulfilled receives each request once, when this worker has done its part
     */
    CatchUpRequests(
            Set<CompletableFuture<Void>> requests,
            RoundSchedule rounds,
            DirtyKeyQueue dirtyKeys,
            Consumer<CompletableFuture<Void>> onFulfilled) {
        this.onFulfilled = onFulfilled;
        this.requests = requests;
        this.rounds = rounds;
        this.dirtyKeys = dirtyKeys;
    }

    List<CompletableFuture<Void>> unstarted() {
        return requests.stream()
                .filter(request -> !request.isDone() && !stateByRequest.containsKey(request))
                .toList();
    }

    /** @param fenced requests made before the latest barrier on the change feeds */
    void start(List<CompletableFuture<Void>> fenced) {
        fenced.forEach(request -> stateByRequest.put(request, new WaitState(rounds.lastRequested())));
    }

    /** Whether no request that has begun waits for this worker. */
    boolean isEmpty() {
        return stateByRequest.values().stream().allMatch(state -> state.isFulfilled);
    }

    /** Whether an {@link Urgent} request is open, also one that has not begun. */
    boolean isUrgent() {
        return requests.stream().anyMatch(request -> request instanceof Urgent && !request.isDone());
    }

    /** Reports the fulfilled requests. Call it only when every key taken from the queue has been copied. */
    void completeFulfilled() {
        stateByRequest.forEach((request, state) -> {
            if (state.isFulfilled) {
                return;
            }
            if (state.requiredRound < rounds.firstAfterGap()) { // lost notifications may include keys that it waits for
                state.requiredRound = rounds.firstAfterGap();
                state.coversFlush = false;
                state.requiredSequence = -1;
            }
            if (rounds.hasCompleted(state.requiredRound) && !state.coversFlush) {
                state.requiredRound = Math.max(state.requiredRound, rounds.firstAfterGapOrFlush());
                state.coversFlush = true;
            }
            if (rounds.hasCompleted(state.requiredRound)) {
                state.requiredSequence =
                        state.requiredSequence < 0 ? dirtyKeys.latestSequence() : state.requiredSequence;
                if (dirtyKeys.isDrainedUpTo(state.requiredSequence)) {
                    state.isFulfilled = true;
                    onFulfilled.accept(request);
                }
            }
        });
        requests.removeIf(CompletableFuture::isDone);
        stateByRequest.keySet().removeIf(CompletableFuture::isDone);
    }
}
