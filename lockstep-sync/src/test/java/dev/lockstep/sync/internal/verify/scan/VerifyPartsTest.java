package dev.lockstep.sync.internal.verify.scan;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.transfer.server.RateLimiter;
import dev.lockstep.sync.internal.verify.side.SideInspector;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** The small rules of a comparison: advice, functions, the rate. */
class VerifyPartsTest {

    @Test
    void onlyAMissingPermissionIsAdvisedToBeGranted() {
        assertThat(ShardScan.advice("NOPERM this user has no permissions to run the 'scan' command"))
                .isEqualTo("grant the user +scan");
        assertThat(ShardScan.advice("NOAUTH Authentication required.")).isEqualTo("add the password to the URI");
        assertThat(ShardScan.advice("LOADING Redis is loading the dataset in memory"))
                .isNull();
    }

    @Test
    void functionsAreComparedWithEveryShard() {
        Map<String, Map<String, String>> source = Map.of("a", Map.of("lib", "LUA\n1", "gone", "LUA\n2"));
        assertThat(SideInspector.differences(source, source)).isEmpty();
        assertThat(SideInspector.differences(source, Map.of("t", Map.of("lib", "LUA\nX", "new", "LUA\n3"))))
                .isEqualTo(List.of(
                        "library gone: missing in the target",
                        "library lib: different code in the target",
                        "library new: only in the target"));
    }

    @Test
    void theRateIsHeldOverTime() {
        AtomicLong now = new AtomicLong(5_000_000_000L);
        RateLimiter rate = new RateLimiter(1_000, now::get);
        assertThat(rate.reserve(500)).isZero();
        assertThat(rate.reserve(500)).isEqualTo(500_000_000);
        now.addAndGet(600_000_000);
        assertThat(rate.reserve(100)).isEqualTo(400_000_000);
        now.addAndGet(60_000_000_000L);
        assertThat(rate.reserve(1)).as("what was not used is not saved up").isZero();
        assertThat(new RateLimiter(0, now::get).reserve(1_000_000)).isZero();
    }
}
