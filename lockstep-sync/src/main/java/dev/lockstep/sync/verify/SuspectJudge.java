package dev.lockstep.sync.verify;

import dev.lockstep.sync.verify.BothSides.Both;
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
 * Reads suspect keys again until each has a verdict. One thread runs it. Any thread may add keys, and waits while too
 * many are open.
 */
final class SuspectJudge implements Callable<Boolean> {

    /** Receives each key that was not found equal, on the thread of {@link #call}. */
    interface Judgements {
        void judged(Suspect suspect, Suspect.Verdict verdict) throws InterruptedException;
    }

    private static final int MOST = 20_000;
    /** Beyond so many keys, one that a scan returns twice counts twice. */
    private static final int REMEMBERED = 200_000;

    /** How many keys of near servers are read together. */
    private static final int BATCH = 256;

    private static final long LONGEST_WAIT_MILLIS = 50;
    private static final long MILLI = 1_000_000;

    private final BothSides sides;
    private final long patience;
    private final LongSupplier clock;
    private final Judgements judgements;

    private final PriorityQueue<Suspect> waiting = new PriorityQueue<>(Comparator.comparingLong(Suspect::nextReading));
    /** The keys that are open, or were not found equal. A scan may return a key twice. */
    private final Set<ByteBuffer> known = new HashSet<>();

    private int open;
    private boolean complete;

    /** @param patience in nanoseconds, of each key */
    SuspectJudge(BothSides sides, long patience, LongSupplier clock, Judgements judgements) {
        this.sides = sides;
        this.patience = patience;
        this.clock = clock;
        this.judgements = judgements;
    }

    /** Adds a key; waits while too many are open. */
    synchronized void add(byte[] key) throws InterruptedException {
        while (open >= MOST) {
            wait();
        }
        if (known.add(ByteBuffer.wrap(key))) {
            open++;
            waiting.add(new Suspect(key, patience, clock.getAsLong()));
        }
    }

    /** How many are not judged yet. */
    synchronized int open() {
        return open;
    }

    /** Nothing will be added any more. */
    synchronized void complete() {
        complete = true;
    }

    /** Returns when all are judged and nothing more will come. */
    @Override
    public Boolean call() throws InterruptedException {
        for (List<Suspect> due = due(batch()); due != null; due = due(batch())) {
            look(due);
        }
        return true;
    }

    private int batch() {
        return sides.distance().batch(BATCH);
    }

    /** The suspects that are due; null if none is left. */
    private synchronized @Nullable List<Suspect> due(int most) throws InterruptedException {
        while (!(complete && open == 0)) {
            long now = clock.getAsLong();
            List<Suspect> due = new ArrayList<>();
            for (Suspect next = waiting.peek();
                    next != null && next.nextReading() <= now && due.size() < most;
                    next = waiting.peek()) {
                due.add(next);
                waiting.remove();
            }
            if (!due.isEmpty()) {
                return due;
            }
            Suspect next = waiting.peek();
            long millis = next == null ? LONGEST_WAIT_MILLIS : 1 + (next.nextReading() - now) / MILLI;
            wait(Math.min(millis, LONGEST_WAIT_MILLIS));
        }
        return null;
    }

    private void look(List<Suspect> due) throws InterruptedException {
        long began = clock.getAsLong();
        List<Both<KeyState>> states =
                sides.states(due.stream().map(Suspect::key).toList());
        for (int i = 0; i < due.size(); i++) {
            Suspect suspect = due.get(i);
            Both<KeyState> now = states.get(i);
            Suspect.Verdict verdict = suspect.look(now.source(), now.target(), began, clock.getAsLong());
            if (verdict == Suspect.Verdict.DIFFERENT || verdict == Suspect.Verdict.UNSETTLED) {
                judgements.judged(suspect, verdict);
            }
            judged(suspect, verdict);
        }
    }

    private synchronized void judged(Suspect suspect, Suspect.Verdict verdict) {
        if (verdict == Suspect.Verdict.AGAIN) {
            waiting.add(suspect);
            return;
        }
        open--;
        if (verdict == Suspect.Verdict.EQUAL || known.size() > REMEMBERED) {
            known.remove(ByteBuffer.wrap(suspect.key()));
        }
        notifyAll();
    }
}
