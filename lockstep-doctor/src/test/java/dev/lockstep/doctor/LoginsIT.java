package dev.lockstep.doctor;

import static dev.lockstep.doctor.Shell.SECRET;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.switchover.Trials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Logins are tried, since {@code requirepass} shows nothing where ACLs set the passwords. */
@Tag("long")
class LoginsIT {

    private static boolean servesStrangers(LocalDeployment servers) {
        try (Observation observation = new Observation(Deployment.parse(servers.uri(), Map.of()));
                Trials trials = new Trials(observation.watcher())) {
            return trials.servesStrangers(
                    new NodeAddress("127.0.0.1", servers.primary().port()));
        }
    }

    @Test
    void a_pair_with_an_acl_file_is_well_and_no_line_copies_its_empty_requirepass(@TempDir Path folder)
            throws IOException {
        Path users = Files.writeString(folder.resolve("users.acl"), "user default on >" + SECRET + " ~* &* +@all\n");
        LocalRedis plan = LocalRedis.standalone().replicas(1).user("default", SECRET);
        try (LocalDeployment pair = plan.config("aclfile", users.toString()).start()) {
            pair.dataNodes().forEach(node -> Patient.set(node, "masteruser", ""));
            assertThat(Patient.codes(Patient.examine(pair.uri()))).isEmpty();
            assertThat(servesStrangers(pair)).isFalse();

            pair.dataNodes().forEach(node -> Patient.set(node, "masterauth", "other"));
            assertThat(Patient.awaitFinding(pair.uri(), "passwords-differ").cure())
                    .contains("Set masteruser and masterauth")
                    .doesNotContain("redis-cli");
        }
    }

    @Test
    void a_replica_with_the_last_copy_is_not_let_in_without_a_decision() {
        LocalRedis plan = LocalRedis.sentinel().replicas(1).password(SECRET).downAfter(Patient.NEVER);
        try (LocalDeployment group = plan.start()) {
            LocalServer primary = group.primary();
            LocalServer replica = group.replicas().get(0);
            primary.command("SET", "order", "paid");
            Patient.awaitFollowing(replica, primary);
            Patient.set(replica, "masterauth", "other");
            primary.restartEmpty();

            assertThat(Patient.awaitFinding(group.uri(), "passwords-differ").cure())
                    .contains(replica.port() + " has 1 key and the primary has 0 keys", "\n# eval redis-cli")
                    .doesNotContain("\nredis-cli");
        }
    }

    @Test
    void a_former_primary_with_data_of_its_own_is_not_let_in_without_a_decision() {
        LocalRedis plan = LocalRedis.sentinel().replicas(1).password(SECRET).downAfter(Patient.NEVER);
        try (LocalDeployment group = plan.start()) {
            LocalServer former = group.replicas().get(0);
            former.command("ACL", "SETUSER", "default", "-slaveof"); // or the sentinels would demote it
            former.command("REPLICAOF", "NO", "ONE");
            former.command("SET", "order", "paid");
            Patient.set(former, "masterauth", "other");

            assertThat(Patient.awaitFinding(group.uri(), "passwords-differ").cure())
                    .startsWith("Back up 127.0.0.1:" + former.port())
                    .doesNotContain("\nredis-cli");
        }
    }

    @Test
    void a_server_is_open_only_if_it_answers_a_stranger() {
        try (LocalDeployment servers =
                LocalRedis.standalone().user("app", SECRET).start()) {
            assertThat(servesStrangers(servers)).isTrue();
            servers.primary().command("ACL", "SETUSER", "default", "-@all", "+ping");
            assertThat(servesStrangers(servers)).isFalse();
            servers.primary().command("ACL", "SETUSER", "default", "off", "+@all");
            assertThat(servesStrangers(servers)).isFalse();
        }
    }
}
