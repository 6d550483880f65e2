package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.cli.Run;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class AtomicMigrationIT {

    private final LocalRedis plan =
            LocalRedis.cluster().nodeTimeout(Duration.ofSeconds(5)).config("enable-debug-command", "local");

    @BeforeEach
    void requireFeature() {
        assumeTrue(plan.supportsAtomicMigration(), "needs atomic slot migration");
    }

    @Test
    void statusAndDoctorShowItAndSwitchoverRefuses() {
        try (LocalDeployment redis = plan.start()) {
            LocalServer from = redis.primary(0);
            LocalServer to = redis.primary(16_383);
            int doctorCode = Run.of("doctor", redis.uri()).code();
            redis.moveSlots(from, to, List.of(1, 2, 7)).atomically().startHeld();
            String[] notes = {from.port() + " is exporting slots 1-2 7", to.port() + " is importing slots 1-2 7"};

            Run status = Run.of("status", "--fail-on", "note", redis.uri());
            assertThat(status.out()).contains(notes);
            assertThat(status.code()).as(status.out()).isZero();
            Run doctor = Run.of("doctor", redis.uri());
            assertThat(doctor.out()).contains("slot-migration");
            assertThat(Run.of("doctor", "--explain", "slot-migration", redis.uri())
                            .unwrapped())
                    .contains(notes);
            assertThat(doctor.code()).as(doctor.out()).isEqualTo(doctorCode);

            for (LocalServer primary : List.of(from, to)) {
                Run refused = Run.of("switchover", redis.uri(), "--to", replicaOf(redis, primary));
                assertThat(refused.err()).contains("slots 1-2 7 are being moved", "--accept-differences");
                assertThat(refused.code()).isNotZero();
            }
            Run accepted = Run.of("switchover", redis.uri(), "--to", replicaOf(redis, to), "--accept-differences");
            assertThat(accepted.out() + accepted.err()).contains("aborts that migration");
            assertThat(accepted.code()).as(accepted.err()).isZero();
        }
    }

    @Test
    void aUserWithoutThePermissionIsRefusedOnceAndWarnedOnlyBySwitchover() {
        try (LocalDeployment redis = plan.start()) {
            LocalServer to = redis.primary(16_383);
            redis.moveSlots(redis.primary(0), to, 1, 2).atomically().startHeld();
            String command =
                    redis.serverVersion().startsWith("Redis") ? "cluster|migration" : "cluster|getslotmigrations";
            to.command("ACL", "SETUSER", "default", "-" + command);

            Run status = Run.of("status", redis.uri());
            assertThat(status.out() + status.err()).contains("exporting").doesNotContain("importing", command);
            assertThat(to.command("INFO", "errorstats")).asString().contains("NOPERM:count=1\r");

            Run switchover = Run.of("switchover", redis.uri(), "--to", replicaOf(redis, to));
            assertThat(switchover.out() + switchover.err()).contains("Cannot check", "+" + command);
            assertThat(switchover.code()).as(switchover.err()).isZero();
        }
    }

    private static String replicaOf(LocalDeployment redis, LocalServer primary) {
        return "127.0.0.1:" + redis.replicas(primary).get(0).port();
    }
}
