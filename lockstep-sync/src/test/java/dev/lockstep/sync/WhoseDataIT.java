package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Whether a copy knows whose data the target holds, and never takes away what it should not. */
@Tag("long")
class WhoseDataIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path folder;

    private final List<String> reported = new CopyOnWriteArrayList<>();

    private SyncSettings settings(LocalDeployment source, LocalDeployment target) {
        return Copies.slow(source, target, folder).listener(new SyncListener() {
            @Override
            public void replaces(long atLeast) {
                reported.add("replaces " + atLeast);
            }
        });
    }

    private static void copy(SyncSettings settings) throws InterruptedException {
        try (Sync sync = settings.start()) {
            Copies.awaitInStep(sync, BOUND);
        }
    }

    private static LocalDeployment server() {
        return LocalRedis.standalone().start();
    }

    private static Object get(LocalDeployment deployment, String key) {
        return deployment.primary().command("GET", key);
    }

    @Test
    void whatAnotherSourceBroughtIsProtectedAsAnyOtherKey() throws InterruptedException {
        try (LocalDeployment one = server();
                LocalDeployment other = server();
                LocalDeployment target = server()) {
            one.primary().command("MSET", "a", "1", "b", "1");
            other.primary().command("SET", "c", "1");
            copy(settings(one, target));
            assertThatThrownBy(() -> copy(settings(other, target).existing(Existing.FAIL)))
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining("already has 2 keys")
                    .hasMessageContaining("copied from another source");
            copy(settings(one, target).existing(Existing.FAIL));
            assertThat(get(target, "b")).as("the first copy goes on").isEqualTo("1");
            assertThat(reported).isEmpty();

            copy(settings(other, target).existing(Existing.REPLACE));
            assertThat(reported).containsExactly("replaces 2");
            SyncIT.assertEqual(other, target);
        }
    }

    @Test
    void anEmptySourceEmptiesTheTargetIfThatIsWanted() throws InterruptedException {
        try (LocalDeployment source = server();
                LocalDeployment target = server()) {
            target.primary().command("SET", "key", "1");
            SyncSettings replace = settings(source, target).existing(Existing.REPLACE);
            assertThatThrownBy(() -> copy(replace)).hasMessageContaining("The source is empty");
            assertThat(get(target, "key")).isEqualTo("1");

            copy(replace.failOnEmpty(false));
            assertThat(get(target, "key")).isNull();
        }
    }

    @Test
    void aCopyBackToItsOwnSourceIsRefusedAndTheFirstGoesOn(@TempDir Path other) throws InterruptedException {
        try (LocalDeployment a = server();
                LocalDeployment b = server()) {
            a.primary().command("MSET", "n", "0", "x:1", "1");
            try (Sync there = settings(a, b).start()) {
                Copies.awaitInStep(there, BOUND);
                SyncSettings back = Copies.slow(b, a, other);
                assertThatThrownBy(back::start)
                        .isInstanceOf(SyncException.class)
                        .hasMessageContaining("The source is itself a copy of the target")
                        .hasMessageContaining(MetadataKeys.PREFIX);
                assertThat(back.preflight().isClear()).isFalse();
                a.primary().command("INCR", "n");
                await().atMost(BOUND).until(() -> "1".equals(get(b, "n")));
                assertThat(a.primary().command("KEYS", MetadataKeys.PREFIX + "*"))
                        .isEqualTo(List.of());
            }
            try (Sync there = settings(a, b).start()) {
                there.cutOver(Duration.ofSeconds(10), () -> true, text -> {});
            }
            a.primary().command("CLIENT", "UNPAUSE");
            b.primary().command("INCR", "n");
            copy(Copies.slow(b, a, other).existing(Existing.REPLACE));
            assertThat(get(a, "n")).as("the way back after a cut-over").isEqualTo("2");
        }
    }

    @Test
    void copiesOfOtherKeysMayGoBothWaysAndOneMayFollowAnother(@TempDir Path other, @TempDir Path third)
            throws InterruptedException {
        try (LocalDeployment a = server();
                LocalDeployment b = server();
                LocalDeployment c = server()) {
            a.primary().command("SET", "a:n", "1");
            b.primary().command("SET", "b:n", "1");
            try (Sync there = settings(a, b).include("a:*").start();
                    Sync back = Copies.slow(b, a, other).include("b:*").start();
                    Sync on = Copies.slow(b, c, third).start()) {
                a.primary().command("INCR", "a:n");
                b.primary().command("INCR", "b:n");
                for (LocalDeployment each : List.of(a, b, c)) {
                    await().atMost(BOUND).until(() -> "2".equals(get(each, "a:n")) && "2".equals(get(each, "b:n")));
                }
                Copies.awaitInStep(there, BOUND);
                Copies.awaitInStep(back, BOUND);
                Copies.awaitInStep(on, BOUND);
            }
        }
    }
}
