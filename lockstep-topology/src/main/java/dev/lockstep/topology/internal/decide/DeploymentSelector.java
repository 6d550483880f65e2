package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Decides which deployment a watcher follows if its addresses lead to several, as when an IP address has been reused. Only that
 * deployment's reports may reach {@link PrimaryDecision} and {@link SlotDecision}, because the epochs of unrelated deployments are not
 * comparable. An address that leads to another one is a <em>stray</em>. Confined to one thread; does no I/O.
 */
public final class DeploymentSelector {

    /* Related member lists form a group. The selected group is:
     *
     * 1. Until a primary is verified, the one at which most seeds answer; sentinels that seem to have lost their state lose a tie.
     * Any other tie is never settled, except for an observer, which takes the deployment of the first seed.
     *
     * 2. Afterwards, the one that shares most IDs with what the selected group has listed so far. So the identity survives the
     * replacement of all servers, one after another.
     *
     * 3. If there is none, and no known data node answers, a successor as in rule 1: the deployment was rebuilt. This waits until other
     * servers answer at all addresses, or else for SILENCE. A group that has run beside the known one also needs most of the seeds, so
     * one stale seed does not turn a long outage into a move. And the admission must agree.
     *
     * 4. A partition can look like a rebuild. So the former deployment is selected again if it returns at more seeds than its successor. */

    public static final Duration SILENCE = Duration.ofSeconds(10);

    /**
     * What the watcher sees at one moment.
     *
     * @param lists those of the sentinels or cluster nodes that answer
     * @param runIds those of a Sentinel group's data nodes that answer
     * @param allAnswer whether some server answers at every address that is polled
     * @param allAttempted whether each of these addresses has answered or failed
     */
    public record Observations(List<MemberList> lists, Set<String> runIds, boolean allAnswer, boolean allAttempted) {}

    /** Decides by their data whether unknown servers may succeed the known ones. */
    @FunctionalInterface
    public interface Admission {
        /** @param ranBeside whether both deployments have answered at the same time */
        boolean admits(List<MemberList> successor, boolean ranBeside);
    }

    private record Group(List<MemberList> lists, Set<NodeAddress> addresses, Set<String> ids) {
        static final Group NONE = of(List.of());

        static Group of(List<MemberList> lists) {
            Group group = new Group(lists, new TreeSet<>(), new HashSet<>());
            for (MemberList list : lists) {
                group.addresses.add(list.reporter());
                group.ids.addAll(list.ids());
            }
            return group;
        }

        boolean isEmpty() {
            return lists.isEmpty();
        }

        boolean isBlank() {
            return lists.stream().allMatch(list -> list.stage() == MemberList.Stage.BLANK);
        }

        boolean isCluster() {
            return lists.stream().anyMatch(list -> list.primary() == null);
        }

        boolean isUnformed() {
            return lists.stream().allMatch(list -> list.stage() == MemberList.Stage.UNFORMED);
        }

        long countShared(Set<String> otherIds) {
            return ids.stream().filter(otherIds::contains).count();
        }
    }

    private final WatcherPurpose purpose;
    private final List<NodeAddress> seeds;
    private final Set<NodeAddress> fallbackSeeds = new HashSet<>();
    private final long seedTimeoutNanos;
    private final Admission admission;
    private final Consumer<String> warnings;
    private final Set<NodeAddress> warnedStrays = new HashSet<>();

    /** Grows by one entry per restart of a server, as does {@link #coexistingIds}. */
    private Set<String> knownIds = new HashSet<>();

    /** The IDs of the groups that have answered at the same time as the selected one. */
    private final Set<String> coexistingIds = new HashSet<>();

    private Set<String> formerIds = Set.of();
    private Group selected = Group.NONE;
    private Group strays = Group.NONE;
    private boolean settled;
    private boolean tied;
    private boolean committed;

    /** Whether any server of the selected deployment answers, and since when that is so or not. */
    private boolean answering;

    private long answeringChangedAtNanos;

    /** @param seedTimeoutNanos how long a start waits for further seeds after the first has answered */
    public DeploymentSelector(
            WatcherPurpose purpose,
            List<NodeAddress> seeds,
            long seedTimeoutNanos,
            Admission admission,
            Consumer<String> warnings) {
        this.admission = admission;
        this.purpose = purpose;
        this.seeds = seeds;
        this.seedTimeoutNanos = seedTimeoutNanos;
        this.warnings = warnings;
    }

    /** Adds an address whose vote counts if no seed answers. */
    public void addFallbackSeed(NodeAddress address) {
        fallbackSeeds.add(address);
    }

    /** Returns whether another deployment is selected than before. The caller must then forget the former one's epochs and servers. */
    public boolean update(Observations seen, long nowNanos) {
        List<Group> groups = group(seen.lists());
        Group known = groups.stream()
                .filter(group -> group.countShared(knownIds) > 0)
                .max(Comparator.comparingLong(group -> group.countShared(knownIds)))
                .orElse(Group.NONE);
        setAnswering(!known.isEmpty() || !Collections.disjoint(seen.runIds(), knownIds), nowNanos);
        selected = committed ? knownOrSuccessor(known, groups, seen, nowNanos) : elect(groups, _ -> true);

        boolean switched = !knownIds.isEmpty() && !selected.equals(known);
        if (switched) {
            forgetKnown();
        }
        setAnswering(answering || !selected.isEmpty(), nowNanos);
        strays = Group.of(seen.lists().stream()
                .filter(list -> !selected.addresses.contains(list.reporter()))
                .toList());
        if (selected.isCluster()) {
            knownIds.clear(); // each node lists all others, and one that was removed may keep its ID in another cluster
        }
        knownIds.addAll(selected.ids);
        knownIds.removeAll(strays.ids);
        if (answering) {
            coexistingIds.addAll(strays.ids);
        }
        boolean enoughSeedsAnswered = committed
                || groups.isEmpty()
                || seen.allAttempted()
                || (purpose.routesCalls() && hasMostSeeds(selected))
                || nowNanos - answeringChangedAtNanos >= seedTimeoutNanos;
        tied = enoughSeedsAnswered && !committed && purpose != WatcherPurpose.OBSERVER && hasRival(groups);
        settled = enoughSeedsAnswered && !tied;
        if (settled) {
            warnOfStrays(groups);
        }
        return switched;
    }

    private void setAnswering(boolean answers, long nowNanos) {
        if (answers != answering) {
            answering = answers;
            answeringChangedAtNanos = nowNanos;
        }
    }

    private static List<Group> group(List<MemberList> lists) {
        List<List<MemberList>> groups = new ArrayList<>();
        for (MemberList list : lists) {
            List<MemberList> merged = new ArrayList<>(List.of(list));
            groups.removeIf(group -> group.stream().anyMatch(list::isRelatedTo) && merged.addAll(group));
            groups.add(merged);
        }
        return groups.stream().map(Group::of).toList();
    }

    /** Rules 2 to 4. */
    private Group knownOrSuccessor(Group known, List<Group> groups, Observations seen, long nowNanos) {
        Group former = elect(groups, group -> group.countShared(formerIds) > 0);
        if (!known.isEmpty() && countSeeds(former) > countSeeds(known)) {
            return former;
        }
        boolean gone = !answering && (seen.allAnswer() || nowNanos - answeringChangedAtNanos >= SILENCE.toNanos());
        if (!gone) {
            return known;
        }
        Group successor = elect(
                groups, group -> !group.isBlank() && (group.countShared(coexistingIds) == 0 || hasMostSeeds(group)));
        boolean admitted = successor.isEmpty()
                || successor.countShared(formerIds) > 0
                || admission.admits(successor.lists, successor.countShared(coexistingIds) > 0);
        return admitted ? successor : Group.NONE;
    }

    /** Rule 1. */
    private Group elect(List<Group> groups, Predicate<Group> isCandidate) {
        return groups.stream()
                .filter(isCandidate)
                .min(byVotes(groups)
                        .thenComparingLong(this::firstSeedIndex)
                        .thenComparingLong(group -> -fallbackSeeds.stream()
                                .filter(group.addresses::contains)
                                .count()))
                .orElse(Group.NONE);
    }

    /** Orders the groups by what speaks for them, best first. The order of the seeds says nothing. */
    private Comparator<Group> byVotes(List<Group> groups) {
        boolean anyJoined = groups.stream()
                .flatMap(group -> group.lists.stream())
                .anyMatch(list -> list.stage() == MemberList.Stage.JOINED);
        return Comparator.comparing(Group::isBlank)
                .thenComparingLong(group -> -countSeeds(group))
                .thenComparing(group -> anyJoined && group.isUnformed());
    }

    private boolean hasRival(List<Group> groups) {
        Comparator<Group> order = byVotes(groups);
        return !selected.isBlank()
                && countSeeds(selected) > 0
                && groups.stream().anyMatch(group -> !group.equals(selected) && order.compare(group, selected) == 0);
    }

    /** Sentinels that have each started with a primary of their own do not vote together. */
    private long countSeeds(Group group) {
        boolean unformed = group.isUnformed();
        return group.lists.stream()
                .filter(list -> seeds.contains(list.reporter()))
                .collect(Collectors.groupingBy(
                        list -> unformed ? String.valueOf(list.primary()) : "", Collectors.counting()))
                .values()
                .stream()
                .reduce(0L, Math::max);
    }

    private boolean hasMostSeeds(Group group) {
        return 2 * countSeeds(group) > seeds.size();
    }

    private long firstSeedIndex(Group group) {
        return seeds.stream().takeWhile(seed -> !group.addresses.contains(seed)).count();
    }

    private void forgetKnown() {
        if (committed) {
            warnings.accept(
                    selected.countShared(formerIds) > 0
                            ? "switching back to the previous deployment at " + selected.addresses
                                    + ", which is reachable again. That deployment is missing the writes made"
                                    + " since Lockstep switched away from it"
                            : "switching to a different deployment at " + selected.addresses
                                    + ", because every server in the current deployment has either been replaced or been unreachable for "
                                    + SILENCE.toSeconds()
                                    + " s");
            formerIds = knownIds;
        }
        knownIds = new HashSet<>();
    }

    private void warnOfStrays(List<Group> groups) {
        warnedStrays.removeAll(selected.addresses);
        for (Group group : groups) {
            if (!group.equals(selected) && !group.isBlank() && warnedStrays.addAll(group.addresses)) {
                warnings.accept("ignoring a different deployment found at " + group.addresses
                        + ". Correct the URI or its DNS records");
            }
        }
    }

    /** Whether enough seeds have answered to choose a primary. */
    public boolean isSettled() {
        return settled;
    }

    /** The addresses of the other deployments, if a tie keeps the selection from settling; else empty. */
    public List<NodeAddress> rivals() {
        return tied ? strays() : List.of();
    }

    /** Ends rule 1. Call it whenever a primary is verified. */
    public void commit() {
        committed |= settled && !selected.isEmpty();
    }

    /** Whether only other observations can change the selection, and time alone cannot. */
    public boolean isStable() {
        return committed && answering;
    }

    /** The addresses at which sentinels or cluster nodes of other deployments answer, in order. */
    public List<NodeAddress> strays() {
        return strays.lists.stream()
                .filter(list -> list.stage() != MemberList.Stage.BLANK)
                .map(MemberList::reporter)
                .sorted()
                .toList();
    }

    /** The strays, and the sentinels that have reached no server by which their deployment could be told. */
    public Set<NodeAddress> ignored() {
        return Set.copyOf(strays.addresses);
    }

    /** Whether the selected deployment has listed the server with this ID. */
    public boolean isKnown(String id) {
        return knownIds.contains(id);
    }

    /** Whether only another deployment has listed the server with this ID. */
    public boolean isForeign(String id) {
        return !knownIds.contains(id) && (strays.ids.contains(id) || coexistingIds.contains(id));
    }

    /** The replies of the selected cluster's nodes; all replies while no node has known any slots. */
    public List<ClusterReply> ownReplies(Collection<ClusterReply> replies) {
        return replies.stream()
                .filter(reply -> knownIds.isEmpty()
                        || knownIds.contains(reply.slotMap().myself().id()))
                .toList();
    }
}
