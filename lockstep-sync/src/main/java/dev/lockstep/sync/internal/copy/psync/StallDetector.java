package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.sync.internal.copy.psync.LiveDecision.Stage;
import dev.lockstep.topology.Message;
import java.util.concurrent.TimeUnit;

/** Explains to the user why the copy of a shard does not become live. Confined to one thread. */
final class StallDetector {
    /* Before it is LIVE, a copy works off the stream's backlog (stage DELAYING), removes the grace (RESTORING), and repairs suspect keys
     * (REPAIRING). A copy whose backlog shrinks is not stalled. The messages have no changing numbers, since each new text is logged. */

    private static final long CHECK_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);
    /** Stages that end by themselves are reported only after this time. */
    private static final long SLOW_STAGE_NANOS = TimeUnit.SECONDS.toNanos(60);

    /**
     * The copy at one moment.
     *
     * @param backlogBytes how much of the received stream is not applied
     * @param crossSlotNanos how much time the session has spent on commands across slots
     * @param waitReason which other shard the stream waits for; empty if none
     */
    record State(
            Stage stage,
            LiveDecision.StreamStatus stream,
            long backlogBytes,
            long crossSlotNanos,
            Message waitReason) {}

    private long lastLiveNanos;
    private long lastCheckNanos;
    private long lastBacklogBytes;
    private long lastCrossSlotNanos;
    private Message lastReason = Message.EMPTY;

    StallDetector(long backlogBytes, long nowNanos) {
        this.lastBacklogBytes = backlogBytes;
        this.lastLiveNanos = nowNanos;
        this.lastCheckNanos = nowNanos;
    }

    /** Diagnoses the copy once per check interval, and repeats the result in between. Returns the reason for the user; empty if none. */
    Message stallReason(State state, long nowNanos) {
        if (state.stage() == Stage.LIVE) {
            lastLiveNanos = nowNanos;
            lastReason = Message.EMPTY;
        } else if (nowNanos - lastCheckNanos >= CHECK_INTERVAL_NANOS) {
            lastReason = diagnose(state, nowNanos);
        } else {
            return lastReason;
        }
        lastCheckNanos = nowNanos;
        lastBacklogBytes = state.backlogBytes();
        lastCrossSlotNanos = state.crossSlotNanos();
        return lastReason;
    }

    private Message diagnose(State state, long nowNanos) {
        LiveDecision.StreamStatus stream = state.stream();
        boolean waitsOnlyForRepairs = stream.repairsNeedGrace() && stream.isKeepingUp();
        if (state.stage() != Stage.DELAYING || waitsOnlyForRepairs) {
            if (nowNanos - lastLiveNanos < SLOW_STAGE_NANOS) {
                return Message.EMPTY;
            }
            if (state.stage() != Stage.RESTORING) {
                return Message.of("sync.lag.rereading");
            }
            return stream.slotsSettled()
                    ? Message.of("sync.lag.restoring-ttls")
                    : Message.of("sync.lag.slots-migrating");
        }
        if (!stream.isStreaming()) {
            return Message.EMPTY; // the replication connection reports its own problem
        }
        // During a resharding the shards wait for each other, however few the writes are.
        if (!stream.slotsSettled()
                && (stream.isKeepingUp() || stream.lagMillis() <= LiveDecision.maxLiveLagMillis(stream.latencies()))) {
            return Message.of("sync.lag.slots-migrating");
        }
        if (stream.isKeepingUp()) { // all that arrives is applied, so the stream itself arrives late
            return Message.of("sync.lag.stream-behind");
        }
        if (state.backlogBytes() < lastBacklogBytes) {
            return Message.EMPTY;
        }
        if (!state.waitReason().isEmpty()) {
            return state.waitReason();
        }
        // Blame cross-slot commands if they took more than half of the time since the last check.
        return 2 * (state.crossSlotNanos() - lastCrossSlotNanos) > nowNanos - lastCheckNanos
                ? Message.of("sync.lag.cross-slot")
                : Message.of("sync.lag.write-rate");
    }
}
