package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings.Changes;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.local.LocalRedis;
import java.util.List;

/**
 * How a source refuses PSYNC, SYNC and CONFIG, as a managed service does, and how it tells which keys change.
 *
 * @param renamed whether the commands are renamed away, so that the source cannot have replicas; if not, an ACL refuses them to the
 *     copier's user
 * @param pauses whether the copier's user may send CLIENT PAUSE
 */
record SourceWithoutPsync(Changes changes, boolean renamed, boolean pauses) {

    static final String USER = "copier";

    /** Adds the copier's user to the servers' configuration file, which a restarted server reads again. */
    void configure(LocalRedis servers, String password) {
        servers.replicas(renamed ? 0 : 1);
        if (renamed) {
            List.of("PSYNC", "SYNC", "CONFIG").forEach(name -> servers.config("rename-command", name + " \"\""));
        }
        if (changes == Changes.EVENTS) {
            servers.config("notify-keyspace-events", "EA");
        }
        servers.config(
                "user",
                USER + " on >" + password + " ~* allchannels +@all"
                        + (renamed ? "" : " -psync -sync -config")
                        + clientRights()
                        + (changes == Changes.NONE ? " -psubscribe" : ""));
    }

    /** Redis 6.2 cannot refuse one subcommand, so this refuses all, and allows some again. */
    private String clientRights() {
        if (changes == Changes.TRACKING && pauses) {
            return "";
        }
        return " -client +client|setname +client|list"
                + (changes == Changes.TRACKING ? " +client|id +client|tracking" : "")
                + (pauses ? " +client|pause +client|unpause" : "");
    }

    /**
     * Judges whether the copiers learnt of changes in the way that this source allows.
     *
     * @param said what they have said about copying key by key; a feed that misses a change makes them say so, too
     */
    CopyResult.Judged judge(List<String> said) {
        String expected = switch (changes) {
            case TRACKING -> "CLIENT TRACKING tells";
            case EVENTS -> "Keyspace events tell";
            case NONE -> "Nothing tells";
        };
        String way = switch (changes) {
            case TRACKING -> "told by CLIENT TRACKING";
            case EVENTS -> "told by keyspace events";
            case NONE -> "in rounds";
        };
        List<String> wrong = said.isEmpty()
                ? List.of("no copier said that it copies key by key")
                : said.stream().filter(how -> !how.contains(expected)).toList();
        return CopyJudge.finding(
                "copiers that went another way than key by key, " + way, Math.max(1, said.size()), wrong);
    }
}
