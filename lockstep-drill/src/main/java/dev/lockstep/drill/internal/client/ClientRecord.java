package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.internal.faults.Placement;
import dev.lockstep.drill.internal.faults.PrimaryChange;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import java.io.Serializable;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What one client did and reported in a drill. With what the servers hold at the end, it makes the history that is judged.
 *
 * @param settings the client's settings that are not defaults, one line each
 * @param readsByReplica reads that a replica answered; -1 if they were not counted
 */
record ClientRecord(
        String name,
        List<String> settings,
        List<Key> keys,
        List<RecordedCall> calls,
        ClientReports reports,
        long readsByReplica)
        implements Serializable {
    private static final Logger LOG = LoggerFactory.getLogger(ClientRecord.class);

    /** @param owners the server that holds a slot now; null if none does */
    ClientResult result(
            List<PrimaryChange> changes,
            Placement placement,
            IntFunction<@Nullable LocalServer> owners,
            ClientJudge.Conditions conditions) {
        ClientHistory history = new ClientHistory(
                keys, calls, reports, changes, finals(owners), placement, ApplicationPauses.among(conditions.faults()));
        return ClientJudge.judge(name, settings, history, conditions, readsByReplica);
    }

    /** Reads the final values from the primaries, bypassing clients and proxies. Keys that cannot be read are left out. */
    private Map<Integer, long[]> finals(IntFunction<@Nullable LocalServer> owners) {
        Map<Integer, long[]> finals = new HashMap<>();
        for (Key key : keys) {
            LocalServer owner = owners.apply(key.slot());
            if (owner != null) {
                try {
                    finals.put(key.id(), numbers(key, held(key, owner)));
                } catch (LocalRedisException e) {
                    LOG.warn("{} could not be read after the last call", key.name(), e);
                }
            }
        }
        return finals;
    }

    private static @Nullable Object held(Key key, LocalServer owner) {
        return key.type() == Key.Type.LIST
                ? owner.command("LRANGE", key.name(), "0", "-1")
                : owner.command("GET", key.name());
    }

    private static long[] numbers(Key key, @Nullable Object held) {
        if (held instanceof List<?> elements) {
            return elements.stream()
                    .mapToLong(element -> WorkloadKeys.number(String.valueOf(element)))
                    .toArray();
        }
        String text = held == null ? null : held.toString();
        if (key.type() == Key.Type.REGISTER) {
            return new long[] {WorkloadKeys.sequence(key, text)};
        }
        return new long[] {text == null ? 0 : WorkloadKeys.number(text)};
    }
}
