package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;

/** Waits until the target's replicas hold what some connections have written to its primaries. Confined to one thread. */
public final class ReplicaWait {
    /* WAIT covers only its own connection's writes, and nothing if there were none. So each new connection writes one key. WAIT
     * then also covers everything that the node had accepted before. */

    private static final String WAIT_MILLIS = "200";

    private final TargetTopology target;
    private final List<TargetNode> primaries;
    private final Duration timeout;
    private final List<CompletableFuture<Reply>> asked = new ArrayList<>();
    private final List<Integer> wanted = new ArrayList<>();

    private ReplicaWait(TargetTopology target, List<TargetNode> primaries, Duration timeout) {
        this.target = target;
        this.primaries = primaries;
        this.timeout = timeout;
    }

    /** Writes one key on each connection, so that WAIT covers them all. */
    public static ReplicaWait by(TargetNodes primaries, CopyContext context)
            throws RetryLaterException, InterruptedException {
        List<TargetNode> all = primaries.all();
        all.add(primaries.records());
        for (TargetNode primary : all) {
            int slot = primary == primaries.records() ? 0 : primaries.slotOf(primary);
            primary.connection().ask("SET", context.own().waitMarker(slot), "1");
        }
        return new ReplicaWait(new TargetTopology(context.target()), all, context.timeout());
    }

    /** Deletes the keys that {@link #by} writes. */
    public static void removeMarkers(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        for (TargetNode primary : primaries.all()) {
            primary.connection().ask("DEL", primaries.own().waitMarker(primaries.slotOf(primary)));
        }
    }

    /** Sends WAIT, unless one is outstanding. */
    public void ask() {
        if (asked.isEmpty()) {
            for (TargetNode primary : primaries) {
                int replicas = target.replicas(primary.node());
                wanted.add(replicas);
                asked.add(primary.link().call(CommandWords.of("WAIT", Integer.toString(replicas), WAIT_MILLIS)));
            }
        }
    }

    public boolean isAsked() {
        return !asked.isEmpty();
    }

    public boolean isAnswered() {
        return asked.stream().allMatch(CompletableFuture::isDone);
    }

    /** Consumes the replies; true if the replicas hold everything that was written before the WAIT. */
    public boolean take() {
        boolean all = true;
        for (int i = 0; i < asked.size(); i++) {
            all &= !asked.get(i).isCompletedExceptionally()
                    && asked.get(i).join() instanceof Reply.Count acknowledged
                    && acknowledged.value() >= wanted.get(i);
        }
        asked.clear();
        wanted.clear();
        return all;
    }

    /** Waits until the replicas hold everything written so far. */
    public void await(LongSupplier clock) throws RetryLaterException, InterruptedException {
        long since = clock.getAsLong();
        if (isAsked()) {
            awaitAnswers();
            take();
        }
        do {
            ask();
            awaitAnswers();
            boolean lost = asked.stream().anyMatch(CompletableFuture::isCompletedExceptionally);
            if (take()) {
                return;
            }
            if (lost) {
                throw new RetryLaterException("a connection to the target was lost while its replicas were waited for");
            }
        } while (clock.getAsLong() - since < timeout.toNanos());
        throw new RetryLaterException("replicas of the target lag behind by more than " + timeout.toMillis() + " ms");
    }

    private void awaitAnswers() throws RetryLaterException, InterruptedException {
        try {
            CompletableFuture.allOf(asked.toArray(CompletableFuture<?>[]::new))
                    .exceptionally(lost -> null)
                    .get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new RetryLaterException("the target did not answer WAIT");
        }
    }
}
