package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides which node is the primary of a shard: a pure function of the previous belief and the observations.
 *
 * @param belief what to believe from now on
 * @param why on what grounds another node was accepted, for people; null if none was
 */
public record PrimaryDecision(
        PrimaryBelief belief, @Nullable String why) {
    /* No report about another node is enough: every rule ends with the node's own answer that it is a primary. In order:
     *
     *  1. A majority of all witnesses (the sentinels; or the map of a cluster, which is one witness and names the node that claims the
     *     shard's slots) names another node in a higher epoch than any accepted before: it is the primary, even while the old one
     *     still answers (it is being demoted and does not know it yet).
     *  2. The primary answers as a primary: it stays. Its history may be a new one (restarted in place, or its address has moved). But
     *     if the history is an older one, the address has led back to a replaced primary. That counts only after PATIENCE. So does
     *     an unrelated one while the address may lead to other servers too: a pod that has restarted empty calls itself a primary.
     *  3. It is silent, says that it is a replica, or is such an older one. Then, from the strongest evidence to the weakest:
     *     a. any witness names another in a higher epoch: epochs are only handed out by a majority, so this is news;
     *     b. it follows a primary now, in whose history it is. But if the address has led to another process, which follows a
     *        replaced primary, that too counts only after PATIENCE. So does an unrelated primary, since a seed may be about to move;
     *     c. another primary continues its history: a node that was promoted a moment ago. Sentinels report it 0.75 to 2 s later, the
     *        other nodes of a cluster within a heartbeat of their bus. The same history under another address is the same primary.
     *        Where no node shows a history, any other primary will do, once the former is demoted or has been silent for PATIENCE;
     *     d. a majority has named another for PATIENCE: an aborted failover, or sentinels that were set up again. In a cluster: slots
     *        that were handed back without a new epoch (DELSLOTS, ADDSLOTS).
     *     e. sentinels that were never seen before name, for as long, a primary whose history is unrelated to the present one: the
     *        whole deployment was set up again, and its epochs start again too. One such sentinel is enough, as at start, since the
     *        former group will never have a majority again. A sentinel that was cut off from its group and names an old primary does
     *        not count: it has kept its id and lists the others. Nor does an old primary that a sentinel without its state names: its
     *        history is related to the present one.
     *  4. Else the old one stays, silent; or, if it said that it is a replica, there is none.
     *
     * An epoch alone does not make news: after two failovers in short order the second may be known by 3c while the first
     * is still being announced. A node whose history the present one continues is older, whatever the epoch.
     *
     * So an old primary that comes back and still calls itself primary changes nothing: its history does not continue the present one
     * (3c), and witnesses that name it are either fewer or in an older epoch (1, 3a). In a cluster its own claim has the lower epoch,
     * so that the map does not name it at all.
     *
     * Rule 3c must not accept a replica that an operator detached (REPLICAOF NO ONE) for a backup. Such a stray called itself primary
     * while the real one demonstrably still was, which the successor of a dead primary cannot do. A primary that stalls
     * during the detach gives no such proof. But sentinels flag a primary before they replace it, so 3c waits for that. */

    public static final long PATIENCE = Duration.ofSeconds(10).toNanos();

    private static final String OLDER = "for 10 s it has led only to a primary that a failover had replaced";

    /** Whether a primary that a failover had replaced is accepted again. */
    public boolean goesBack() {
        return OLDER.equals(why);
    }

    public static PrimaryDecision of(PrimaryBelief before, Evidence evidence, long now) {
        if (before.primary() == null) {
            return evidence.settled() ? first(before, evidence, now) : new PrimaryDecision(before, null);
        }
        NamedPrimary majority = evidence.majority();
        if (majority != null && isNews(majority, before, evidence)) {
            return accept(majority.primary(), majority.epoch(), evidence, now, "a majority names it in a newer epoch");
        }
        NodeState current = evidence.node(before.primary());
        boolean older = current != null && isOlder(current, before, evidence);
        if (current != null && current.answersAsPrimary() && !older) {
            return new PrimaryDecision(stillPrimary(before, current, evidence, now), null);
        }
        PrimaryDecision successor = successor(before, current, evidence, now);
        if (successor != null) {
            return successor;
        }
        boolean outOfPatience = now - before.verifiedAt() >= PATIENCE;
        if (outOfPatience && older) {
            return accept(before.primary(), before.epoch(), evidence, now, OLDER);
        }
        if (outOfPatience && majority != null && !majority.primary().equals(before.primary())) {
            if (evidence.answersAsPrimary(majority.primary())) {
                return accept(
                        majority.primary(),
                        majority.epoch(),
                        evidence,
                        now,
                        "the former primary stays away and a majority names this one");
            }
        }
        NamedPrimary newest = evidence.newest();
        if (outOfPatience
                && newest != null
                && evidence.strangers()
                && isOfAnotherDeployment(newest, before, evidence)) {
            return accept(
                    newest.primary(),
                    newest.epoch(),
                    evidence,
                    now,
                    "the deployment was set up again: other sentinels name another primary with other data");
        }
        boolean demoted = older || (current != null && current.answersAsReplica());
        return new PrimaryDecision(demoted ? before.asDemoted() : before, null);
    }

    private static boolean isOlder(NodeState current, PrimaryBelief before, Evidence evidence) {
        String history = historyOf(current);
        boolean continues =
                history.equals(before.history()) || evidence.histories().descends(history, before.history());
        return current.answersAsPrimary()
                && (evidence.histories().descends(before.history(), history)
                        || (evidence.mayLeadElsewhere() && !continues));
    }

    /** Empty if the node shows none. */
    private static String historyOf(NodeState node) {
        return Objects.requireNonNullElse(node.history(), "");
    }

    /** The first decision: the primary that is named in the highest epoch, unless an answering node has succeeded it. */
    private static PrimaryDecision first(PrimaryBelief before, Evidence evidence, long now) {
        NamedPrimary word = evidence.newest();
        NodeState named = word == null ? null : evidence.node(word.primary());
        if (word == null || named == null || named.role() == null) {
            return new PrimaryDecision(before, null);
        }
        PrimaryBelief start = new PrimaryBelief(named.address(), false, historyOf(named), word.epoch(), now, Set.of());
        // While the sentinels agree on a primary that is well, a second one is a replica that somebody has detached.
        boolean agreed = evidence.words().size() > 1
                && evidence.majority() != null
                && evidence.words().stream().allMatch(other -> other.primary().equals(word.primary()));
        PrimaryDecision newer = agreed && named.answersAsPrimary() ? null : successor(start, named, evidence, now);
        if (newer != null) {
            return newer;
        }
        return named.answersAsPrimary()
                ? accept(named.address(), word.epoch(), evidence, now, "first seen")
                : new PrimaryDecision(before, null);
    }

    private static PrimaryBelief stillPrimary(PrimaryBelief before, NodeState current, Evidence evidence, long now) {
        long epoch = before.epoch();
        for (NamedPrimary word : evidence.words()) {
            if (word.primary().equals(current.address())) {
                epoch = Math.max(epoch, word.epoch());
            }
        }
        Set<String> strays = new HashSet<>();
        for (NodeState node : evidence.all()) {
            String history = node.history();
            boolean known = history != null && before.strays().contains(history);
            if (!node.equals(current) && node.saysPrimary() && history != null) {
                if (known || current.askedAt() > node.primarySince()) {
                    strays.add(history);
                }
            }
        }
        return new PrimaryBelief(current.address(), false, historyOf(current), epoch, now, strays);
    }

    private static @Nullable PrimaryDecision successor(
            PrimaryBelief before, @Nullable NodeState current, Evidence evidence, long now) {
        NamedPrimary newest = evidence.newest();
        if (newest != null && isNews(newest, before, evidence)) {
            return accept(newest.primary(), newest.epoch(), evidence, now, "somebody names it in a newer epoch");
        }
        if (current != null && current.answersAsReplica()) {
            NodeState source = evidence.sourceOf(current);
            NodeState followed = source != null ? source : evidence.followedBy(current);
            if (followed != null && followed.answersAsPrimary() && continues(followed, current, before, evidence)) {
                boolean ledBack =
                        evidence.otherProcess() && evidence.histories().descends(before.history(), historyOf(followed));
                boolean unrelated =
                        evidence.atSeed() && !evidence.histories().related(before.history(), historyOf(followed));
                if (!(ledBack || unrelated) || now - before.verifiedAt() >= PATIENCE) {
                    String why = ledBack ? OLDER : "the former primary follows it";
                    return accept(followed.address(), before.epoch(), evidence, now, why);
                }
            }
        }
        if (current != null && !current.reachable() && evidence.sentinelsKeep(current.address())) {
            return moved(before, current, evidence, now);
        }
        NodeState promoted = null;
        for (NodeState node : evidence.all()) {
            String history = node.history();
            if (!node.address().equals(before.primary())
                    && node.answersAsPrimary()
                    && history != null
                    && !before.strays().contains(history)
                    && evidence.histories().descends(history, before.history())) {
                promoted = promoted == null ? node : better(promoted, node, evidence.histories());
            }
        }
        return promoted == null
                ? moved(before, current, evidence, now)
                : accept(promoted.address(), before.epoch(), evidence, now, "it continues the former one's history");
    }

    /** The primary under another address, as when a service swaps the nodes behind its endpoints for writes and for reads. */
    private static @Nullable PrimaryDecision moved(
            PrimaryBelief before, @Nullable NodeState current, Evidence evidence, long now) {
        boolean gone = (current != null && current.answersAsReplica()) || now - before.verifiedAt() >= PATIENCE;
        boolean known = !before.history().isEmpty();
        if ((current != null && current.answersAsPrimary() && historyOf(current).equals(before.history()))
                || !(known || gone)) {
            return null;
        }
        return evidence.all().stream()
                .filter(node -> node.answersAsPrimary() && historyOf(node).equals(before.history()))
                // An older answer may have come from the dead primary, under a second name.
                .filter(node -> node.askedAt() - before.verifiedAt() > 0)
                .map(NodeState::address)
                .min(Comparator.naturalOrder())
                .map(address -> accept(
                        address,
                        before.epoch(),
                        evidence,
                        now,
                        known ? "it has the same history" : "it is a primary, and no history speaks against it"))
                .orElse(null);
    }

    private static boolean continues(NodeState followed, NodeState current, PrimaryBelief before, Evidence evidence) {
        String history = historyOf(followed);
        return history.equals(current.history()) || evidence.histories().descends(history, before.history());
    }

    /** Of two successors the one that came later, else the one that kept more, else the lower address. */
    private static NodeState better(NodeState one, NodeState other, HistoryGraph histories) {
        ReplicationInfo oneInfo = Objects.requireNonNull(one.info());
        ReplicationInfo otherInfo = Objects.requireNonNull(other.info());
        String oneHistory = oneInfo.position().history();
        String otherHistory = otherInfo.position().history();
        if (histories.descends(oneHistory, otherHistory)) {
            return one;
        }
        if (histories.descends(otherHistory, oneHistory)) {
            return other;
        }
        int byCut = Long.compare(oneInfo.parentCut(), otherInfo.parentCut());
        int order = byCut != 0 ? byCut : other.address().compareTo(one.address());
        return order >= 0 ? one : other;
    }

    /** Whether a witness names another node in a newer epoch, and that node confirms it. */
    private static boolean isNews(NamedPrimary word, PrimaryBelief before, Evidence evidence) {
        String history = historyOfOtherPrimary(word, before, evidence);
        return word.epoch() > before.epoch()
                && history != null
                && !evidence.histories().descends(before.history(), history);
    }

    private static boolean isOfAnotherDeployment(NamedPrimary word, PrimaryBelief before, Evidence evidence) {
        String history = historyOfOtherPrimary(word, before, evidence);
        return history != null && !evidence.histories().related(history, before.history());
    }

    /** Null unless the named node differs from the present primary and answers as a primary. */
    private static @Nullable String historyOfOtherPrimary(NamedPrimary word, PrimaryBelief before, Evidence evidence) {
        NodeState named = word.primary().equals(before.primary()) ? null : evidence.node(word.primary());
        return named != null && named.answersAsPrimary() ? historyOf(named) : null;
    }

    private static PrimaryDecision accept(NodeAddress node, long epoch, Evidence evidence, long now, String why) {
        String history = historyOf(Objects.requireNonNull(evidence.node(node)));
        return new PrimaryDecision(new PrimaryBelief(node, false, history, epoch, now, Set.of()), why);
    }
}
