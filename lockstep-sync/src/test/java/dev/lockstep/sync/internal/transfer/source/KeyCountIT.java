package dev.lockstep.sync.internal.transfer.source;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Before a replica's snapshot, the source compares the replica's number of keys with the primary's. */
@Tag("long")
class KeyCountIT {

    private static final String WARNING = ", whose key count could not be compared";

    @TempDir
    Path folder;

    @Test
    void onlyASnapshotWaitsForThePrimary() {
        try (LogLines log = new LogLines(PsyncConnection.class.getName());
                LocalDeployment servers = LocalRedis.standalone().replicas(1).start()) {
            LocalServer primary = servers.primary();
            LocalServer replica = servers.replicas().get(0);
            try (Received received = receive(servers, primary, replica)) {
                received.awaitTold("arrived", 1);
                primary.command("CONFIG", "RESETSTAT");
                replica.command("CLIENT", "KILL", "TYPE", "replica");
                received.awaitTold("continued", 1);

                assertThat(primary.calls("INFO")).isZero();
                assertThat(log.hasLineWith(":" + replica.port() + WARNING)).isFalse();
            }
        }
    }

    @Test
    void aSnapshotBesideAFrozenPrimaryComesWithAWarning() {
        try (LogLines log = new LogLines(PsyncConnection.class.getName());
                LocalDeployment servers = LocalRedis.standalone().replicas(1).start()) {
            LocalServer primary = servers.primary();
            LocalServer replica = servers.replicas().get(0);
            primary.pause();
            try (Received received = receive(servers, primary, replica)) {
                received.awaitTold("arrived", 1);

                assertThat(log.hasLineWith(":" + replica.port() + WARNING)).isTrue();
            }
        }
    }

    private Received receive(LocalDeployment servers, LocalServer primary, LocalServer replica) {
        PsyncSource.NodeSelector nodes = new PsyncSource.NodeSelector() {
            @Override
            public NodeAddress get() {
                return Received.at(replica);
            }

            @Override
            public Node primary() {
                return new Node(Received.at(primary), null, null, true, null, null, true);
            }
        };
        return new Received(Deployment.parse(servers.uri()), nodes, folder, Received.LARGE);
    }
}
