package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Polls INFO replication of some data nodes. Each is asked again as soon as it has answered, so a frozen one delays no other. */
final class NodePoll {

    private static final Logger LOG = LoggerFactory.getLogger(NodePoll.class);

    private final SwitchoverRun run;
    private final Collection<NodeAddress> nodes;
    private final Map<NodeAddress, CompletableFuture<String>> asked = new HashMap<>();
    private final Map<NodeAddress, ReplicationInfo> answers = new HashMap<>();

    NodePoll(SwitchoverRun run, Collection<NodeAddress> nodes) {
        this.run = run;
        this.nodes = nodes;
    }

    /** Polls until the latest answers meet the condition; false if they do not within the bound. */
    boolean await(Duration bound, Predicate<Map<NodeAddress, ReplicationInfo>> wanted) {
        return run.await(bound, () -> {
            nodes.forEach(this::turn);
            return wanted.test(answers);
        });
    }

    private void turn(NodeAddress node) {
        CompletableFuture<String> answer = asked.get(node);
        if (answer != null && !answer.isDone()) {
            return;
        }
        if (answer != null && !answer.isCompletedExceptionally()) {
            try {
                answers.put(node, run.read(answer.join()));
            } catch (IllegalArgumentException e) {
                LOG.debug("{} said something strange", node, e); // it is asked again
            }
        }
        asked.put(node, run.dataNode(node).send("INFO", "replication"));
    }

    /** The latest answer of each node that has answered. */
    Map<NodeAddress, ReplicationInfo> answers() {
        return answers;
    }
}
