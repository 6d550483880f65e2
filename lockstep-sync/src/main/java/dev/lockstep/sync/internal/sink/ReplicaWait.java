package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Shard;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;

/** Waits until the target's replicas hold what some connections have written to its primaries. Confined to one thread. */
public final class ReplicaWait {
    /* WAIT covers only its own connection's writes, and nothing if there were none. So each new connection writes one key. WAIT
     * then also covers everything that the node had accepted before. */

    private static final String WAIT_MILLIS = "200";
    private static final Pattern DEMOTED = Pattern.compile("(?i)(replica|slave) instances|UNBLOCKED");

    private final CopyContext context;
    private final List<TargetNode> primaries;

    private final List<CompletableFuture<Reply>> asked = new ArrayList<>();
    private final List<Integer> wanted = new ArrayList<>();

    private ReplicaWait(CopyContext context, List<TargetNode> primaries) {
        this.context = context;
        this.primaries = primaries;
    }

    /** Writes one key on each connection, so that WAIT covers them all. */
    public static ReplicaWait by(TargetNodes primaries, CopyContext context)
            throws RetryLaterException, InterruptedException {
        List<TargetNode> all = primaries.withRecords();
        ServerConnection.askEach(
                all.stream().map(TargetNode::connection).toList(),
                i -> CommandWords.of("SET", context.own().waitMarker(primaries.slotOf(all.get(i))), "1"));
        return new ReplicaWait(context, all);
    }

    /** Deletes the keys that {@link #by} writes. */
    public static void removeMarkers(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        List<TargetNode> all = primaries.all();
        ServerConnection.askEach(
                all.stream().map(TargetNode::connection).toList(),
                i -> CommandWords.of("DEL", primaries.own().waitMarker(primaries.slotOf(all.get(i)))));
    }

    /** Sends WAIT, unless one is outstanding. */
    public void ask() {
        if (asked.isEmpty()) {
            for (TargetNode primary : primaries) {
                int replicas = replicasOf(primary);
                wanted.add(replicas);
                asked.add(primary.link().call(CommandWords.of("WAIT", Integer.toString(replicas), WAIT_MILLIS)));
            }
        }
    }

    /** How many replicas of a primary can be expected to acknowledge what it has. */
    private int replicasOf(TargetNode primary) {
        Shard shard = context.target().shardOf(primary.node());
        return shard == null
                ? 0
                : (int) shard.replicas().stream()
                        .filter(node -> node.reachable() && node.promotable())
                        .filter(node -> node.info() != null && node.info().linkUp())
                        .count();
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
                    && holds(asked.get(i).join(), wanted.get(i), primaries.get(i));
        }
        asked.clear();
        wanted.clear();
        return all;
    }

    /** A service may refuse WAIT, which matters only if it shows replicas. */
    private static boolean holds(Reply reply, int replicas, TargetNode primary) {
        if (!(reply instanceof Reply.Failure failure)
                || failure.isPassing()
                || DEMOTED.matcher(failure.text()).find()) {
            return reply.number(-1) >= replicas;
        }
        if (replicas > 0) {
            throw new OperatorNeededException(
                    primary.node() + " of the target has replicas, and answered WAIT with: " + failure.text()
                            + ". Without WAIT a failover there could lose writes unseen; grant its user +wait");
        }
        return true;
    }

    /** Waits until the replicas hold everything written so far. */
    public void await() throws RetryLaterException, InterruptedException {
        long since = context.now();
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
        } while (context.now() - since < context.timeout().toNanos());
        throw new RetryLaterException("replicas of the target lag behind by more than "
                + context.timeout().toMillis() + " ms");
    }

    private void awaitAnswers() throws RetryLaterException, InterruptedException {
        try {
            CompletableFuture.allOf(asked.toArray(CompletableFuture<?>[]::new))
                    .exceptionally(lost -> null)
                    .get(context.timeout().toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new RetryLaterException("the target did not answer WAIT");
        }
    }
}
