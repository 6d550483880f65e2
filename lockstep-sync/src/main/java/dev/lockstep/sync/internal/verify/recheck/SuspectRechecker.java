package dev.lockstep.sync.internal.verify.recheck;

import dev.lockstep.sync.internal.verify.content.KeyState;
import dev.lockstep.sync.internal.verify.content.PairedReader;
import dev.lockstep.sync.internal.verify.content.PairedReader.Both;
import dev.lockstep.sync.internal.verify.scan.KeyBloomFilter;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Rereads suspects until they have verdicts. Each {@link Suspect} schedules its own next read, and decides its verdict.
 *
 * <p>One thread runs {@link #run}. Any thread may add keys, and blocks while too many are pending.
 */
public final class SuspectRechecker {

    /** Receives each key that was not found equal, on the thread of {@link #run}. */
    public interface VerdictListener {
        void onVerdict(Suspect suspect, Suspect.Verdict verdict) throws InterruptedException;
    }

    private static final int MAX_PENDING = 20_000;

    /** Bounds the memory of the keys that stay in {@code known} after their verdict. */
    private static final long MAX_REMEMBERED_BYTES =
            Math.min(32 << 20, Runtime.getRuntime().maxMemory() / 16);

    private static final int KEY_OVERHEAD_BYTES = 128;

    /** How many keys are read together at low latency. */
    private static final int BATCH_KEYS = 256;

    private static final long MAX_WAIT_MILLIS = 50;
    private static final long NANOS_PER_MILLI = 1_000_000;

    private final PairedReader sides;
    private final WriteMonitor writes;
    private final long timeoutNanos;
    private final LongSupplier nanoClock;
    private final VerdictListener listener;

    private final PriorityQueue<Suspect> waiting =
            new PriorityQueue<>(Comparator.comparingLong(Suspect::nextReadNanos));
    /** The keys that are pending, or were not found equal. They are not added again, so that a key that a scan repeats counts once. */
    private final Set<ByteBuffer> known = new HashSet<>();

    private long rememberedBytes;

    /** The keys that were not found equal and did not fit into {@code known}; null while there are none. */
    private @Nullable KeyBloomFilter overflow;

    private int pendingCount;
    private boolean complete;

    /** @param timeoutNanos how long each key may keep changing */
    public SuspectRechecker(
            PairedReader sides,
            WriteMonitor writes,
            long timeoutNanos,
            LongSupplier nanoClock,
            VerdictListener listener) {
        this.sides = sides;
        this.writes = writes;
        this.timeoutNanos = timeoutNanos;
        this.nanoClock = nanoClock;
        this.listener = listener;
    }

    /**
     * Adds a key, unless it is known already; blocks while too many are pending.
     *
     * @param mayBeRepeated whether the scan may have returned the key before. Only then is the Bloom filter asked, since its false
     *     positives drop new suspects
     */
    public synchronized void add(byte[] key, boolean mayBeRepeated) throws InterruptedException {
        while (pendingCount >= MAX_PENDING) {
            wait();
        }
        boolean hasVerdict = mayBeRepeated && overflow != null && overflow.mightContain(key);
        if (!hasVerdict && known.add(ByteBuffer.wrap(key))) {
            writes.watch(key); // tracks its changes apart from those of other keys
            pendingCount++;
            waiting.add(new Suspect(key, timeoutNanos, nanoClock.getAsLong()));
        }
    }

    /** The number of keys without a verdict. */
    public synchronized int pendingCount() {
        return pendingCount;
    }

    /** Nothing will be added any more. */
    public synchronized void complete() {
        complete = true;
    }

    /** Runs until {@link #complete()} has been called and every key has a verdict. */
    public void run() throws InterruptedException {
        for (List<Suspect> due = awaitDue(batchSize()); due != null; due = awaitDue(batchSize())) {
            recheck(due);
        }
    }

    private int batchSize() {
        return sides.roundTripTime().scaleBatchSize(BATCH_KEYS);
    }

    /** Waits for suspects that are due, and takes them. Returns null once all keys have been added and have verdicts. */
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
        long caughtUpNanos = writes.caughtUpNanos();
        long startNanos = nanoClock.getAsLong();
        List<Suspect> toRead = new ArrayList<>();
        for (Suspect suspect : due) {
            if (suspect.postpone(writesOf(suspect, caughtUpNanos), startNanos)) {
                requeueOrFinish(suspect, Suspect.Verdict.AGAIN);
            } else {
                toRead.add(suspect);
            }
        }
        if (toRead.isEmpty()) {
            return;
        }
        List<Both<KeyState>> states =
                sides.readStates(toRead.stream().map(Suspect::key).toList());
        writes.awaitReports(); // so that the changes during the read are known
        long nowNanos = nanoClock.getAsLong();
        for (int i = 0; i < toRead.size(); i++) {
            Suspect suspect = toRead.get(i);
            Suspect.Verdict verdict =
                    suspect.evaluate(states.get(i), writesOf(suspect, caughtUpNanos), startNanos, nowNanos);
            if (verdict == Suspect.Verdict.DIFFERENT || verdict == Suspect.Verdict.UNSETTLED) {
                listener.onVerdict(suspect, verdict);
            }
            requeueOrFinish(suspect, verdict);
        }
    }

    private Suspect.Writes writesOf(Suspect suspect, long caughtUpNanos) {
        return new Suspect.Writes(caughtUpNanos, writes.lastChangeNanos(suspect.key()), writes.isTracking());
    }

    private synchronized void requeueOrFinish(Suspect suspect, Suspect.Verdict verdict) {
        if (verdict == Suspect.Verdict.AGAIN) {
            waiting.add(suspect);
            return;
        }
        pendingCount--;
        byte[] key = suspect.key();
        writes.unwatch(key);
        if (verdict == Suspect.Verdict.EQUAL) {
            known.remove(ByteBuffer.wrap(key));
        } else if (rememberedBytes < MAX_REMEMBERED_BYTES) {
            rememberedBytes += key.length + KEY_OVERHEAD_BYTES; // it stays in known
        } else {
            known.remove(ByteBuffer.wrap(key));
            if (overflow == null) {
                long seed = nanoClock.getAsLong();
                overflow = new KeyBloomFilter(/* expectedKeys= */ Long.MAX_VALUE, MAX_REMEMBERED_BYTES, seed);
            }
            overflow.add(key);
        }
        notifyAll();
    }
}
