package dev.lockstep.readthrough.internal.cache.protocol;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Visits every state that a model can reach, breadth first, and keeps a shortest way to each broken invariant.
 *
 * <p>A state is found again by its hash in {@link #table}, so that one of them takes little more than its own size.
 */
final class Exploration<W> {

    /** What a read that begins at any time must find. */
    enum Invariant {
        /** It never shows anything older than what was committed before it began. */
        S,
        /** The same for a process that is still connected to a deposed primary. */
        P,
        /** It never shows anything older than what was committed by a call that had returned. */
        R,
        /** Once nothing is under way any more, the cache holds nothing older than the database. */
        E,
        /** It shows nothing that was not committed. */
        U,
        /** As {@link #S}, for what a near cache shows. */
        N,
        /** A stale read shows nothing older than what was committed before the outage, or by a writer that deleted in its Redis. */
        O
    }

    interface Model<W> {
        W start();

        /** The same for states that differ only in names: which reader is which, for example. */
        W canonical(W world);

        void steps(W world, Steps<W> steps);
    }

    /** Takes what may happen next. Of the words, {@code %s} stands for a detail. */
    interface Steps<W> {
        void to(W after, String what, Object... details);

        void broken(Invariant invariant, String what, Object... details);

        /** All has happened that may, and the cache shows the newest commit: the protocol does not hold by refusing everything. */
        void useful();
    }

    private final Model<W> model;
    private final int most;
    private final List<W> states = new ArrayList<>();
    private int[] hashes = new int[1 << 12];
    private int[] cameFrom = new int[1 << 12];
    private int[] table = new int[1 << 14]; // the number of a state, and 1; 0 where there is none

    private final Map<Invariant, Integer> brokenIn = new EnumMap<>(Invariant.class);
    private boolean useful;
    private int current;

    /** Explores. It fails if there are more states than that. */
    Exploration(Model<W> model, int most) {
        this.model = model;
        this.most = most;
        Steps<W> steps = new Steps<>() {
            @Override
            public void to(W after, String what, Object... details) {
                add(model.canonical(after));
            }

            @Override
            public void broken(Invariant invariant, String what, Object... details) {
                brokenIn.putIfAbsent(invariant, current);
            }

            @Override
            public void useful() {
                useful = true;
            }
        };
        add(model.canonical(model.start()));
        for (current = 0; current < states.size(); current++) {
            model.steps(states.get(current), steps);
        }
    }

    int size() {
        return states.size();
    }

    boolean isUseful() {
        return useful;
    }

    Set<Invariant> broken() {
        return brokenIn.keySet();
    }

    private void add(W state) {
        int hash = state.hashCode();
        int place = placeOf(hash);
        for (; table[place] != 0; place = place + 1 & (table.length - 1)) {
            int found = table[place] - 1;
            if (hashes[found] == hash && states.get(found).equals(state)) {
                return;
            }
        }
        int number = states.size();
        if (number == most) {
            throw new IllegalStateException("More than " + most + " states");
        }
        states.add(state);
        hashes[number] = hash;
        cameFrom[number] = current;
        table[place] = number + 1;
        if (number + 1 == hashes.length) {
            enlarge();
        }
    }

    private int placeOf(int hash) {
        return (hash * 0x9E3779B1 >>> 7) & (table.length - 1);
    }

    private void enlarge() {
        hashes = Arrays.copyOf(hashes, 2 * hashes.length);
        cameFrom = Arrays.copyOf(cameFrom, 2 * cameFrom.length);
        table = new int[2 * table.length];
        for (int i = 0; i < states.size(); i++) {
            int place = placeOf(hashes[i]);
            while (table[place] != 0) {
                place = place + 1 & (table.length - 1);
            }
            table[place] = i + 1;
        }
    }

    /** A shortest way to a state in which the invariant is broken, one line for each step. Names stay the same on it. */
    String trace(Invariant invariant) {
        Deque<W> way = new ArrayDeque<>();
        for (int i = brokenIn.get(invariant); i != 0; i = cameFrom[i]) {
            way.push(states.get(i));
        }
        List<String> lines = new ArrayList<>();
        W world = model.start();
        for (W next : way) {
            world = follow(world, next, lines);
        }
        model.steps(world, new Finding(lines) {
            @Override
            public void broken(Invariant found, String what, Object... details) {
                if (found == invariant) {
                    found(null, what, details);
                }
            }
        });
        return String.join("\n", lines);
    }

    private W follow(W world, W canonical, List<String> lines) {
        Finding finding = new Finding(lines) {
            @Override
            public void to(W after, String what, Object... details) {
                if (model.canonical(after).equals(canonical)) {
                    found(after, what, details);
                }
            }
        };
        model.steps(world, finding);
        if (finding.after == null) {
            throw new IllegalStateException("The model distinguishes what it calls the same, after\n" + lines);
        }
        return finding.after;
    }

    private abstract class Finding implements Steps<W> {
        private final List<String> lines;
        private boolean done;
        W after;

        Finding(List<String> lines) {
            this.lines = lines;
        }

        void found(W world, String what, Object... details) {
            if (!done) {
                done = true;
                after = world;
                lines.add(String.format(what, details));
            }
        }

        @Override
        public void to(W world, String what, Object... details) {}

        @Override
        public void broken(Invariant invariant, String what, Object... details) {}

        @Override
        public void useful() {}
    }
}
