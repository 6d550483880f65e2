package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.topology.Deployment;
import java.time.Duration;

/** The network round-trip time to a server, from which batch sizes are derived. */
public record RoundTripTime(long millis) {

    public static final RoundTripTime ZERO = new RoundTripTime(0);

    private static final Duration SOCKET_TIMEOUT = Duration.ofSeconds(1);
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(4);
    private static final int MILLIS_PER_BATCH = 10;
    private static final int MAX_BATCH_FACTOR = 8;

    /**
     * Returns the deployment with timeouts that suit a server on another continent, unless the user has set them. The defaults are meant
     * for an application next to its servers, and a server 250 ms away would always exceed them.
     */
    public static Deployment withWanTimeouts(Deployment deployment) {
        return deployment.toBuilder()
                .socketTimeout(deployment.hasSocketTimeout() ? deployment.socketTimeout() : SOCKET_TIMEOUT)
                .connectTimeout(deployment.hasConnectTimeout() ? deployment.connectTimeout() : CONNECT_TIMEOUT)
                .build();
    }

    public RoundTripTime max(RoundTripTime other) {
        return millis >= other.millis ? this : other;
    }

    /**
     * Scales a batch size up with the latency, to save round trips. It grows at most eightfold, since the server serves nobody else during
     * a batch.
     */
    public int scaleBatchSize(int baseSize) {
        return baseSize * (int) Math.min(MAX_BATCH_FACTOR, 1 + millis / MILLIS_PER_BATCH);
    }
}
