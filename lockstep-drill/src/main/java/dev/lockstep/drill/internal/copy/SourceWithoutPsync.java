package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings.Changes;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.local.LocalRedis;
import java.util.List;

/**
 * The restrictions of a copy drill's source that refuses PSYNC, SYNC and CONFIG, as a managed service does.
 *
 * @param changes how the source reports changed keys
 * @param commandsRenamed whether the commands are disabled with rename-command, so that the source cannot have replicas; if not, an ACL
 *     denies them to the copier's user
 * @param allowsPause whether the copier's user may send CLIENT PAUSE
 */
record SourceWithoutPsync(Changes changes, boolean commandsRenamed, boolean allowsPause) {

    static final String USER = "copier";

    /** Adds the copier's user to the servers' configuration file, which a restarted server reads again. */
    void configure(LocalRedis servers, String password) {
        servers.replicas(commandsRenamed ? 0 : 1);
        if (commandsRenamed) {
            List.of("PSYNC", "SYNC", "CONFIG").forEach(name -> servers.config("rename-command", name + " \"\""));
        }
        if (changes == Changes.EVENTS) {
            servers.config("notify-keyspace-events", "EA");
        }
        servers.config(
                "user",
                USER + " on >" + password + " ~* allchannels +@all"
                        + (commandsRenamed ? "" : " -psync -sync -config")
                        + clientAclRules()
                        + (changes == Changes.NONE ? " -psubscribe" : ""));
    }

    /**
     * The ACL rules for CLIENT. Redis 6.2 cannot deny a single subcommand, so the rules deny CLIENT and then allow the permitted
     * subcommands.
     */
    private String clientAclRules() {
        if (changes == Changes.TRACKING && allowsPause) {
            return "";
        }
        return " -client +client|setname +client|list"
                + (changes == Changes.TRACKING ? " +client|id +client|tracking" : "")
                + (allowsPause ? " +client|pause +client|unpause" : "");
    }

    /**
     * Checks that the copiers detected changes by the mechanism that this source allows.
     *
     * @param reports their messages about copying key by key; they also print one if a change notification was missed
     */
    CopyResult.Judged checkChangeDetection(List<String> reports) {
        String expected = switch (changes) {
            case TRACKING -> "detected with CLIENT TRACKING";
            case EVENTS -> "detected with keyspace events";
            case NONE -> "cannot be detected";
        };
        String mechanism = switch (changes) {
            case TRACKING -> "told by CLIENT TRACKING";
            case EVENTS -> "told by keyspace events";
            case NONE -> "in rounds";
        };
        List<String> violations = reports.isEmpty()
                ? List.of("the source rejects PSYNC, but no sync process reported switching to key-by-key copying")
                : reports.stream().filter(report -> !report.contains(expected)).toList();
        return CopyChecks.finding(
                "copiers that went another way than key by key, " + mechanism, Math.max(1, reports.size()), violations);
    }
}
