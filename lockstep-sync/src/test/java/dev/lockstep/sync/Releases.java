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

    private static boolean isRedis6(LocalDeployment deployment) {
        return deployment.serverVersion().startsWith("Redis 6.");
    }

    /** Redis 6 cannot tell whose pause it is, so a cut-over that fails leaves it to run out there. */
    static void endPauseOfRedis6(LocalDeployment source) {
        if (isRedis6(source)) {
            source.primaries().forEach(primary -> primary.command("CLIENT", "UNPAUSE"));
        }
    }

    /** Gives the default user a rule. Redis 6 can refuse only a whole command, and then allow some of its subcommands. */
    static void setRight(LocalDeployment deployment, String rule) {
        String rules = !isRedis6(deployment)
                ? rule
                : switch (rule) {
                    case "-client|kill" -> "-client +client|setname +client|list +client|id +client|tracking";
                    case "+client|kill" -> "+client";
                    case "-config|get" -> "-config";
                    default -> rule;
                };
        deployment.dataNodes().forEach(node -> node.command(("ACL SETUSER default " + rules).split(" ", -1)));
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
