package dev.lockstep.sync.internal.copy.keywise;

import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Decides when one worker has done its part of each catch-up request: when it has copied every write to its slots that preceded the
 * request. Serves one session, and is confined to the worker's thread.
 */
final class CatchUpRequests {

    static final class Urgent extends CompletableFuture<Void> {}

    /** What a request waits for, in this order. At its start, each earlier change is queued, or has a round requested for it. */
    private enum Stage {
        /** The last round that was requested before the start. After a gap, the request starts over with the first round after the gap. */
        ROUND,
        /**
         * One more round, if the source was flushed meanwhile: the target may keep a key that vanished before it was scanned. Later flushes
         * are ignored, since they hide no earlier write, and could delay the request forever.
         */
        ROUND_AFTER_FLUSH,
        /** The keys that were queued by the end of that round, including those that the round could not read. */
        QUEUED_KEYS,
        FULFILLED
    }

    private static final class WaitState {
        Stage stage = Stage.ROUND;
        long requiredRound;
        long requiredSequence;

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

    /** Call it only when each change that preceded these requests is queued, or has a round requested for it. */
    void start(List<CompletableFuture<Void>> newRequests) {
        newRequests.forEach(request -> stateByRequest.put(request, new WaitState(rounds.lastRequested())));
    }

    boolean areStartedFulfilled() {
        return stateByRequest.values().stream().allMatch(state -> state.stage == Stage.FULFILLED);
    }

    /** Whether an {@link Urgent} request is open, also one that has not begun. */
    boolean isUrgent() {
        return requests.stream().anyMatch(request -> request instanceof Urgent && !request.isDone());
    }

    /** Reports the fulfilled requests. Call it only when every key taken from the queue has been copied. */
    void completeFulfilled() {
        stateByRequest.forEach(this::advance);
        requests.removeIf(CompletableFuture::isDone);
        stateByRequest.keySet().removeIf(CompletableFuture::isDone);
    }

    private void advance(CompletableFuture<Void> request, WaitState state) {
        if (state.stage != Stage.FULFILLED && state.requiredRound < rounds.firstAfterGap()) {
            state.requiredRound = rounds.firstAfterGap();
            state.stage = Stage.ROUND;
        }
        if (state.stage == Stage.ROUND && rounds.hasCompleted(state.requiredRound)) {
            state.requiredRound = Math.max(state.requiredRound, rounds.firstAfterGapOrFlush());
            state.stage = Stage.ROUND_AFTER_FLUSH;
        }
        if (state.stage == Stage.ROUND_AFTER_FLUSH && rounds.hasCompleted(state.requiredRound)) {
            state.requiredSequence = dirtyKeys.latestSequence();
            state.stage = Stage.QUEUED_KEYS;
        }
        if (state.stage == Stage.QUEUED_KEYS && dirtyKeys.isDrainedUpTo(state.requiredSequence)) {
            state.stage = Stage.FULFILLED;
            onFulfilled.accept(request);
        }
    }
}
