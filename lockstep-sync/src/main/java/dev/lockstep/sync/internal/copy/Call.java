package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.internal.copy.SourcePause.PausedAt;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * The step of a cut-over that member 0 asks the other members for. It is part of their {@link Order}. Immutable.
 *
 * @param number grows with each call
 * @param positions where the source's primaries stand, once the writes have ended
 * @param end null until the cut-over is done
 */
record Call(
        long number,
        Kind kind,
        List<PausedAt> positions,
        @Nullable CutOver end) {

    static final Call FIRST = new Call(0, Kind.GET_READY, List.of(), null);

    /** In their usual order. */
    enum Kind {
        /** Compare while writes go on, and keep that comparison up to date. */
        GET_READY,
        /** Reach the positions, and compare the rest. It comes again if a client has written since. */
        COMPARE,
        /** Reach the positions, stop copying, and check that the target has lost nothing. */
        STOP,
        /** The target belongs to the application. */
        DONE
    }

    /**
     * Says that a member has done what a call has asked for.
     *
     * @param found null if it has no verdict yet
     */
    record Answer(long number, @Nullable VerifyResult found) {

        boolean mayBeEqual() {
            return found == null || found.verdict() == VerifyResult.Verdict.EQUAL;
        }
    }

    void addTo(Properties fields) {
        fields.setProperty("call", Long.toString(number));
        fields.setProperty("step", kind.name());
        for (int i = 0; i < positions.size(); i++) {
            PausedAt at = positions.get(i);
            fields.setProperty(
                    "position." + i,
                    String.join("\n", at.shard(), at.node().toString(), at.history(), Long.toString(at.offset())));
        }
        if (end != null) {
            fields.setProperty("paused", end.paused().toString());
            fields.setProperty("held", end.held().toString());
        }
    }

    /** @throws RuntimeException if the fields are not those of {@link #addTo} */
    static Call of(Properties fields) {
        List<PausedAt> positions = new ArrayList<>();
        while (fields.containsKey("position." + positions.size())) {
            String[] words =
                    fields.getProperty("position." + positions.size(), "").split("\n", -1);
            positions.add(new PausedAt(words[0], NodeAddress.parse(words[1]), words[2], Long.parseLong(words[3])));
        }
        return new Call(
                Long.parseLong(fields.getProperty("call", "0")),
                Kind.valueOf(fields.getProperty("step", FIRST.kind.name())),
                positions,
                fields.containsKey("held")
                        ? new CutOver(
                                true,
                                Duration.parse(fields.getProperty("paused", "")),
                                Duration.parse(fields.getProperty("held", "")))
                        : null);
    }
}
