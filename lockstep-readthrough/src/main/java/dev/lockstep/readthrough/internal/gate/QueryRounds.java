package dev.lockstep.readthrough.internal.gate;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Combines the questions of many threads into one query. A thread that arrives during a round gets the answer of the next round,
 * so each answer is newer than its question.
 *
 * @param <Q> question
 * @param <A> answer, to all questions of a round
 */
final class QueryRounds<Q, A extends @Nullable Object> {

    interface Asker<Q, A extends @Nullable Object> {
        A ask(List<Q> questions) throws Exception;
    }

    private static final class Round<Q, A extends @Nullable Object> {
        final List<Q> questions = new ArrayList<>();
        boolean started;
        boolean answered;

        @Nullable
        A answer;

        @Nullable
        Exception failure;
    }

    private final Asker<Q, A> asker;
    private final ReentrantLock asking = new ReentrantLock(true);
    private Round<Q, A> next = new Round<>();

    QueryRounds(Asker<Q, A> asker) {
        this.asker = asker;
    }

    /** Asks on this thread or waits for another one that does. Every thread of the round gets the asker's exception. */
    @SuppressWarnings("NullAway") // the answer is there once the round is answered
    A ask(Q question) throws Exception {
        Round<Q, A> mine = join(question);
        asking.lock();
        try {
            if (!mine.started) {
                run(mine);
            }
        } finally {
            asking.unlock();
        }
        if (mine.failure != null) {
            throw mine.failure;
        }
        if (!mine.answered) {
            throw new IllegalStateException("An error has ended the thread that asked for this one, too");
        }
        return mine.answer;
    }

    /** How many threads wait for the next round. */
    synchronized int waiting() {
        return next.questions.size();
    }

    private synchronized Round<Q, A> join(Q question) {
        next.questions.add(question);
        return next;
    }

    private void run(Round<Q, A> round) {
        synchronized (this) {
            next = new Round<>();
        }
        round.started = true;
        try {
            round.answer = asker.ask(round.questions);
            round.answered = true;
        } catch (Exception e) {
            round.failure = e;
        }
    }
}
