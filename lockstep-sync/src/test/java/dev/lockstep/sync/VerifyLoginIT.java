package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class VerifyLoginIT {
    @Test
    void logsInWithoutAUserAndAgainAfterTheLoginHasExpired() throws Exception {
        AtomicBoolean expired = new AtomicBoolean();
        Between.Change expireOnce = arrived -> {
            String replies = Between.AS_IT_IS.take(arrived);
            String value = "$6\r\nmarker\r\n";
            return replies.contains(value) && !expired.getAndSet(true)
                    ? replies.replace(value, "-NOAUTH Authentication required.\r\n")
                    : replies;
        };
        // The extra argument makes the server refuse AUTH with a user, as Redis 5 does.
        Between.Change refuseUsers = Between.exchange("*3\r\n$4\r\nAUTH\r\n", "*4\r\n$4\r\nAUTH\r\n$1\r\nx\r\n");
        try (LocalDeployment source = LocalRedis.standalone().password("secret").start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between proxy = new Between(source.primary().port(), () -> refuseUsers, () -> expireOnce)) {
            source.primary().command("SET", "key", "marker");
            target.primary().command("SET", "key", "marker");

            VerifyResult result = Verify.between(
                            Deployment.parse("redis://:secret@127.0.0.1:" + proxy.port()), Copying.patient(target))
                    .run();

            assertThat(result.verdict()).isEqualTo(VerifyResult.Verdict.EQUAL);
            assertThat(expired).isTrue();
        }
    }

    @Test
    void namesTheMissingPermissionIfATtlNeedsTheServersTime() throws Exception {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between old = new Between(
                        source.primary().port(),
                        () -> Between.exchange("PEXPIRETIME", "UNKNOWNNAME"),
                        () -> Between.AS_IT_IS)) {
            for (LocalDeployment side : List.of(source, target)) {
                side.primary().command("SET", "key", "value", "PXAT", "9000000000000");
            }
            source.primary().command("ACL", "SETUSER", "default", "-time");
            Verify verify =
                    Verify.between(Deployment.parse("redis://127.0.0.1:" + old.port()), Copying.patient(target));

            assertThatThrownBy(verify::run).hasMessageContaining("grant the user +time");
        }
    }
}
