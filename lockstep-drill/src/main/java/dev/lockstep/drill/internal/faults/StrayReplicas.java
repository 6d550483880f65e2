package dev.lockstep.drill.internal.faults;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedisException;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Sends a replica that follows another shard's primary back to its own shard, as a cluster's operator would. That shard would
 * otherwise have no replica. Redis does this itself only where replicas may migrate freely.
 */
final class StrayReplicas {
    private final LocalDeployment deployment;
    private final ObservedShards observed;
    private final Consumer<String> progress;
    private final Set<String> reassigned = new HashSet<>();

    StrayReplicas(LocalDeployment deployment, ObservedShards observed, Consumer<String> progress) {
        this.deployment = deployment;
        this.observed = observed;
        this.progress = progress;
    }

    /** Call this regularly. */
    void tick() {
        Set<String> strays = Set.copyOf(observed.strayReplicas());
        reassigned.retainAll(strays);
        for (String stray : strays) {
            if (!reassigned.contains(stray)) {
                observed.primaryId(observed.shardOf(stray)).ifPresent(primaryId -> reassign(stray, primaryId));
            }
        }
    }

    private void reassign(String stray, String primaryId) {
        try {
            deployment.server(stray).command("CLUSTER", "REPLICATE", primaryId);
            reassigned.add(stray);
            progress.accept(
                    observed.label(stray) + " was replicating from the wrong shard; reattached it to its own primary");
        } catch (LocalRedisException _) {
            // The node is down, or does not know that primary yet. The next tick tries again.
        }
    }
}
