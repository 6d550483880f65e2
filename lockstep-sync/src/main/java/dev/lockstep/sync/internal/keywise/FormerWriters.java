package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.outlet.Ownership;
import dev.lockstep.sync.internal.outlet.TargetNode;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Kills the connections that earlier sessions had to the target. A write that one of them sent may still be in transit, and would
 * overwrite a later value. Confined to one thread.
 */
final class FormerWriters {

    private final Map<NodeAddress, Long> ids = new HashMap<>();

    /** Must precede the session's first write. It does nothing if the user may not call CLIENT ID. */
    void replaceBy(TargetNodes target) throws RetryLaterException, InterruptedException {
        for (TargetNode primary : target.all()) {
            ServerConnection node = primary.connection();
            long own = node.askOrError("CLIENT", "ID").number(-1);
            long former = ids.getOrDefault(primary.node(), -1L);
            if (former >= 0 && former < own) {
                String list = String.valueOf(
                        node.ask("CLIENT", "LIST", "TYPE", "NORMAL").string());
                if (haveSameName(list, former, own)) {
                    node.ask("CLIENT", "KILL", "ID", Long.toString(former));
                }
            }
            ids.put(primary.node(), own);
        }
    }

    /** A server that has restarted may have given the former id to another client, such as another named copy. */
    static boolean haveSameName(String clients, long former, long own) {
        List<String> names = clients.lines()
                .filter(line -> line.startsWith("id=" + former + " ") || line.startsWith("id=" + own + " "))
                .map(line -> String.valueOf(Ownership.field(line, "name=")))
                .filter(name -> name.startsWith("lockstep-sync-"))
                .toList();
        return names.size() == 2 && names.get(0).equals(names.get(1));
    }
}
