package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.metrics.CommandLatencyRecorder;
import io.lettuce.core.protocol.ProtocolKeyword;
import java.net.SocketAddress;

/** Passes the latencies of the application's commands to its recorder, and leaves out those of the client's own commands. */
record ApplicationLatencyRecorder(CommandLatencyRecorder recorder) implements CommandLatencyRecorder {

    @Override
    public void recordCommandLatency(
            SocketAddress local,
            SocketAddress remote,
            ProtocolKeyword type,
            long firstResponseNanos,
            long completionNanos) {
        // These two types mark the client's internal commands, such as its INFO and PING.
        if (!(type instanceof OwnQuestion || type instanceof InfoBeforeSubscribing)) {
            recorder.recordCommandLatency(local, remote, type, firstResponseNanos, completionNanos);
        }
    }

    @Override
    public boolean isEnabled() {
        return recorder.isEnabled();
    }
}
