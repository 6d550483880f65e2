package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Trials;
import dev.lockstep.topology.internal.Causes;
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
 * What was found out by trying, since settings do not show it.
 *
 * @param logins by the name of the shard
 * @param open the data nodes that serve clients without a login
 * @param withoutVote the sentinels that refuse vote requests, each with the ACL user that lacks the right
 * @param failed the trials that gave no result, each under the rule that needs it
 * @param spread the addresses that lead to several servers
 * @param split the addresses that lead to several primaries
 * @param unserved see {@link Landings#unserved}
 */
record TrialResults(
        Map<String, Trials.Logins> logins,
        Set<NodeAddress> open,
        Map<NodeAddress, String> withoutVote,
        List<NotChecked> failed,
        Set<NodeAddress> spread,
        Set<NodeAddress> split,
        Landings.@Nullable Unserved unserved) {

    static final TrialResults NOTHING =
            new TrialResults(Map.of(), Set.of(), Map.of(), List.of(), Set.of(), Set.of(), null);

    TrialResults with(Landings landings) {
        return new TrialResults(logins, open, withoutVote, failed, spread, landings.split(), landings.unserved());
    }

    /** Tries the servers that have answered. */
    static TrialResults by(
            Trials trials, List<ShardServers> shards, List<Sentinel> sentinels, Set<NodeAddress> spread) {
        TrialResults tried = new TrialResults(
                new HashMap<>(), new HashSet<>(), new HashMap<>(), new ArrayList<>(), spread, Set.of(), null);
        for (ShardServers shard : shards) {
            List<Server> answering = shard.all()
                    .filter(server -> server.answers().answered(Set.of(Question.SETTINGS)))
                    .toList();
            Server primary = shard.primary();
            if (primary != null && answering.contains(primary) && !spread.contains(primary.address())) {
                List<NodeAddress> nodes =
                        answering.stream().map(Server::address).toList();
                tried.attempt(
                        "passwords-differ",
                        primary.where(),
                        () -> tried.logins.put(shard.name(), trials.logins(primary.address(), nodes)));
            }
            answering.stream()
                    .filter(server -> server.settings().is("protected-mode", "no"))
                    .forEach(server -> tried.attempt("open-to-all", server.where(), () -> {
                        if (trials.servesStrangers(server.address())) {
                            tried.open.add(server.address());
                        }
                    }));
        }
        sentinels.stream()
                .filter(sentinel -> !sentinel.answers().isNothing())
                .forEach(sentinel -> tried.attempt("sentinel-cannot-vote", sentinel.where(), () -> {
                    String user = trials.tryVote(sentinel.address());
                    if (user != null) {
                        tried.withoutVote.put(sentinel.address(), user);
                    }
                }));
        return tried;
    }

    private void attempt(String rule, Place where, Runnable trial) {
        try {
            trial.run();
        } catch (RedisCommandInterruptedException e) {
            throw e;
        } catch (RedisException e) {
            failed.add(new NotChecked(rule, where.name(), Causes.rootText(e)));
        }
    }
}
