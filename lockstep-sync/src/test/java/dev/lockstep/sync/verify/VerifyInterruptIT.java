package dev.lockstep.sync.verify;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.topology.Deployment;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** An interrupted comparison ends, and leaves no thread behind. */
@Isolated("it looks at all threads")
class VerifyInterruptIT {

    private static Verify between(LocalDeployment from, LocalDeployment to) {
        return Verify.between(Deployment.parse(from.uri()), Deployment.parse(to.uri()));
    }

    @Test
    void anInterruptEndsIt() {
        try (LocalDeployment one = LocalRedis.standalone().start();
                LocalDeployment other = LocalRedis.standalone().start();
                Writes writes = new Writes(one)) {
            DataSet.write(writes);
            Set<Thread> before = Thread.getAllStackTraces().keySet();
            Thread.currentThread().interrupt();
            assertThatThrownBy(() -> between(one, other).run()).isInstanceOf(InterruptedException.class);
            assertThat(Thread.interrupted()).isFalse();
            assertNoNewWatcher(before);
            assertThatThrownBy(() -> between(one, other)
                            .listener(now -> Thread.currentThread().interrupt())
                            .run())
                    .isInstanceOf(InterruptedException.class);
            assertNoNewWatcher(before);
        }
    }

    private static void assertNoNewWatcher(Set<Thread> before) {
        assertThat(Thread.getAllStackTraces().keySet())
                .filteredOn(thread -> !before.contains(thread))
                .extracting(Thread::getName)
                .noneMatch(name -> name.startsWith("lockstep-topology"));
    }
}
