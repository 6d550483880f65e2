package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalEndpoint;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An address alternates between two primaries that get writes. The test supplies the time. */
@Tag("long")
class SourceMoveDetectorIT {

    @Test
    void anAddressThatHasReturnedTwiceIsALoadBalancer() throws Exception {
        try (LocalDeployment first = LocalRedis.standalone().start();
                LocalDeployment other = LocalRedis.standalone().start();
                LocalEndpoint endpoint = LocalEndpoint.to(first.primary());
                NetworkThreads threads = NetworkThreads.start();
                ServerAccess access = ServerAccess.open(
                        Deployment.parse(endpoint.uri() + "?connectTimeout=10s&socketTimeout=10s"), threads, "test")) {
            Node followed = Objects.requireNonNull(access.shards().get(0).primary());
            long now = 0;
            SourceMoveDetector detector = new SourceMoveDetector(
                    new SourceNodes(access, ServerAccess.PROBE_CLIENT_NAME, Duration.ofSeconds(30)), now);
            List<Boolean> verdicts = new ArrayList<>();

            for (LocalDeployment reached : List.of(other, first, other, first, other)) {
                endpoint.moveTo(reached.primary());
                for (int poll = 0; poll < 3; poll++) {
                    reached.primary().command("INCR", "orders");
                    now += Duration.ofSeconds(5).toNanos();
                    detector.pollIfDue(followed, now);
                }
                verdicts.add(detector.isAbandoned(followed));
            }

            assertThat(verdicts).containsExactly(true, false, true, false, false);
        }
    }
}
