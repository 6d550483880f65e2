package dev.lockstep.drill;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The servers and the short drills that tests of several packages share. */
public final class DrillFixtures {

    private DrillFixtures() {}

    /** The server that the build names; null for the one that comes along. */
    public static @Nullable Path serverBin() {
        String binary = System.getProperty("lockstep.server-bin", "");
        return binary.isEmpty() ? null : Path.of(binary);
    }

    /** Started on the server that the tests run on. */
    public static LocalDeployment started(LocalRedis plan) {
        Path binary = serverBin();
        return (binary == null ? plan : plan.serverBin(binary)).start();
    }

    public static DrillSettings settings(DrillSettings.Topology topology, long seed, int seconds, FaultKind... faults) {
        return DrillSettings.random(topology, seed)
                .withDuration(Duration.ofSeconds(seconds))
                .withFaults(EnumSet.copyOf(List.of(faults)))
                .withLoad(new DrillSettings.Load(16, 800, Duration.ofSeconds(5)))
                .withServerBin(serverBin());
    }
}
