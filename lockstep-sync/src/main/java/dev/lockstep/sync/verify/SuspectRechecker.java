package dev.lockstep.sync.verify;

import dev.lockstep.sync.verify.PairedReader.Both;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Rereads the keys that differed between source and target (suspects), since a single difference may only be replication lag.
 *
 * <p>Each {@code Suspect} schedules its own next read, and decides its verdict. It is equal once both sides match, different if both stay
 * unchanged for a fifth of the timeout, and unsettled if it keeps changing until the timeout.
 *
 * <p>One thread runs {@code call}. Any thread may add keys, and blocks while too many are pending.
 */
final class SuspectRechecker implements Callable<Boolean> {

    /** Receives each key that was not found equal, on the thread of {@link #call}. */
    interface VerdictListener {
        void onVerdict(Suspect suspect, Suspect.Verdict verdict) throws InterruptedException;
    }

    private static final int MAX_PENDING = 20_000;
    /** Bounds the memory of {@code known}. Beyond this size, a key that SCAN returns twice may be reported twice. */
    private static final int MAX_REMEMBERED = 200_000;

    /** How many keys are read together at low latency. */
    private static final int BATCH_KEYS = 256;

    private static final long MAX_WAIT_MILLIS = 50;
    private static final long NANOS_PER_MILLI = 1_000_000;

    private final PairedReader sides;
    private final long timeoutNanos;
    private final LongSupplier nanoClock;
    private final VerdictListener listener;

    private final PriorityQueue<Suspect> waiting =
            new PriorityQueue<>(Comparator.comparingLong(Suspect::nextReadNanos));
    /** The keys that are pending, or were not found equal. A scan may return a key twice. */
    private final Set<ByteBuffer> known = new HashSet<>();

    private int pendingCount;
    private boolean complete;

    /** @param timeoutNanos how long each key may keep changing */
    SuspectRechecker(PairedReader sides, long timeoutNanos, LongSupplier nanoClock, VerdictListener listener) {
        this.sides = sides;
        this.timeoutNanos = timeoutNanos;
        this.nanoClock = nanoClock;
        this.listener = listener;
    }

    /** Adds a key; blocks while too many are pending. */
    synchronized void add(byte[] key) throws InterruptedException {
        while (pendingCount >= MAX_PENDING) {
            wait();
        }
        if (known.add(ByteBuffer.wrap(key))) {
            pendingCount++;
            waiting.add(new Suspect(key, timeoutNanos, nanoClock.getAsLong()));
        }
    }

    /** The number of keys without a verdict. */
    synchronized int pendingCount() {
        return pendingCount;
    }

    /** Nothing will be added any more. */
    synchronized void complete() {
        complete = true;
    }

    /** Runs until {@code complete()} has been called and every key has a verdict. Always returns true. */
    @Override
    public Boolean call() throws InterruptedException {
        for (List<Suspect> due = awaitDue(batchSize()); due != null; due = awaitDue(batchSize())) {
            recheck(due);
        }
        return true;
    }

    private int batchSize() {
        return sides.roundTripTime().scaleBatchSize(BATCH_KEYS);
    }

    /** The suspects that are due; null if none is left. */
    private synchronized @Nullable List<Suspect> awaitDue(int maxKeys) throws InterruptedException {
        while (!(complete && pendingCount == 0)) {
            long nowNanos = nanoClock.getAsLong();
            List<Suspect> due = new ArrayList<>();
            for (Suspect next = waiting.peek();
                    next != null && next.nextReadNanos() <= nowNanos && due.size() < maxKeys;
                    next = waiting.peek()) {
                due.add(next);
                waiting.remove();
            }
            if (!due.isEmpty()) {
                return due;
            }
            Suspect next = waiting.peek();
            long millis = next == null ? MAX_WAIT_MILLIS : 1 + (next.nextReadNanos() - nowNanos) / NANOS_PER_MILLI;
            wait(Math.min(millis, MAX_WAIT_MILLIS));
        }
        return null;
    }

    private void recheck(List<Suspect> due) throws InterruptedException {
        long startNanos = nanoClock.getAsLong();
        List<Both<KeyState>> states =
                sides.readStates(due.stream().map(Suspect::key).toList());
        for (int i = 0; i < due.size(); i++) {
            Suspect suspect = due.get(i);
            Both<KeyState> current = states.get(i);
            Suspect.Verdict verdict =
                    suspect.evaluate(current.source(), current.target(), startNanos, nanoClock.getAsLong());
            if (verdict == Suspect.Verdict.DIFFERENT || verdict == Suspect.Verdict.UNSETTLED) {
                listener.onVerdict(suspect, verdict);
            }
            requeueOrFinish(suspect, verdict);
        }
    }

    private synchronized void requeueOrFinish(Suspect suspect, Suspect.Verdict verdict) {
        if (verdict == Suspect.Verdict.AGAIN) {
            waiting.add(suspect);
            return;
        }
        pendingCount--;
        if (verdict == Suspect.Verdict.EQUAL || known.size() > MAX_REMEMBERED) {
            known.remove(ByteBuffer.wrap(suspect.key()));
        }
        notifyAll();
    }
}
