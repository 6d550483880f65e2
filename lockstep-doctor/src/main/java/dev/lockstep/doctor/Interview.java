package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Electorate;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotTable;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.Trials;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Asks all servers of a deployment at the same time the questions that some rules need. */
final class Interview {

    private static final String NOT_REACHED = "it is not reached";

    private final TopologyWatcher watcher;
    private final Supplier<Map<NodeAddress, CertificateLife>> certificates;
    private final Asker asker;
    private final Landings landings;

    /** @param certificates those that servers have shown so far */
    Interview(TopologyWatcher watcher, Supplier<Map<NodeAddress, CertificateLife>> certificates) {
        this.watcher = watcher;
        this.certificates = certificates;
        this.asker = new Asker(watcher);
        this.landings = new Landings(watcher);
    }

    /**
     * Collects the servers' present answers.
     *
     * @param now monotonic nanoseconds
     * @param patient whether to ask also the servers that have just missed the watcher's poll. A late server is not dead, but finding
     *     that out takes time. Only a patient interview tries logins
     */
    ObservedFacts facts(Set<Question> wanted, boolean patient, long now) {
        landings.check(patient, now);
        Topology seen = watcher.seen();
        Deployment deployment = watcher.deployment();
        Set<Question> questions = EnumSet.copyOf(wanted);
        if (deployment.mode() != Deployment.Mode.CLUSTER) {
            questions.removeAll(Set.of(Question.MAP, Question.STATE, Question.FUNCTIONS));
        }
        String problem = seen.version() == 0 ? watcher.problem() : "";
        List<SentinelView> views = watcher.sentinels();
        NodeAddress named = named(views);
        List<CompletableFuture<ShardServers>> shards = seen.shards().stream()
                .map(shard -> copies(placed(shard, named), questions, patient))
                .toList();
        List<CompletableFuture<Sentinel>> sentinels =
                views.stream().map(view -> sentinel(view, questions, patient)).toList();
        List<ShardServers> shardAnswers =
                shards.stream().map(CompletableFuture::join).toList();
        List<Sentinel> sentinelAnswers =
                sentinels.stream().map(CompletableFuture::join).toList();
        return new ObservedFacts(
                deployment,
                now,
                new Topology(
                        seen.version(),
                        shardAnswers.stream().map(ShardServers::shard).toList(),
                        seen.unkeptPromises()),
                problem,
                shardAnswers,
                sentinelAnswers,
                Electorate.of(views),
                doubts(shardAnswers),
                (patient && questions.contains(Question.SETTINGS)
                                ? tried(shardAnswers, sentinelAnswers)
                                : TrialResults.NOTHING)
                        .with(landings),
                certificates.get(),
                asker.isWithoutConfig());
    }

    private TrialResults tried(List<ShardServers> shards, List<Sentinel> sentinels) {
        try (Trials trials = new Trials(watcher)) {
            return TrialResults.by(trials, shards, sentinels, landings.spread());
        }
    }

    private static SlotDoubts doubts(List<ShardServers> shards) {
        Map<String, SlotTable> tables = new HashMap<>();
        shards.stream().flatMap(ShardServers::all).forEach(server -> {
            if (server.slots() != null) {
                tables.put(server.address().toString(), server.slots());
            }
        });
        return SlotDoubts.of(tables);
    }

    private CompletableFuture<ShardServers> copies(Shard shard, Set<Question> questions, boolean patient) {
        CompletableFuture<@Nullable Server> primary = shard.primary() == null
                ? CompletableFuture.completedFuture(null)
                : server(shard, shard.primary(), questions, patient).thenApply(server -> server);
        List<CompletableFuture<Server>> replicas = shard.replicas().stream()
                .map(node -> server(shard, node, questions, patient))
                .toList();
        return CompletableFuture.allOf(
                        Stream.concat(Stream.of(primary), replicas.stream()).toArray(CompletableFuture[]::new))
                .thenApply(done -> new ShardServers(
                        shard,
                        primary.join(),
                        replicas.stream().map(CompletableFuture::join).toList()));
    }

    private CompletableFuture<Server> server(Shard shard, Node node, Set<Question> questions, boolean patient) {
        String address = node.address().toString();
        Place where = new Place(shard.name(), address, address);
        // An inner address may belong to a stranger in this network.
        boolean hidden = HiddenReplica.of(watcher.deployment(), shard, node).isPresent();
        Supplier<Server> silent = () -> asker.silent(where, node, NOT_REACHED);
        if (patient && !hidden) {
            return asker.server(where, node, questions);
        }
        return node.reachable()
                ? Silence.unless(watcher, node.address(), asker.server(where, node, questions), silent)
                : CompletableFuture.completedFuture(silent.get());
    }

    private CompletableFuture<Sentinel> sentinel(SentinelView view, Set<Question> questions, boolean patient) {
        Place where = new Place(null, view.address().toString(), "sentinel " + view.address());
        Supplier<Sentinel> silent = () -> asker.silent(where, view, NOT_REACHED);
        if (patient) {
            return asker.sentinel(where, view, questions);
        }
        return view.reachable()
                ? Silence.unless(watcher, view.address(), asker.sentinel(where, view, questions), silent)
                : CompletableFuture.completedFuture(silent.get());
    }

    /** The primary's address according to the URI, or to most sentinels that answer. Null if none is named. */
    private @Nullable NodeAddress named(List<SentinelView> sentinels) {
        Deployment deployment = watcher.deployment();
        if (deployment.mode() == Deployment.Mode.STANDALONE) {
            return deployment.seeds().get(0);
        }
        Map<NodeAddress, Integer> votes = new HashMap<>();
        for (SentinelView sentinel : sentinels) {
            if (sentinel.reachable() && sentinel.primary() != null) {
                votes.merge(sentinel.primary(), 1, Integer::sum);
            }
        }
        return votes.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse(null);
    }

    /**
     * Restores the role of a primary that has been down since before the watcher started. It never reported its role, so the watcher
     * counts it among the replicas. It is the node that is named as the primary, or the only silent one.
     */
    static Shard placed(Shard shard, @Nullable NodeAddress named) {
        if (shard.primary() != null) {
            return shard;
        }
        List<Node> silent = shard.replicas().stream()
                .filter(node ->
                        !node.reachable() && node.info() == null && (named == null || named.equals(node.address())))
                .toList();
        if (silent.size() != 1) {
            return shard;
        }
        List<Node> others = new ArrayList<>(shard.replicas());
        others.remove(silent.get(0));
        return new Shard(shard.name(), shard.slots(), shard.epoch(), silent.get(0), others);
    }
}
