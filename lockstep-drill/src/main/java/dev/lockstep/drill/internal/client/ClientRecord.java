package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.internal.faults.PrimaryChange;
import dev.lockstep.drill.internal.faults.SlotPlacement;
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
 * The calls and loss reports of one client in a drill. Together with the final contents of the servers, they form the history that is
 * checked.
 *
 * @param settings the client's non-default settings, one line each
 * @param readsByReplica reads served by a replica; -1 if they were not counted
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

    /**
     * Reads the final values from the servers, and checks the history.
     *
     * @param owners gives the server that owns a slot now, or null if none does
     */
    ClientResult evaluate(
            List<PrimaryChange> changes,
            SlotPlacement placement,
            IntFunction<@Nullable LocalServer> owners,
            ClientJudge.Conditions conditions) {
        ClientHistory history = new ClientHistory(
                keys,
                calls,
                reports,
                changes,
                readFinalValues(owners),
                placement,
                ApplicationPauses.fromFaults(conditions.faults()));
        return ClientJudge.judge(name, settings, history, conditions, readsByReplica);
    }

    /** Reads the final values from the primaries, bypassing clients and proxies. Keys that cannot be read are left out. */
    private Map<Integer, long[]> readFinalValues(IntFunction<@Nullable LocalServer> owners) {
        Map<Integer, long[]> valuesByKeyId = new HashMap<>();
        for (Key key : keys) {
            LocalServer owner = owners.apply(key.slot());
            if (owner != null) {
                try {
                    valuesByKeyId.put(key.id(), parseNumbers(key, readValue(key, owner)));
                } catch (LocalRedisException e) {
                    LOG.warn("Cannot read key {} for the final check", key.name(), e);
                }
            }
        }
        return valuesByKeyId;
    }

    private static @Nullable Object readValue(Key key, LocalServer owner) {
        return key.type() == Key.Type.LIST
                ? owner.command("LRANGE", key.name(), "0", "-1")
                : owner.command("GET", key.name());
    }

    static long[] parseNumbers(Key key, @Nullable Object reply) {
        if (reply instanceof List<?> elements) {
            return elements.stream()
                    .mapToLong(element -> WorkloadKeys.parseNumber(String.valueOf(element)))
                    .toArray();
        }
        String text = reply == null ? null : reply.toString();
        if (key.type() == Key.Type.REGISTER) {
            return new long[] {WorkloadKeys.parseSequence(key, text)};
        }
        return new long[] {text == null ? 0 : WorkloadKeys.parseNumber(text)};
    }
}
