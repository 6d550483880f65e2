package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.internal.copy.cutover.SourcePause.PrimaryPosition;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * A cut-over step that the leader tells its followers to perform. It travels in their {@link CutOverRequest}. Immutable.
 *
 * @param sequence increases with each instruction
 * @param positions the replication positions of the source's primaries, once writes have stopped
 * @param result null until the cut-over is done
 */
record MemberInstruction(
        long sequence,
        Kind kind,
        List<PrimaryPosition> positions,
        @Nullable CutOver result) {

    static final long READY_SEQUENCE = 0;
    static final MemberInstruction INITIAL = new MemberInstruction(READY_SEQUENCE, Kind.GET_READY, List.of(), null);

    /** In their usual order. */
    enum Kind {
        /** Compare source and target while writes continue, and keep that comparison up to date. */
        GET_READY,
        /** Catch up to the positions, and compare the remaining keys. Repeated if a client has written since. */
        COMPARE,
        /** Catch up to the positions, stop copying, and check that the target has lost nothing. */
        STOP,
        /** The target belongs to the application. */
        DONE
    }

    /** Confirms that a member has carried out an instruction. The verification is null if its comparison has no verdict yet. */
    record Ack(long sequence, @Nullable VerifyResult verification) {

        boolean mayBeEqual() {
            return verification == null || verification.verdict() == VerifyResult.Verdict.EQUAL;
        }
    }

    /** The property names are a stored format. Of the result, only its two times travel to a follower. */
    void writeTo(Properties fields) {
        fields.setProperty("call", Long.toString(sequence));
        fields.setProperty("step", kind.name());
        for (int i = 0; i < positions.size(); i++) {
            PrimaryPosition position = positions.get(i);
            fields.setProperty(
                    "position." + i,
                    String.join(
                            "\n",
                            position.shard(),
                            position.node().toString(),
                            position.replicationId(),
                            Long.toString(position.offset())));
        }
        if (result != null) {
            fields.setProperty("paused", result.paused().toString());
            fields.setProperty("held", result.held().toString());
        }
    }

    /** @throws RuntimeException if the fields are not those of {@link #writeTo} */
    static MemberInstruction fromProperties(Properties fields) {
        List<PrimaryPosition> positions = new ArrayList<>();
        while (fields.containsKey("position." + positions.size())) {
            String[] parts =
                    fields.getProperty("position." + positions.size(), "").split("\n", -1);
            positions.add(
                    new PrimaryPosition(parts[0], NodeAddress.parse(parts[1]), parts[2], Long.parseLong(parts[3])));
        }
        return new MemberInstruction(
                Long.parseLong(fields.getProperty("call", "0")),
                Kind.valueOf(fields.getProperty("step", INITIAL.kind.name())),
                positions,
                fields.containsKey("held")
                        ? new CutOver(
                                /* done= */ true,
                                Duration.parse(fields.getProperty("paused", "")),
                                Duration.parse(fields.getProperty("held", "")),
                                /* sourceClosed= */ false,
                                List.of())
                        : null);
    }
}
