package dev.lockstep.spring.internal.session;

import dev.lockstep.spring.internal.connection.FactoryClient;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Shard;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.springframework.util.DigestUtils;

/**
 * Recognizes which parts of a session token belong to the Redis deployment of one connection factory. A part does so for certain if it has
 * this deployment's ID or, as when its sender uses other addresses for the same servers, the replication ID of one of its primaries.
 *
 * <p>The deployment ID is a hash of the mode and primary name, followed by a hash of the configured addresses. Addresses tell deployments
 * apart and survive failovers, whereas bean names differ between services, and most Sentinel groups are called mymaster.
 */
public final class TokenPartMatcher {

    private static final int MODE_DIGITS = 4;
    private static final int ADDRESS_DIGITS = 12;

    private final FactoryClient client;
    private final Deployment deployment;
    private final String deploymentId;

    public TokenPartMatcher(FactoryClient client) {
        this.client = client;
        this.deployment = client.deployment();
        this.deploymentId = hashPrefix(deployment.mode().name() + deployment.primaryName(), MODE_DIGITS)
                + hashPrefix(deployment.seeds().stream().sorted().toList().toString(), ADDRESS_DIGITS);
    }

    private static String hashPrefix(String text, int count) {
        return DigestUtils.md5DigestAsHex(text.getBytes(StandardCharsets.UTF_8)).substring(0, count);
    }

    FactoryClient client() {
        return client;
    }

    /** 16 hexadecimal digits, the same in each process that is configured with the same addresses. */
    String deploymentId() {
        return deploymentId;
    }

    boolean owns(TokenPart part) {
        return part.deploymentId().equals(deploymentId)
                || shards().stream().anyMatch(shard -> sharesReplicationId(shard, part));
    }

    /** Whether a position of the part has the primary's current or previous replication ID. */
    private static boolean sharesReplicationId(Shard shard, TokenPart part) {
        Node primary = shard.primary();
        ReplicationInfo info = primary == null ? null : primary.info();
        return info != null
                && part.positions().values().stream()
                        .map(Position::replicationId)
                        .anyMatch(replicationId ->
                                replicationId.equals(info.position().replicationId())
                                        || replicationId.equals(info.parentReplicationId()));
    }

    /** Whether the part could belong to this deployment, under other addresses and with a replication ID that is not known here. */
    public boolean mayOwn(TokenPart part) {
        if (part.deploymentId().equals(TokenPart.NO_DEPLOYMENT_ID)) {
            return isCluster() ? part.isFromCluster() : part.positions().containsKey(shardName());
        }
        // Accept the same mode and primary name. Accept any cluster part too, since another service may configure this
        // cluster as a standalone server.
        return part.deploymentId().equals(TokenPart.ALL_DEPLOYMENTS)
                || part.equals(TokenPart.UNREADABLE)
                || part.deploymentId().regionMatches(0, deploymentId, 0, MODE_DIGITS)
                || (isCluster() && part.isFromCluster());
    }

    /** Relabels a part of this deployment with this process's deployment ID and shard name. */
    public TokenPart withLocalNames(TokenPart part) {
        Map<String, Position> positions = part.positions();
        return new TokenPart(
                deploymentId,
                isCluster() || positions.size() != 1
                        ? positions
                        : Map.of(shardName(), positions.values().iterator().next()));
    }

    /** False until the shards are known. A cluster's part must also wait while a standalone address may yet turn out to be a cluster. */
    boolean isTopologyKnownFor(Collection<TokenPart> parts) {
        boolean undecided = client.mayBeCluster() && !isCluster();
        return !shards().isEmpty() && !(undecided && parts.stream().anyMatch(TokenPart::isFromCluster));
    }

    private boolean isCluster() {
        return client.lockstep().isCluster();
    }

    /** The name of the only shard. Until it is discovered, the name is predicted from the settings. */
    private String shardName() {
        List<Shard> shards = shards();
        return shards.isEmpty()
                ? Objects.requireNonNullElse(
                        deployment.primaryName(), deployment.seeds().get(0).toString())
                : shards.get(0).name();
    }

    private List<Shard> shards() {
        return client.lockstep().topology().shards();
    }
}
