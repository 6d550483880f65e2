package dev.lockstep.sync.internal.copy.keywise;

import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Tracks callers that wait until a key-by-key copy has applied all earlier writes. Each request waits for a round, if one is needed, and
 * then for the queue of changed keys. Serves one worker until it reconnects, and is confined to its thread.
 */
final class CatchUpRequests {

    /* The source reports changed keys through change feeds. A request starts only after a barrier on those feeds and a read of the command
     * statistics. By then each earlier change is queued, or a round is requested for it. The request then waits for three things in turn:
     * 1. The last requested round. After a gap (lost notifications), it starts over with the first round after the gap.
     * 2. One more round if the source was flushed meanwhile, since the target may keep a key that vanished before it was scanned. Later
     * flushes are ignored: they hide no earlier write, and could delay the request forever.
     * 3. The keys queued so far, including those that the round could not read. */

    /** A request that suspends the throttling of large-key reads. */
    static final class Urgent extends CompletableFuture<Void> {}

    private static final class WaitState {
        long requiredRound;
        /** Whether {@link #requiredRound} has already been extended for flushes. */
        boolean coversFlush;
        /** The last dirty-key entry to wait for; null until the round has completed. */
        @Nullable
        Long requiredSequence;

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

    /** Starts requests that were made before the latest barrier on the change feeds. */
    void start(List<CompletableFuture<Void>> requestsBeforeBarrier) {
        requestsBeforeBarrier.forEach(request -> stateByRequest.put(request, new WaitState(rounds.lastRequested())));
    }

    boolean areStartedFulfilled() {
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
                state.requiredSequence = null;
            }
            if (rounds.hasCompleted(state.requiredRound) && !state.coversFlush) {
                state.requiredRound = Math.max(state.requiredRound, rounds.firstAfterGapOrFlush());
                state.coversFlush = true;
            }
            if (rounds.hasCompleted(state.requiredRound)) {
                if (state.requiredSequence == null) {
                    state.requiredSequence = dirtyKeys.latestSequence();
                }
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
