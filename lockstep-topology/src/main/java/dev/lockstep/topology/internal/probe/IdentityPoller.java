package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Tracks which server process answers at one address, from {@code INFO server}. Confined to the watcher's thread. */
final class IdentityPoller {

    /** Each connection is {@code UNIDENTIFIED} until its first reply to {@code INFO server}. */
    enum State {
        UNIDENTIFIED,
        IDENTIFIED
    }

    /** What a process reports about itself. A proxy may report none of it. */
    record Identity(
            @Nullable String runId,
            @Nullable String version,
            @Nullable String mode,
            long uptimeSeconds) {

        static Identity parse(@Nullable String infoServer) {
            InfoText text = new InfoText(infoServer == null ? "" : infoServer);
            String runId = text.field("run_id");
            String mode = text.field("redis_mode");
            return new Identity(
                    runId == null || runId.isEmpty() ? null : runId,
                    Objects.toString(ServerVersion.ofAnyProduct(text), null),
                    mode != null ? mode : text.field("server_mode"), // Valkey's name
                    text.number("uptime_in_seconds", -1));
        }
    }

    private State state = State.UNIDENTIFIED;
    private Identity identity = Identity.parse(null);
    private int sameRunIdCount;

    State state() {
        return state;
    }

    /** The last identity reported, on this connection or an earlier one. */
    Identity identity() {
        return identity;
    }

    /** How many replies in a row have had the same run ID, or none. */
    int sameRunIdCount() {
        return sameRunIdCount;
    }

    void resetSameRunIdCount() {
        sameRunIdCount = 0;
    }

    void onConnected() {
        state = State.UNIDENTIFIED;
    }

    /** Returns whether the run ID proves that this is the same process as before. */
    boolean onReply(Identity reported) {
        boolean sameRunId = Objects.equals(reported.runId(), identity.runId());
        sameRunIdCount = sameRunId ? sameRunIdCount + 1 : 1;
        identity = reported;
        state = State.IDENTIFIED;
        return sameRunId && reported.runId() != null;
    }
}
