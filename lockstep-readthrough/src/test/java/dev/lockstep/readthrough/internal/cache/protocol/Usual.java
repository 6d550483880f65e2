package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Invariant;
import dev.lockstep.readthrough.internal.cache.protocol.Exploration.Steps;
import java.util.Collections;
import java.util.List;

/**
 * What is usual today, without any fault: readers load what they do not find, and set it; writers delete the key.
 *
 * @param writing what a writer does, one letter for each step: D deletes the key, C commits, R returns to the caller
 */
record Usual(String writing) implements Exploration.Model<Usual.State> {

    static final Usual EVICT_AFTER_COMMIT = new Usual("CDR");
    static final Usual DELAYED_DOUBLE_DELETE = new Usual("DCDRD");

    private static final int NOTHING = -1;

    /**
     * One state of it.
     *
     * @param returned the newest commit whose writer has returned
     * @param cached which commit the cache shows
     * @param loaded which commit each reader has loaded, and not set yet
     */
    record State(int committed, int returned, int cached, List<Integer> loaded, List<Writer> writers) {}

    record Writer(int step, int commit) {}

    @Override
    public State start() {
        return new State(0, 0, 0, List.of(NOTHING, NOTHING), Collections.nCopies(2, new Writer(0, 0)));
    }

    @Override
    public State canonical(State state) {
        return state;
    }

    @Override
    public void steps(State state, Steps<State> steps) {
        check(state, steps);
        for (int i = 0; i < state.loaded().size(); i++) {
            int value = state.loaded().get(i);
            if (value != NOTHING) {
                steps.to(with(state, value, i, NOTHING), "reader %s sets %s", i, value);
            } else if (state.cached() == NOTHING) {
                steps.to(with(state, NOTHING, i, state.committed()), "reader %s loads %s", i, state.committed());
            }
        }
        for (int i = 0; i < state.writers().size(); i++) {
            Writer writer = state.writers().get(i);
            if (writer.step() < writing.length()) {
                writer(state, i, writer, steps);
            }
        }
    }

    private void writer(State state, int i, Writer writer, Steps<State> steps) {
        char step = writing.charAt(writer.step());
        int committed = state.committed() + (step == 'C' ? 1 : 0);
        int returned = step == 'R' ? Math.max(state.returned(), writer.commit()) : state.returned();
        int cached = step == 'D' ? NOTHING : state.cached();
        Writer next = new Writer(writer.step() + 1, step == 'C' ? committed : writer.commit());
        List<Writer> writers = World.replaced(state.writers(), i, next);
        String what = step == 'C' ? "commits " + committed : step == 'D' ? "deletes the key" : "returns";
        steps.to(new State(committed, returned, cached, state.loaded(), writers), "writer %s " + what, i);
    }

    private static State with(State state, int cached, int reader, int loaded) {
        List<Integer> next = World.replaced(state.loaded(), reader, loaded);
        return new State(state.committed(), state.returned(), cached, next, state.writers());
    }

    private void check(State state, Steps<State> steps) {
        int shown = state.cached();
        if (shown == NOTHING || shown == state.committed()) {
            return;
        }
        Object[] details = {shown, state.committed()};
        String what = "a reader is shown %s, and began when %s was committed";
        steps.broken(Invariant.S, what, details);
        if (shown < state.returned()) {
            steps.broken(Invariant.R, what, details);
        }
        boolean atRest = state.loaded().stream().allMatch(value -> value == NOTHING)
                && state.writers().stream().allMatch(writer -> writer.step() == writing.length());
        if (atRest) {
            steps.broken(Invariant.E, what, details);
        }
    }
}
