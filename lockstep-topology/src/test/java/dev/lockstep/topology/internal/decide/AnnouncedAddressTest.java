package dev.lockstep.topology.internal.decide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** What is said of a server that is not reached where others say that it is. */
class AnnouncedAddressTest {

    private static final String WHY = "connection refused";
    private static final ReplicationInfo PRIMARY = ReplicationInfo.parse("""
            role:master
            connected_slaves:2
            slave0:ip=172.17.0.3,port=6379,state=online,offset=1000,lag=1
            slave1:ip=172.17.0.4,port=6379,state=online,offset=1000,lag=30
            master_replid:%s
            master_repl_offset:1000
            """.formatted("a".repeat(40)));

    private static String problem(String host, String uri) {
        Node node = new Node(new NodeAddress(host, 6379), null, null, false, WHY, null, true);
        return String.valueOf(AnnouncedAddress.withAddressHint(node, PRIMARY, Deployment.parse(uri, Map.of()))
                .problem());
    }

    @Test
    void a_replica_that_its_primary_hears_is_only_out_of_reach() {
        assertThat(problem("172.17.0.3", "redis://10.0.0.1"))
                .contains("in sync with its primary", "replica-announce-ip", "addressTranslation", WHY);
        assertThat(problem("172.17.0.4", "redis://10.0.0.1")).as("it is frozen").isEqualTo(WHY);
    }

    @Test
    void a_loopback_address_of_servers_elsewhere_leads_nowhere() {
        assertThat(problem("127.0.0.1", "redis-cluster://:x@10.0.0.1:7000"))
                .startsWith(WHY)
                .contains("reachable only from its own host", "addressTranslation");
        assertThat(problem("127.0.0.1", "redis-cluster://a:1,localhost:7000")).isEqualTo(WHY);
    }
}
