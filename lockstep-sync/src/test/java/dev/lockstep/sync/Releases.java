package dev.lockstep.sync;

import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.util.List;

/** What servers of different releases can do. */
public final class Releases {

    private static String version;

    private Releases() {}

    public static boolean knows(LocalDeployment deployment, String command) {
        return !String.valueOf(deployment.primaries().get(0).command("COMMAND", "INFO", command))
                .equals("[null]");
    }

    /** Skips the test on Redis 6. A test may call it before it has started any server. */
    public static synchronized void assumeRedis7(String why) {
        if (version == null) {
            try (LocalDeployment any = LocalRedis.standalone().start()) {
                version = any.serverVersion();
            }
        }
        assumeFalse(version.startsWith("Redis 6."), why);
    }

    /** Collects the warnings about what a target does not get. */
    static SyncListener collecting(List<String> warnings) {
        return new SyncListener() {
            @Override
            public void leftOut(String what) {
                warnings.add(what);
            }
        };
    }
}
