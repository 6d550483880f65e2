package dev.lockstep.topology.internal.probe;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.Standing;
import dev.lockstep.topology.internal.probe.PollPlan.Suspicion;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PollPlanTest {

    private static final String POSITION = "\r\nmaster_replid:" + "a".repeat(40) + "\r\nmaster_repl_offset:7\r\n";

    enum Status {
        NONE(null),
        NO_ROLE(Standing.of("")),
        ROLE_ONLY(Standing.of("role:master\r\n")),
        PRIMARY(Standing.of("role:master" + POSITION)),
        REPLICA(Standing.of("role:slave\r\nmaster_host:primary\r\nmaster_port:6379" + POSITION));

        final Standing standing;

        Status(Standing standing) {
            this.standing = standing;
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # mode     | options | identity     | status    | suspicion | due     | queries
            STANDALONE | -       | UNIDENTIFIED | NONE      | NONE      | -       | REPLICATION SERVER CAPABILITIES
            STANDALONE | -       | UNIDENTIFIED | PRIMARY   | NONE      | clients | REPLICATION SERVER CLIENTS CAPABILITIES
            STANDALONE | -       | IDENTIFIED   | NONE      | NONE      | -       | REPLICATION CAPABILITIES
            STANDALONE | -       | IDENTIFIED   | PRIMARY   | NONE      | map     | REPLICATION KEYSPACE CAPABILITIES
            STANDALONE | -       | IDENTIFIED   | ROLE_ONLY | NONE      | -       | REPLICATION KEYSPACE CAPABILITIES
            # A proxy is asked for its role once per connection.
            STANDALONE | -       | UNIDENTIFIED | NO_ROLE   | NONE      | -       | REPLICATION SERVER CAPABILITIES
            STANDALONE | -       | IDENTIFIED   | NO_ROLE   | NONE      | clients | PING CAPABILITIES
            STANDALONE | strict  | IDENTIFIED   | ROLE_ONLY | NONE      | -       | REPLICATION SERVER KEYSPACE
            STANDALONE | strict  | IDENTIFIED   | PRIMARY   | NONE      | -       | REPLICATION KEYSPACE
            SENTINEL   | changes | IDENTIFIED   | REPLICA   | NONE      | -       | REPLICATION CAPABILITIES
            SENTINEL   | changes | IDENTIFIED   | REPLICA   | NODE      | -       | REPLICATION PERSISTENCE CAPABILITIES
            SENTINEL   | changes | IDENTIFIED   | REPLICA   | FAILOVER  | -       | REPLICATION PERSISTENCE
            SENTINEL   | changes | IDENTIFIED   | ROLE_ONLY | FAILOVER  | -       | REPLICATION KEYSPACE CAPABILITIES
            SENTINEL   | -       | IDENTIFIED   | PRIMARY   | FAILOVER  | -       | REPLICATION KEYSPACE CAPABILITIES
            STANDALONE | -       | IDENTIFIED   | REPLICA   | FAILOVER  | -       | REPLICATION CAPABILITIES
            SENTINEL   | timeout | UNIDENTIFIED | NONE      | NONE      | map     | REPLICATION SERVER CAPABILITIES
            CLUSTER    | timeout | UNIDENTIFIED | NONE      | NONE      | map     | NODE_TIMEOUT REPLICATION SERVER SLOT_MAP CAPABILITIES
            CLUSTER    | -       | UNIDENTIFIED | NONE      | NONE      | map     | REPLICATION SERVER SLOT_MAP CAPABILITIES
            CLUSTER    | timeout | IDENTIFIED   | REPLICA   | NONE      | -       | REPLICATION CAPABILITIES
            CLUSTER    | -       | IDENTIFIED   | REPLICA   | NODE      | -       | REPLICATION SLOT_MAP CAPABILITIES
            CLUSTER    | -       | IDENTIFIED   | REPLICA   | FAILOVER  | -       | REPLICATION SLOT_MAP
            CLUSTER    | -       | IDENTIFIED   | NO_ROLE   | NONE      | map     | PING SLOT_MAP CAPABILITIES
            """)
    void queries(
            Deployment.Mode mode,
            String option,
            IdentityPoller.State identity,
            Status status,
            Suspicion suspicion,
            String due,
            String expected) {
        PollPlan plan = new PollPlan(mode, option.equals("strict"), option.equals("timeout"), option.equals("changes"));

        assertThat(plan.queries(identity, status.standing, suspicion, due.equals("clients"), due.equals("map")).stream()
                        .map(Enum::name)
                        .collect(joining(" ")))
                .isEqualTo(expected);
    }
}
