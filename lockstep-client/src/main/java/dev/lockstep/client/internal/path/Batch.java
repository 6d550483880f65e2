package dev.lockstep.client.internal.path;

import dev.lockstep.client.RefusedException;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.lettuce.Batched;
import io.lettuce.core.RedisCommandInterruptedException;
import io.lettuce.core.internal.ExceptionFactory;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.protocol.RedisCommand;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The implementation of {@code View.batch}: commands that are sent together and awaited together. Each is a separate call with all
 * guarantees of its view.
 */
public final class Batch {

    /** The server works on one chunk while the next is prepared. */
    private static final int CHUNK_SIZE = 64;

    private final CallDispatcher dispatcher;
    private final CallQueue queue;
    private final List<Batched<?, ?, ?>> commands = new ArrayList<>();
    private final List<Batched<?, ?, ?>> accepted = new ArrayList<>();
    private final List<EncodedRequest> requests = new ArrayList<>(); // those of the accepted commands
    private final AtomicInteger pendingCount = new AtomicInteger(1); // one extra until all calls are sent
    private final CountDownLatch done = new CountDownLatch(1);
    private final Runnable completionCallback = this::onCallCompleted;
    private boolean readsReplicas;
    /** Whether the calls may take different connections, so that the queue must keep them in order. */
    private boolean needsOrdering;

    public Batch(CallDispatcher dispatcher, CallQueue queue) {
        this.dispatcher = dispatcher;
        this.queue = queue;
    }

    /** Encodes the command at once, while it is still in the processor's cache. */
    public void add(RedisCommand<?, ?, ?> command) {
        CommandTraits traits = CommandTraits.of(command);
        RuntimeException refusal = CallDispatcher.refusal(command, traits);
        Batched<?, ?, ?> call = new Batched<>(command, completionCallback);
        pendingCount.incrementAndGet();
        commands.add(call);
        if (refusal != null) {
            call.completeExceptionally(refusal);
            return;
        }
        try {
            EncodedRequest request = EncodedRequest.of(command);
            requests.add(request);
            accepted.add(call);
            // Ordering is needed if the command may be delayed (by COMMAND INFO or by the discovery of the shards),
            // blocks on its own connection, or is a write that could overtake an earlier replica read.
            needsOrdering |= !traits.isKnown()
                    || dispatcher.pendingDiscovery(command, request) != null
                    || traits.blocks(request)
                    || (readsReplicas && !traits.isRead());
            readsReplicas |= dispatcher.policy().readsReplicas() && traits.isRead();
        } catch (RefusedException e) {
            call.completeExceptionally(e);
        }
    }

    private void onCallCompleted() {
        if (pendingCount.decrementAndGet() == 0) {
            done.countDown();
        }
    }

    /** Sends all calls in order, and waits until they have ended. A failed call has its exception in the place of its reply. */
    public List<@Nullable Object> run() {
        if (needsOrdering) {
            for (int i = 0; i < accepted.size(); i++) {
                queue.add(dispatcher, accepted.get(i), requests.get(i), /* pipelined= */ true);
            }
        } else {
            for (int from = 0; from < accepted.size(); from += CHUNK_SIZE) {
                int to = Math.min(from + CHUNK_SIZE, accepted.size());
                dispatcher.dispatchAll(accepted.subList(from, to), requests.subList(from, to));
            }
        }
        // Removes the extra count that pendingCount started with.
        onCallCompleted();
        try {
            done.await(); // each call ends within its timeout
        } catch (InterruptedException e) {
            commands.forEach(Batched::cancel);
            Thread.currentThread().interrupt();
            throw new RedisCommandInterruptedException(e);
        }
        List<@Nullable Object> results = new ArrayList<>(commands.size());
        for (Batched<?, ?, ?> call : commands) {
            results.add(resultOf(call));
        }
        return Collections.unmodifiableList(results);
    }

    private static @Nullable Object resultOf(Batched<?, ?, ?> call) {
        Throwable failure = call.failure();
        if (failure != null) {
            return failure;
        }
        @Nullable CommandOutput<?, ?, ?> output = call.getOutput();
        if (output == null) {
            return null;
        }
        return output.hasError() ? ExceptionFactory.createExecutionException(output.getError()) : output.get();
    }
}
