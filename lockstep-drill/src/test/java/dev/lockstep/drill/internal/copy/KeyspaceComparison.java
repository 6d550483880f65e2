package dev.lockstep.drill.internal.copy;

import io.lettuce.core.api.StatefulRedisConnection;
import java.util.List;

/** The copy drill's comparison, type by type, for servers of Redis 7.0 or newer that the drill has not started itself. */
public final class KeyspaceComparison {

    private KeyspaceComparison() {}

    /** Describes the first few keys that differ between the two connections' databases. */
    public static List<String> differences(
            StatefulRedisConnection<String, String> source, StatefulRedisConnection<String, String> target) {
        return CopyChecks.limitEvidence(CopyChecks.sentences(CopyChecks.differences(
                KeyspaceReader.readDatabase(source, true, ""), KeyspaceReader.readDatabase(target, true, ""), 0)));
    }
}
