package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.KeyMap;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.KeyConflicts;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.List;

/** Finds the keys of the source that a mapping would turn into one. */
final class MappingChecks {

    private MappingChecks() {}

    static List<Finding> of(ServerAccess source, Selection selection, CopyWay way)
            throws RetryLaterException, InterruptedException {
        if (selection.map().isNone()) {
            return List.of();
        }
        if (way.isKeywise() && selection.merges()) {
            return List.of(new Finding(
                    Weight.FAILS,
                    "Several databases become one, which needs PSYNC, and the source refuses that",
                    "Choose one of them with --databases, or give each a database of its own"));
        }
        for (NodeAddress node : source.primaries()) {
            try (ServerConnection probe = source.probe(node)) {
                String conflicts = KeyConflicts.find(probe, selection);
                if (conflicts != null) {
                    return List.of(new Finding(Weight.FAILS, "Keys cannot be mapped: " + conflicts, KeyMap.ADVICE));
                }
            }
        }
        return List.of(new Finding(Weight.OK, "No two keys of the source become one", ""));
    }
}
