package dev.lockstep.client.simulation;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.decide.IsolationDetector;
import dev.lockstep.topology.internal.decide.PeerRoster;
import dev.lockstep.topology.internal.decide.SentinelContacts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Simulates which peers a client may leave out when it decides whether its primary is isolated. The pods of a Sentinel group are replaced
 * and cut off, and the sentinels follow Sentinel's rules for a failover. The client and the primary stay on the near side of the partition.
 *
 * <p>The client must hold its calls once the far side could fail over, and must not hold them because of replaced pods.
 */
final class ReplacedPods {

    /** The word of a {@link Draw} that selects this simulation. */
    static final String FOCUS = "replaced-pods";

    private static final NodeAddress PRIMARY = new NodeAddress("primary", 6379);
    private static final int DOWN_AFTER_SECONDS = 10;
    private static final int MAX_LINK_DOWN_SECONDS = 10 * DOWN_AFTER_SECONDS;

    /** Sentinels that were cut off earlier can promote a replica as soon as it joins them. */
    private static final int NOTICE_SECONDS = DOWN_AFTER_SECONDS + 2;

    private static final class Pod {
        final NodeAddress address;
        final boolean isSentinel;

        /** When a sentinel last heard from each pod that it has ever known. */
        final Map<Pod, Long> heardAt = new LinkedHashMap<>();

        boolean dead;
        boolean far;
        long sawPrimaryAt;

        Pod(String name, boolean isSentinel) {
            this.address = new NodeAddress(name, 1);
            this.isSentinel = isSentinel;
        }

        boolean isNear() {
            return !dead && !far;
        }

        @Override
        public String toString() {
            return address.host();
        }
    }

    private final SplittableRandom random;
    private final List<String> story = new ArrayList<>();
    private final List<Pod> pods = new ArrayList<>();

    private PeerRoster roster = new PeerRoster();
    private IsolationDetector detector = new IsolationDetector(PRIMARY, 0);
    private int reachableSentinels = Integer.MAX_VALUE;

    /** Stays on the near side while pods are replaced in a partition. New sentinels alone could not tell that there is a far side. */
    private Pod witness;

    private long now;
    private List<Pod> lastAnswered = List.of();
    private int secondsOfPossibleFailover;
    private String broken;

    ReplacedPods(long seed) {
        random = new SplittableRandom(seed);
    }

    /** Returns the broken promise; null if there is none. */
    String run() {
        for (int i = random.nextInt(3, 6); i > 0; i--) {
            add(true);
        }
        for (int i = random.nextInt(1, 4); i > 0; i--) {
            add(false);
        }
        pass(5);
        for (int i = 0; i < 40 && broken == null; i++) {
            boolean whole = pods.stream().noneMatch(pod -> pod.far);
            switch (random.nextInt(10)) {
                case 0, 1, 2, 3 -> replacePod();
                case 4, 5, 6 -> cutOff();
                case 7 -> heal();
                case 8 -> {
                    if (whole) {
                        restartClient();
                    }
                }
                default -> {
                    if (whole) {
                        loseSentinels();
                    }
                }
            }
            pass(random.nextBoolean() ? random.nextInt(8, 30) : 2 * MAX_LINK_DOWN_SECONDS);
        }
        return broken;
    }

    List<String> story() {
        run();
        return story;
    }

    private Pod add(boolean isSentinel) {
        Pod pod = new Pod((isSentinel ? "sentinel-" : "replica-") + pods.size(), isSentinel);
        pods.add(pod);
        return pod;
    }

    private List<Pod> pods(Predicate<Pod> filter) {
        return pods.stream().filter(filter).toList();
    }

    private List<Pod> nearSentinels() {
        return pods(pod -> pod.isSentinel && pod.isNear());
    }

    private Pod anyOf(List<Pod> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    /** A new pod has a new address and no state. */
    private void replacePod() {
        List<Pod> replicas = pods(pod -> !pod.isSentinel && pod.isNear());
        List<Pod> ended = new ArrayList<>();
        boolean partitioned = pods.stream().anyMatch(pod -> pod.far);
        if (partitioned && witness == null) {
            witness = nearSentinels().stream().findFirst().orElse(null);
        }
        List<Pod> replaceable =
                nearSentinels().stream().filter(pod -> pod != witness).toList();
        if (!replaceable.isEmpty() && random.nextInt(4) > 0) {
            ended.add(anyOf(replaceable));
        }
        if (!replicas.isEmpty() && random.nextInt(4) > 0) {
            ended.add(anyOf(replicas));
        }
        say(ended + " end");
        ended.forEach(pod -> pod.dead = true);
        pass(random.nextInt(8, 60));
        ended.forEach(pod -> say(add(pod.isSentinel) + " starts"));
    }

    private void cutOff() {
        for (Pod pod : pods(Pod::isNear)) {
            if (random.nextInt(4) == 0 && pod != witness) {
                say(pod + " is cut off");
                pod.far = true;
            }
        }
    }

    private void heal() {
        say("the partition ends");
        pods.forEach(pod -> pod.far = false);
        witness = null;
    }

    private void restartClient() {
        say("the client restarts");
        roster = new PeerRoster();
        detector = new IsolationDetector(PRIMARY, nanos(now));
    }

    /** Without any sentinel, only the replicas confirm the primary, so the replaced ones must be too old for a promotion by then. */
    private void loseSentinels() {
        pass(MAX_LINK_DOWN_SECONDS + 2 * DOWN_AFTER_SECONDS);
        reachableSentinels = random.nextInt(2);
        say("the client reaches " + reachableSentinels + " sentinels");
        if (reachableSentinels > 0) {
            replacePod();
        }
        pass(3 * DOWN_AFTER_SECONDS);
        reachableSentinels = Integer.MAX_VALUE;
    }

    private void pass(int seconds) {
        for (int i = 0; i < seconds && broken == null; i++) {
            now++;
            exchangeMessages();
            boolean isolated = isIsolatedForClient();
            Pod leader = pods.stream().filter(this::canFailOver).findFirst().orElse(null);
            secondsOfPossibleFailover = leader == null ? 0 : secondsOfPossibleFailover + 1;
            if (secondsOfPossibleFailover > NOTICE_SECONDS && !isolated) {
                broken = "Promise 5: the client uses a primary that " + leader + " can have replaced";
                say(broken);
            } else if (isolated && pods.stream().noneMatch(pod -> pod.far)) {
                broken = "Promise 6: the client holds its calls, although no pod is cut off";
                say(broken);
            }
        }
    }

    private void exchangeMessages() {
        List<Pod> living = pods(pod -> !pod.dead);
        for (Pod pod : living) {
            pod.sawPrimaryAt = pod.far ? pod.sawPrimaryAt : now;
            for (Pod other : living) {
                if (pod.isSentinel && other != pod && other.far == pod.far) {
                    pod.heardAt.put(other, now);
                }
            }
        }
    }

    /** As sentinelGetLeader and sentinelSelectSlave. Each sentinel needs the majority of those that it knows, dead or alive. */
    private boolean canFailOver(Pod leader) {
        if (!leader.isSentinel || !hasLostPrimary(leader)) {
            return false;
        }
        List<Pod> peers =
                leader.heardAt.keySet().stream().filter(pod -> pod.isSentinel).toList();
        long votes = 1 + peers.stream().filter(this::hasLostPrimary).count();
        long downSince = leader.sawPrimaryAt + DOWN_AFTER_SECONDS;
        return 2 * votes > 1 + peers.size()
                && leader.heardAt.keySet().stream()
                        .anyMatch(pod ->
                                !pod.isSentinel && pod.far && downSince - pod.sawPrimaryAt <= MAX_LINK_DOWN_SECONDS);
    }

    private boolean hasLostPrimary(Pod sentinel) {
        return sentinel.far && now - sentinel.sawPrimaryAt > DOWN_AFTER_SECONDS;
    }

    private boolean isIsolatedForClient() {
        Duration downAfter = Duration.ofSeconds(DOWN_AFTER_SECONDS);
        List<Pod> answering = nearSentinels().stream().limit(reachableSentinels).toList();
        lastAnswered = answering.isEmpty() ? lastAnswered : answering;
        Long confirmedAtNanos =
                roster.update(answering.stream().map(this::reportOf).toList(), PRIMARY);
        boolean replicasConfirm = true;
        for (Pod replica : pods(pod -> !pod.isSentinel)) {
            if (replica.isNear()) {
                roster.onReplicaSeen(replica.address, nanos(now));
            } else if (isListed(replica)) {
                replicasConfirm &= !roster.mayBePromoted(replica.address, downAfter);
            }
        }
        return detector.update(confirmedAtNanos, replicasConfirm ? Duration.ZERO : null, downAfter, nanos(now));
    }

    /** While no sentinel answers, the last reports stand. */
    private boolean isListed(Pod replica) {
        return lastAnswered.stream().anyMatch(pod -> pod.heardAt.containsKey(replica));
    }

    private PeerRoster.Report reportOf(Pod sentinel) {
        Map<String, SentinelContacts.Peer> peers = new HashMap<>();
        Map<NodeAddress, Duration> downTimes = new HashMap<>();
        sentinel.heardAt.forEach((pod, heardAt) -> {
            long silence = now - heardAt;
            if (pod.isSentinel) {
                peers.put(
                        pod.toString(),
                        new SentinelContacts.Peer(Duration.ofSeconds(silence), silence > DOWN_AFTER_SECONDS));
            } else {
                downTimes.put(pod.address, Duration.ofSeconds(Math.max(0, silence - DOWN_AFTER_SECONDS)));
            }
        });
        return new PeerRoster.Report(sentinel.toString(), PRIMARY, nanos(now), new SentinelContacts(peers, downTimes));
    }

    private static long nanos(long seconds) {
        return TimeUnit.SECONDS.toNanos(seconds);
    }

    private void say(String event) {
        story.add(now + " s: " + event);
    }
}
