package dev.lockstep.bench;

import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One load-generating thread of a benchmark. It sends GET and SET on random keys, or MGET, and checks every reply. It makes at least one
 * call, since on a busy machine a short round may be over before the thread runs.
 */
final class CallingThread implements Runnable {

    private final Contender contender;
    private final LoadShape shape;

    private final BooleanSupplier running;
    private final AtomicReference<@Nullable Throwable> failure;
    private final AtomicLong completedCalls = new AtomicLong(); // written by one thread at a time

    CallingThread(
            Contender contender,
            LoadShape shape,
            BooleanSupplier running,
            AtomicReference<@Nullable Throwable> failure) {
        this.contender = contender;
        this.shape = shape;
        this.running = running;
        this.failure = failure;
    }

    /** How many calls got the right reply; exact once the thread has ended. */
    long completedCalls() {
        return completedCalls.get();
    }

    @Override
    public void run() {
        try (Calls calls = contender.calls().apply(shape.window())) {
            if (shape.keys() > 1) {
                runMget(calls);
            } else if (shape.window() == 1) {
                runBlocking(calls);
            } else {
                runPipelined(calls);
            }
        } catch (RuntimeException e) {
            failure.compareAndSet(null, e);
        }
    }

    private boolean isWrite(long count) {
        return count % shape.writeEvery() == shape.writeEvery() - 1;
    }

    private void runBlocking(Calls calls) {
        var random = ThreadLocalRandom.current();
        long count = 0;
        do {
            call(calls, Keys.randomKey(random), isWrite(count));
            count++;
        } while (running.getAsBoolean());
        completedCalls.set(count);
    }

    /** Makes one blocking SET or GET, and throws if the reply is wrong. */
    static void call(Calls calls, String key, boolean set) {
        String reply = set ? calls.set(key, Keys.VALUE) : calls.get(key);
        if (!(set ? "OK" : Keys.VALUE).equals(reply)) {
            throw unexpectedReply(set ? "SET" : "GET", reply);
        }
    }

    private void runMget(Calls calls) {
        var random = ThreadLocalRandom.current();
        long count = 0;
        do {
            String[] names = Keys.randomKeys(shape.keys(), random);
            List<@Nullable String> replies = calls.mget(names);
            if (replies.size() != names.length || !replies.stream().allMatch(Keys.VALUE::equals)) {
                throw unexpectedReply("MGET", replies.toString());
            }
            count++;
        } while (running.getAsBoolean());
        completedCalls.set(count);
    }

    private void runPipelined(Calls calls) {
        var random = ThreadLocalRandom.current();
        var inFlight = new Semaphore(shape.window());
        Calls.Callback onGet = (reply, error) -> onReply(inFlight, error, reply, false);
        Calls.Callback onSet = (reply, error) -> onReply(inFlight, error, reply, true);
        long count = 0;
        do {
            inFlight.acquireUninterruptibly();
            String key = Keys.randomKey(random);
            if (!isWrite(count++)) {
                calls.get(key, onGet);
            } else {
                calls.set(key, Keys.VALUE, onSet);
            }
        } while (running.getAsBoolean());
        calls.flush();
        inFlight.acquireUninterruptibly(shape.window());
    }

    private void onReply(Semaphore inFlight, @Nullable Throwable error, @Nullable String reply, boolean set) {
        if (error != null) {
            failure.compareAndSet(null, error);
        } else if (set ? !"OK".equals(reply) : !Keys.VALUE.equals(reply)) {
            failure.compareAndSet(null, unexpectedReply(set ? "SET" : "GET", reply));
        } else {
            completedCalls.incrementAndGet();
        }
        inFlight.release();
    }

    private static IllegalStateException unexpectedReply(String command, @Nullable String reply) {
        return new IllegalStateException("Unexpected reply to " + command + ": " + reply);
    }
}
