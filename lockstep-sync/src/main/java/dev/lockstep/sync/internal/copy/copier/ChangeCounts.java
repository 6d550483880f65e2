package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.source.WriteDetector;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * An estimate of how many keys a server has changed since it started, from its command statistics.
 *
 * @param changes the keys that it may have written or removed
 * @param removals those that it may have removed
 */
record ChangeCounts(long changes, long removals) {

    /** For a server that does not tell. */
    static final ChangeCounts UNLIMITED = new ChangeCounts(Long.MAX_VALUE, Long.MAX_VALUE);

    private static final Pattern REMOVING = Pattern.compile("rename.*|move|migrate|.*store|hgetdel|.*\\.del");
    private static final Pattern MANY_KEYS = Pattern.compile("del|unlink|mset.*|migrate");

    /** Commands whose keys are not counted anywhere. */
    private static final Set<String> WHOLE_DATABASES = Set.of("flushall", "flushdb", "swapdb");

    static ChangeCounts read(ServerConnection server) throws RetryLaterException, InterruptedException {
        ServerFacts facts = server.facts();
        Map<String, Long> calls = CommandStats.calls(
                server.callOrError("INFO", "commandstats").info().text());
        if (calls.isEmpty() || !Collections.disjoint(calls.keySet(), WHOLE_DATABASES)) {
            return UNLIMITED;
        }
        long changes = facts.number("evicted_keys");
        long removals = changes;
        for (Map.Entry<String, Long> command : calls.entrySet()) {
            String name = command.getKey();
            // A module's commands have a dot in their name.
            if (WriteDetector.isKnownToWrite(name) || name.contains(".")) {
                // The change counter has all keys of a call. It serves only here, since it also counts a loaded AOF.
                long keys = MANY_KEYS.matcher(name).matches() && command.getValue() > 0
                        ? Math.max(command.getValue(), facts.number("rdb_changes_since_last_save"))
                        : command.getValue();
                changes += keys;
                if (WriteDetector.isConsumingCommand(name)
                        || REMOVING.matcher(name).matches()) {
                    removals += keys;
                }
            }
        }
        return new ChangeCounts(changes, removals);
    }
}
