package dev.lockstep.sync.internal.server;

import dev.lockstep.topology.Deployment;
import java.time.Duration;

/**
 * How far away a server is.
 *
 * @param millis the round trip
 */
public record Distance(long millis) {

    public static final Distance NONE = new Distance(0);

    private static final Duration SOCKET_TIMEOUT = Duration.ofSeconds(1);
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(4);
    private static final int MILLIS_PER_BATCH = 10;
    private static final int MOST_BATCHES = 8;

    /**
     * The deployment with timeouts that a server on another continent can meet, unless the user has set them. The usual ones suit an
     * application next to its servers: by them, a server 250 ms away never answers in time.
     */
    public static Deployment allowedFor(Deployment deployment) {
        return deployment.toBuilder()
                .socketTimeout(deployment.hasSocketTimeout() ? deployment.socketTimeout() : SOCKET_TIMEOUT)
                .connectTimeout(deployment.hasConnectTimeout() ? deployment.connectTimeout() : CONNECT_TIMEOUT)
                .build();
    }

    public Distance max(Distance other) {
        return millis >= other.millis ? this : other;
    }

    /** The size of a batch that costs one round trip. It grows only eightfold, since the server serves nobody else meanwhile. */
    public int batch(int whenNear) {
        return whenNear * (int) Math.min(MOST_BATCHES, 1 + millis / MILLIS_PER_BATCH);
    }
}
