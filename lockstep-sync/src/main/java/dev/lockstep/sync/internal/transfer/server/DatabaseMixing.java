package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Keyspace;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Detects that a primary or its replicas may have writes in the wrong database. Valkey 9.1 omits a SELECT during an atomic slot import that
 * involves several databases. Confined to one thread.
 */
public final class DatabaseMixing {

    private @Nullable Map<NodeAddress, Long> importedBytesByNode;

    /** Whether that may have happened since the primary started. */
    public static boolean isPossible(InfoText primary) {
        return importedBytes(primary) > 0 && Keyspace.of(primary).stream().anyMatch(line -> line.database() != 0);
    }

    private static long importedBytes(InfoText primary) {
        return primary.number("total_net_cluster_slot_import_bytes", 0);
    }

    /** Returns whether it may have happened since the previous call; false for the first. */
    public boolean update(List<ServerFacts> primaries) {
        Map<NodeAddress, Long> before = importedBytesByNode;
        importedBytesByNode = primaries.stream()
                .collect(Collectors.toMap(ServerFacts::address, primary -> importedBytes(primary.info())));
        return before != null
                && primaries.stream()
                        .anyMatch(primary -> isPossible(primary.info())
                                && importedBytes(primary.info()) != before.getOrDefault(primary.address(), 0L));
    }
}
