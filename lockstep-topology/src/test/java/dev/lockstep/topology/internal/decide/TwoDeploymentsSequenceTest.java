package dev.lockstep.topology.internal.decide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.probe.SentinelReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Seeded sequences in which the seeds lead to two unrelated deployments by turns, while both fail over and replace servers. The property:
 * the decisions equal those of a watcher that never hears the other deployment, until its own has been silent for the stated time.
 */
class TwoDeploymentsSequenceTest {

    private static final int SEQUENCES = Integer.getInteger("lockstep.sequences", 150);
    private static final int STEPS = 40;
    private static final int SIZE = 3;
    private static final long SILENCE_NANOS = DeploymentSelector.SILENCE.toNanos();
    private static final List<NodeAddress> SEEDS = IntStream.range(0, 5)
            .mapToObj(index -> new NodeAddress("seed", 1 + index))
            .toList();

    @Test
    void sentinel() {
        IntStream.range(0, SEQUENCES).forEach(seed -> run(seed, SentinelWatcher::new));
    }

    @Test
    void cluster() {
        IntStream.range(0, SEQUENCES).forEach(seed -> run(seed, ClusterWatcher::new));
    }

    private static void run(int seed, Supplier<Watcher> watchers) {
        Random random = new Random(seed);
        List<Servers> both = List.of(new Servers("x", random), new Servers("y", random));
        Watcher mixed = watchers.get();
        Watcher undisturbed = watchers.get();
        List<Answer> answers = List.of();
        while (2 * from(both.get(0), answers).size() == answers.size()) { // a start needs a majority
            answers = draw(both, random);
        }
        Servers first = answers.get(0).servers;
        Servers ours = 2 * from(first, answers).size() >= answers.size() ? first : both.get(1 - both.indexOf(first));
        Servers theirs = both.get(1 - both.indexOf(ours));

        long nowNanos = 0;
        long heardAtNanos = 0;
        for (int step = 0; step < STEPS; step++) {
            Collections.shuffle(answers, random);
            List<Answer> own = from(ours, answers);
            assertThat(mixed.decide(answers, nowNanos))
                    .as("seed %d, step %d", seed, step)
                    .isEqualTo(undisturbed.decide(own, nowNanos));
            assertThat(mixed.selector.strays())
                    .as("seed %d, step %d", seed, step)
                    .containsExactlyInAnyOrderElementsOf(
                            from(theirs, answers).stream().map(Answer::address).toList());
            if (!own.isEmpty()) {
                heardAtNanos = nowNanos;
                ours.change(random);
            }
            theirs.change(random);
            nowNanos += Duration.ofMillis(random.nextInt(4_000)).toNanos();
            do {
                answers = draw(random.nextBoolean() ? both : List.of(theirs), random);
            } while (nowNanos - heardAtNanos >= SILENCE_NANOS
                    && from(ours, answers).isEmpty());
        }

        // The other deployment takes over for good, whether its epoch is higher or lower.
        List<Answer> rebuilt = SEEDS.stream()
                .map(address -> new Answer(address, theirs, address.port() % SIZE))
                .toList();
        mixed.decide(rebuilt, nowNanos);
        nowNanos += SILENCE_NANOS;
        assertThat(mixed.decide(rebuilt, nowNanos))
                .as("seed %d, rebuilt", seed)
                .isEqualTo(watchers.get().decide(rebuilt, nowNanos));
    }

    private static List<Answer> draw(List<Servers> deployments, Random random) {
        List<Answer> answers = new ArrayList<>();
        for (NodeAddress seed : SEEDS) {
            if (random.nextInt(4) > 0) {
                answers.add(
                        new Answer(seed, deployments.get(random.nextInt(deployments.size())), random.nextInt(SIZE)));
            }
        }
        return answers;
    }

    private static List<Answer> from(Servers servers, List<Answer> answers) {
        return answers.stream().filter(answer -> answer.servers.equals(servers)).toList();
    }

    /** The server with this index answers at the address. */
    private record Answer(NodeAddress address, Servers servers, int index) {}

    /** One shard. A replaced server has a new ID and a new address. */
    private static final class Servers {
        final String name;
        final List<String> ids = new ArrayList<>();
        int primary;
        long epoch;

        Servers(String name, Random random) {
            this.name = name;
            this.epoch = random.nextInt(20);
            IntStream.range(0, SIZE).forEach(index -> ids.add(name + index));
        }

        void change(Random random) {
            int index = random.nextInt(SIZE);
            if (index != primary && random.nextBoolean()) {
                primary = index;
                epoch++;
            } else if (index != primary) {
                ids.set(index, ids.get(index) + "n");
            }
        }

        NodeAddress address(int index) {
            return new NodeAddress(ids.get(index), 1);
        }
    }

    /** Chains the decisions as the topology's thread does. */
    private abstract static class Watcher {
        final DeploymentSelector selector =
                new DeploymentSelector(WatcherPurpose.CLIENT, SEEDS, 0, (successor, ranBeside) -> true, warning -> {});

        boolean select(List<MemberList> lists, long nowNanos) {
            boolean switched =
                    selector.update(new DeploymentSelector.Observations(lists, Set.of(), false, true), nowNanos);
            selector.commit();
            return switched;
        }

        abstract Object decide(List<Answer> answers, long nowNanos);
    }

    private static final class SentinelWatcher extends Watcher {
        private final HistoryGraph histories = new HistoryGraph();
        private AcceptedPrimary accepted = AcceptedPrimary.NONE;

        @Override
        Object decide(List<Answer> answers, long nowNanos) {
            if (select(
                    answers.stream()
                            .map(answer -> report(answer).members(answer.address))
                            .toList(),
                    nowNanos)) {
                accepted = accepted.withoutEpoch();
            }
            List<NamedPrimary> named = new ArrayList<>();
            Map<NodeAddress, NodeState> nodes = new HashMap<>();
            for (Answer answer : answers) {
                Servers servers = answer.servers;
                ReplicationInfo info = PrimaryDecisionTest.info(
                        Role.PRIMARY, servers.name + servers.epoch, servers.name + (servers.epoch - 1), 100, null);
                histories.learn(info);
                NodeAddress primary = servers.address(servers.primary);
                nodes.put(primary, new NodeState(primary, info.role(), info, true, nowNanos, nowNanos));
                if (!selector.strays().contains(answer.address)) {
                    named.add(report(answer).namedPrimary());
                }
            }
            accepted = PrimaryDecision.of(
                            accepted,
                            new ShardObservations(nodes, named, SIZE, false, true, histories, false, false, false),
                            nowNanos)
                    .accepted();
            return accepted;
        }

        /** The sentinels of both groups have the same IDs, as with a chart that derives them from the pods' names. */
        private static SentinelReport report(Answer answer) {
            Servers servers = answer.servers;
            Map<String, NodeAddress> peers = new HashMap<>();
            IntStream.range(0, SIZE)
                    .filter(index -> index != answer.index)
                    .forEach(index -> peers.put("s" + index, servers.address(index)));
            return new SentinelReport(
                    "s" + answer.index,
                    new NamedPrimary(servers.address(servers.primary), servers.epoch),
                    "master",
                    List.of(),
                    Set.of(),
                    peers,
                    0,
                    null,
                    Set.copyOf(servers.ids),
                    SentinelContacts.NONE);
        }
    }

    private static final class ClusterWatcher extends Watcher {
        private SlotDecision decision = SlotDecision.NONE;

        @Override
        Object decide(List<Answer> answers, long nowNanos) {
            List<ClusterReply> replies = answers.stream()
                    .map(answer -> new ClusterReply(answer.address, slotMap(answer), nowNanos))
                    .toList();
            boolean switched = select(MemberList.ofCluster(replies), nowNanos);
            decision = SlotDecision.of(switched ? SlotDecision.NONE : decision, selector.ownReplies(replies), Set.of());
            return decision;
        }

        private static ClusterNodes slotMap(Answer answer) {
            Servers servers = answer.servers;
            return new ClusterNodes(IntStream.range(0, SIZE)
                    .mapToObj(index -> new ClusterNode(
                            servers.ids.get(index),
                            servers.address(index),
                            null,
                            index == answer.index,
                            index == servers.primary,
                            index == servers.primary ? null : servers.ids.get(servers.primary),
                            servers.epoch,
                            false,
                            List.of(new SlotRange(0, 99))))
                    .toList());
        }
    }
}
