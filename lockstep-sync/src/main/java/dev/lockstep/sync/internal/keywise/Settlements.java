package dev.lockstep.sync.internal.keywise;

import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** Those who wait until the target holds what the source had when they asked, as far as one session has come. Confined to one thread. */
final class Settlements {

    /* A request begins with a fence and a look at the counters, after which each earlier change is a mark or is owed to a round.
     * Then it waits for that round, and then for the marks so far, which include the keys that the round could not read.
     *
     * A flush under that round may remove a key before the round has read it, so that the target keeps an old value. The next round
     * deletes that key. Later flushes hide nothing that the request waits for, so that they cannot hold it up for ever. */

    private static final class Waiting {
        long round;
        boolean extended;
        long mark = -1;

        Waiting(long round) {
            this.round = round;
        }
    }

    private final Set<CompletableFuture<Void>> requests;
    private final RoundPlan plan;
    private final Marks marks;
    private final IdentityHashMap<CompletableFuture<Void>, Waiting> begun = new IdentityHashMap<>();

    /** @param requests outlive the session; other threads add to them */
    Settlements(Set<CompletableFuture<Void>> requests, RoundPlan plan, Marks marks) {
        this.requests = requests;
        this.plan = plan;
        this.marks = marks;
    }

    List<CompletableFuture<Void>> fresh() {
        return requests.stream().filter(request -> !begun.containsKey(request)).toList();
    }

    /** @param fenced requests that were made before the latest fence began */
    void begin(List<CompletableFuture<Void>> fenced) {
        fenced.forEach(request -> begun.put(request, new Waiting(plan.owed())));
    }

    boolean isEmpty() {
        return begun.isEmpty();
    }

    /** The number of the latest mark that somebody waits for. */
    long urgent() {
        return begun.values().stream().mapToLong(waiting -> waiting.mark).max().orElse(-1);
    }

    /** Completes the requests that are fulfilled. Call it only while no mark is taken and not yet worked off. */
    void complete() {
        begun.forEach((request, waiting) -> {
            if (waiting.round < plan.afterLoss()) { // the gap may have dropped marks that it waits for
                waiting.round = plan.afterLoss();
                waiting.extended = false;
                waiting.mark = -1;
            }
            if (plan.hasDone(waiting.round) && !waiting.extended) {
                waiting.round = Math.max(waiting.round, plan.afterGap());
                waiting.extended = true;
            }
            if (plan.hasDone(waiting.round)) {
                waiting.mark = waiting.mark < 0 ? marks.latest() : waiting.mark;
                if (marks.areTaken(waiting.mark)) {
                    request.complete(null);
                }
            }
        });
        requests.removeIf(CompletableFuture::isDone);
        begun.keySet().removeIf(CompletableFuture::isDone);
    }
}
