package dev.lockstep.drill;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class PodIT {
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    /** Stands for a drill: stops a pod, prints its process id, and waits to be killed. */
    static final class Parent {
        public static void main(String... none) throws IOException {
            Pod pod = new Pod(1);
            pod.order(application -> true).join();
            pod.stop();
            System.out.println(pod.pid());
            System.in.read();
        }
    }

    /** The letter by which Linux names the state of a process; Z if it has ended. */
    private static char state(long pid) {
        try {
            String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
            return stat.charAt(stat.lastIndexOf(')') + 2);
        } catch (IOException e) {
            return 'Z';
        }
    }

    @Test
    void aStoppedPodEndsWhenItsDrillIsKilled() throws IOException {
        Process parent = new ProcessBuilder(Copier.program(Parent.class)).start();
        try {
            long pod = Long.parseLong(parent.inputReader().readLine());
            await().atMost(PATIENCE).until(() -> state(pod) == 'T');
            List<ProcessHandle> children = parent.descendants().toList();

            parent.destroyForcibly();

            await().atMost(PATIENCE).until(() -> children.stream().allMatch(child -> state(child.pid()) == 'Z'));
        } finally {
            parent.destroyForcibly();
        }
    }

    @Test
    void podsShareTheDrillsClock() {
        try (Pod pod = new Pod(1)) {
            long before = System.nanoTime();
            long there = pod.order(application -> System.nanoTime()).join();

            assertThat(there).isBetween(before, System.nanoTime());
        }
    }

    @Test
    void aPodThatDiesSaysWhy() {
        try (Pod pod = new Pod(2)) {
            PodMain.Order<Boolean> fatal = application -> {
                System.err.println("out of luck");
                Runtime.getRuntime().halt(7);
                return true;
            };

            assertThatThrownBy(pod.order(fatal)::join).hasRootCauseMessage("Pod 2 has ended with 7: out of luck");
            assertThatThrownBy(pod::status).hasMessageContaining("has ended");
        }
    }
}
