package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The name under which a source offers PSYNC. A service that has renamed the command treats that name as a secret. Immutable. */
public final class PsyncName {

    public static final PsyncName DEFAULT = new PsyncName("PSYNC", Map.of());

    /** A server repeats a name that it does not know, and may cut it short. */
    private static final Pattern ECHOED_NAME = Pattern.compile("(?is)(unknown command).*");

    private final String name;

    /** The nodes that have a name of their own. */
    private final Map<NodeAddress, String> byNode;

    private PsyncName(String name, Map<NodeAddress, String> byNode) {
        this.name = name;
        this.byNode = byNode;
    }

    /** With this name at each node that has none of its own. */
    public PsyncName with(String defaultName) {
        return new PsyncName(checked(defaultName), byNode);
    }

    /** With this name at one node. */
    public PsyncName with(NodeAddress node, String nodeName) {
        Map<NodeAddress, String> names = new HashMap<>(byNode);
        names.put(node, checked(nodeName));
        return new PsyncName(name, Map.copyOf(names));
    }

    private static String checked(String name) {
        if (name.isBlank()) {
            throw new IllegalArgumentException("The PSYNC command name must not be empty");
        }
        return name.strip();
    }

    /** Resolves the name for one node. Call {@link #command} and {@link #redact} on the result, since they ignore per-node names. */
    public PsyncName forNode(NodeAddress node) {
        return new PsyncName(byNode.getOrDefault(node, name), Map.of());
    }

    /** The node of a shard to replicate from. Nodes with their own PSYNC name come first, since the others may refuse PSYNC. */
    public Optional<NodeAddress> nodeToReplicate(Shard shard) {
        return ShardNodes.nodeToReplicate(shard, byNode::containsKey)
                .or(() -> ShardNodes.nodeToReplicate(shard, node -> true));
    }

    /** Whether a replica has its own PSYNC name, and its primary has none and so may refuse PSYNC. */
    public boolean isConfiguredOnlyForReplica(NodeAddress replica, @Nullable Node primary) {
        return byNode.containsKey(replica) && primary != null && !byNode.containsKey(primary.address());
    }

    public boolean isRenamed() {
        return !name.equalsIgnoreCase("PSYNC") || !byNode.isEmpty();
    }

    public RespCommand command(String replicationId, String offset) {
        return RespCommand.of(name, replicationId, offset);
    }

    /** A server's answer without the secret. */
    public String redact(String answer) {
        return isRenamed()
                ? Pattern.compile(name, Pattern.LITERAL | Pattern.CASE_INSENSITIVE)
                        .matcher(ECHOED_NAME.matcher(answer).replaceFirst("$1"))
                        .replaceAll("***")
                : answer;
    }

    @Override
    public String toString() {
        return isRenamed() ? "the renamed PSYNC" : "PSYNC";
    }
}
