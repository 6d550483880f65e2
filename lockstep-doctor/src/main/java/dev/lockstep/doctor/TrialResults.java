package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.switchover.Trials;
import io.lettuce.core.RedisCommandInterruptedException;
import io.lettuce.core.RedisException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The results of the health check's live tests, for what settings do not show.
 *
 * @param logins whether the nodes accept each other's replication logins, by shard name
 * @param unauthenticatedNodes the data nodes that serve clients without a login
 * @param nonVotingSentinels the sentinels that reject vote requests, each with the ACL user that lacks the permission
 * @param failed the tests that gave no result, each under the rule that needs it
 * @param loadBalancedAddresses the addresses that lead to several servers
 * @param splitBrainAddresses the addresses that lead to several primaries
 * @param proxyFailure null unless a proxy could not reach a backend
 */
record TrialResults(
        Map<String, Trials.Logins> logins,
        Set<NodeAddress> unauthenticatedNodes,
        Map<NodeAddress, String> nonVotingSentinels,
        List<NotChecked> failed,
        Set<NodeAddress> loadBalancedAddresses,
        Set<NodeAddress> splitBrainAddresses,
        EndpointProbe.@Nullable ProxyFailure proxyFailure) {

    static final TrialResults EMPTY =
            new TrialResults(Map.of(), Set.of(), Map.of(), List.of(), Set.of(), Set.of(), null);

    TrialResults with(EndpointProbe probe) {
        return new TrialResults(
                logins,
                unauthenticatedNodes,
                nonVotingSentinels,
                failed,
                loadBalancedAddresses,
                probe.splitBrainAddresses(),
                probe.proxyFailure());
    }

    /** Runs the login, anonymous access and vote tests on the servers that have replied. */
    static TrialResults run(
            Trials trials,
            List<ShardServers> shards,
            List<Sentinel> sentinels,
            Set<NodeAddress> loadBalancedAddresses) {
        TrialResults results = new TrialResults(
                new HashMap<>(),
                new HashSet<>(),
                new HashMap<>(),
                new ArrayList<>(),
                loadBalancedAddresses,
                Set.of(),
                null);
        for (ShardServers shard : shards) {
            List<Server> answering = shard.all()
                    .filter(server -> server.queryStatus().hasSucceeded(Set.of(Query.SETTINGS)))
                    .toList();
            Server primary = shard.primary();
            if (primary != null && answering.contains(primary) && !loadBalancedAddresses.contains(primary.address())) {
                List<NodeAddress> nodes =
                        answering.stream().map(Server::address).toList();
                results.attempt(
                        "passwords-differ",
                        primary.where(),
                        () -> results.logins.put(shard.name(), trials.logins(primary.address(), nodes)));
            }
            answering.stream()
                    .filter(server -> server.settings().is("protected-mode", "no"))
                    .forEach(server -> results.attempt("open-to-all", server.where(), () -> {
                        if (trials.servesStrangers(server.address())) {
                            results.unauthenticatedNodes.add(server.address());
                        }
                    }));
        }
        sentinels.stream()
                .filter(sentinel -> !sentinel.queryStatus().hasAllFailed())
                .forEach(sentinel -> results.attempt("sentinel-cannot-vote", sentinel.where(), () -> {
                    String user = trials.tryVote(sentinel.address());
                    if (user != null) {
                        results.nonVotingSentinels.put(sentinel.address(), user);
                    }
                }));
        return results;
    }

    private void attempt(String rule, Location where, Runnable trial) {
        try {
            trial.run();
        } catch (RedisCommandInterruptedException e) {
            throw e;
        } catch (RedisException e) {
            failed.add(new NotChecked(rule, where.name(), Causes.localizableRootMessage(e)));
        }
    }
}
