package dev.lockstep.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Contenders that take turns in short rounds of one run. */
final class Turns {
    /* The machine's speed varies more from minute to minute than the clients differ. So all take turns, and a different one starts
     * each round. A ratio compares figures of the same rounds, never figures from different times. */

    private Turns() {}

    /** Runs one round of one contender, and returns its figures. */
    interface Play<C> {
        double[] play(C contender) throws InterruptedException, IOException;
    }

    /**
     * @param warmups uncounted rounds before the counted ones
     * @return the figures of each contender, round by round, in the order of {@code contenders}
     */
    static <C> Map<C, List<double[]>> take(List<C> contenders, int warmups, int rounds, Play<C> play)
            throws InterruptedException, IOException {
        Map<C, List<double[]>> done = new LinkedHashMap<>();
        contenders.forEach(contender -> done.put(contender, new ArrayList<>()));
        for (int round = -warmups; round < rounds; round++) {
            for (int i = 0; i < contenders.size(); i++) {
                C contender = contenders.get(Math.floorMod(round + i, contenders.size()));
                double[] figures = play.play(contender);
                if (round >= 0) {
                    done.computeIfAbsent(contender, c -> new ArrayList<>()).add(figures);
                }
            }
        }
        return done;
    }
}
