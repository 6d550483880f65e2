package dev.lockstep.sync.internal.keywise;

import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The open requests to be in step, and the round or mark for which each still waits. It serves one worker in one session, and is confined to its thread.
 */
final class InStepRequests {

    /* A request begins with a fence and a reading of the command counts. After those, each earlier change is marked, or a round is
     * requested for it. The request waits for that round, and then for the marks so far, which include the keys that the round could
     * not read.
     *
     * A flush during that round may remove a key before the round has read it, so that the target keeps an old value. The next round
     * deletes that key, so the request waits for one more. It ignores later flushes, which hide nothing that it waits for and could
     * delay it for ever. */

    /** A request for which large keys do not rest. */
    static final class Urgent extends CompletableFuture<Void> {}

    private static final class Waiting {
        long round;
        boolean coversFlush;
        long mark = -1;
        boolean isFulfilled;

        Waiting(long round) {
            this.round = round;
        }
    }

    private final Set<CompletableFuture<Void>> requests;
    private final RoundPlan plan;
    private final Marks marks;
    private final Consumer<CompletableFuture<Void>> fulfilled;
    private final IdentityHashMap<CompletableFuture<Void>, Waiting> begun = new IdentityHashMap<>();

    /**
     * @param requests outlive the session; other threads add to them
     * @param fulfilled receives each request once, when this worker has done its part
     */
    InStepRequests(
            Set<CompletableFuture<Void>> requests,
            RoundPlan plan,
            Marks marks,
            Consumer<CompletableFuture<Void>> fulfilled) {
        this.fulfilled = fulfilled;
        this.requests = requests;
        this.plan = plan;
        this.marks = marks;
    }

    List<CompletableFuture<Void>> fresh() {
        return requests.stream()
                .filter(request -> !request.isDone() && !begun.containsKey(request))
                .toList();
    }

    /** @param fenced requests that were made before the latest fence began */
    void begin(List<CompletableFuture<Void>> fenced) {
        fenced.forEach(request -> begun.put(request, new Waiting(plan.requested())));
    }

    /** Whether no request that has begun waits for this worker. */
    boolean isEmpty() {
        return begun.values().stream().allMatch(waiting -> waiting.isFulfilled);
    }

    /** Whether an {@link Urgent} request is open, also one that has not begun. */
    boolean isUrgent() {
        return requests.stream().anyMatch(request -> request instanceof Urgent && !request.isDone());
    }

    /** Passes on the requests that are fulfilled. Call it only when the key of each mark that was taken has been copied. */
    void complete() {
        begun.forEach((request, waiting) -> {
            if (waiting.isFulfilled) {
                return;
            }
            if (waiting.round < plan.afterGap()) { // the gap may have dropped marks that it waits for
                waiting.round = plan.afterGap();
                waiting.coversFlush = false;
                waiting.mark = -1;
            }
            if (plan.hasCompleted(waiting.round) && !waiting.coversFlush) {
                waiting.round = Math.max(waiting.round, plan.afterGapOrFlush());
                waiting.coversFlush = true;
            }
            if (plan.hasCompleted(waiting.round)) {
                waiting.mark = waiting.mark < 0 ? marks.latest() : waiting.mark;
                if (marks.areTaken(waiting.mark)) {
                    waiting.isFulfilled = true;
                    fulfilled.accept(request);
                }
            }
        });
        requests.removeIf(CompletableFuture::isDone);
        begun.keySet().removeIf(CompletableFuture::isDone);
    }
}
