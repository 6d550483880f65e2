package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.psync.LiveDecision.Stage;
import java.util.concurrent.TimeUnit;

/** Says why the copy of a shard does not become live. Confined to one thread. */
final class Stall {
    /* A copy that gains on the source has no problem. The texts have no figures that change, since each new text is logged. */

    private static final long LOOK_EVERY = TimeUnit.SECONDS.toNanos(10);
    /** For work that ends by itself. */
    private static final long PATIENCE = TimeUnit.SECONDS.toNanos(60);

    /**
     * The copy at one moment.
     *
     * @param waitingBytes how much of the received stream is not applied
     * @param crossingNanos how much time the session has spent on commands across slots
     */
    record State(Stage stage, LiveDecision.Stream stream, long waitingBytes, long crossingNanos) {}

    private long since;
    private long lookedAt;
    private long waitingBytes;
    private long crossingNanos;
    private String why = "";

    /** @param now monotonic nanoseconds */
    Stall(long waitingBytes, long now) {
        this.waitingBytes = waitingBytes;
        this.since = now;
        this.lookedAt = now;
    }

    /** The reason as text for the user; empty if there is none. */
    String why(State state, long now) {
        if (state.stage() == Stage.LIVE) {
            since = now;
            why = "";
        } else if (now - lookedAt >= LOOK_EVERY) {
            why = reason(state, now);
        } else {
            return why;
        }
        lookedAt = now;
        waitingBytes = state.waitingBytes();
        crossingNanos = state.crossingNanos();
        return why;
    }

    private String reason(State state, long now) {
        LiveDecision.Stream stream = state.stream();
        if (state.stage() != Stage.DELAYING) {
            if (now - since < PATIENCE) {
                return "";
            }
            return state.stage() == Stage.RESTORING
                    ? "the copy scans the target for the expiry times of its keys, and is live after that"
                    : "the copy reads keys again that may have expired too early in the target, and is live after that";
        }
        if (!stream.arrives()) {
            return ""; // the connection to the source has the reason
        }
        if (stream.prompt()) {
            return stream.slotsSettled()
                    ? "the stream has not come as far as the source's primary, or the primary does not answer."
                            + " Check the primary, its replicas, and the network to them"
                    : "slots of the source shard are moving, and the copy is live after that."
                            + " If no resharding runs, close them with redis-cli --cluster fix";
        }
        if (state.waitingBytes() < waitingBytes) {
            return "";
        }
        return 2 * (state.crossingNanos() - crossingNanos) > now - lookedAt
                ? "the copy does not keep up: each command across slots, such as RENAME or LMOVE, takes up to three"
                        + " round trips to the target. Give its keys one hash tag, or run sync near the target"
                : "the copy does not keep up: the source writes faster than the target takes it."
                        + " Check --rate, the network to the target, and the load of the target and of this machine";
    }
}
