package dev.lockstep.client.internal.path;

import dev.lockstep.client.RefusedException;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.lettuce.Batched;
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

/** Calls that are sent together and awaited together. Each is a separate call, with all promises of its view. */
public final class Batch {

    /** The server works on one chunk while the next is prepared. */
    private static final int CHUNK_SIZE = 64;

    private final CommandPath path;
    private final CallQueue queue;
    private final List<Batched<?, ?, ?>> all = new ArrayList<>();
    private final List<Batched<?, ?, ?>> accepted = new ArrayList<>();
    private final List<Request> requests = new ArrayList<>(); // those of the accepted commands
    private final AtomicInteger open = new AtomicInteger(1); // one extra until all calls are sent
    private final CountDownLatch done = new CountDownLatch(1);
    private final Runnable ended = this::ended;
    private boolean readsReplicas;
    private boolean mayOvertake;

    public Batch(CommandPath path, CallQueue queue) {
        this.path = path;
        this.queue = queue;
    }

    /** Encodes the command at once, while it is still in the processor's cache. */
    public void add(RedisCommand<?, ?, ?> command) {
        CommandTraits traits = CommandTraits.of(command);
        RuntimeException refusal = CommandPath.refusal(command, traits);
        Batched<?, ?, ?> call = new Batched<>(command, ended);
        open.incrementAndGet();
        all.add(call);
        if (refusal != null) {
            call.completeExceptionally(refusal);
            return;
        }
        try {
            Request request = Request.of(command);
            requests.add(request);
            accepted.add(call);
            mayOvertake |= !traits.isKnown()
                    || path.pendingDiscovery(command, request) != null
                    || traits.blocks(request)
                    || (readsReplicas && !traits.isRead());
            readsReplicas |= path.policy().readsReplicas() && traits.isRead();
        } catch (RefusedException e) {
            call.completeExceptionally(e);
        }
    }

    private void ended() {
        if (open.decrementAndGet() == 0) {
            done.countDown();
        }
    }

    /** Sends all calls in order, and waits until they have ended. A failed call has its exception in the place of its reply. */
    public List<@Nullable Object> run() {
        if (mayOvertake) {
            for (int i = 0; i < accepted.size(); i++) {
                queue.add(path, accepted.get(i), requests.get(i), true);
            }
        } else {
            for (int from = 0; from < accepted.size(); from += CHUNK_SIZE) {
                int to = Math.min(from + CHUNK_SIZE, accepted.size());
                path.dispatchAll(accepted.subList(from, to), requests.subList(from, to));
            }
        }
        ended();
        try {
            done.await(); // each call ends within its timeout
        } catch (InterruptedException e) {
            all.forEach(Batched::cancel);
            Thread.currentThread().interrupt();
            throw new RedisCommandInterruptedException(e);
        }
        List<@Nullable Object> answers = new ArrayList<>(all.size());
        for (Batched<?, ?, ?> call : all) {
            answers.add(answer(call));
        }
        return Collections.unmodifiableList(answers);
    }

    private static @Nullable Object answer(Batched<?, ?, ?> call) {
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
