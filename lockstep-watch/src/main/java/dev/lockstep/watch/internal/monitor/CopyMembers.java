package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.Message;
import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.CopyState.Comparison;
import dev.lockstep.watch.internal.model.Texts;
import dev.lockstep.watch.internal.model.WatchState.MemberView;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Combines the states of the members of one copy. */
final class CopyMembers {

    private static final List<String> PHASES = List.of("connecting", "full-copy", "catch-up", "live");

    /**
     * The result of polling one URL.
     *
     * @param state its last reported state; null if it never replied
     * @param error why it is unreachable now; null if it is reachable
     */
    record PollResult(
            String url, @Nullable CopyState state, @Nullable Message error) {

        @Nullable
        String member() {
            return state == null ? null : state.member();
        }

        private MemberView toView(@Nullable String member, String status) {
            return new MemberView(member, url, status, Objects.toString(error, null), state, error);
        }
    }

    private CopyMembers() {}

    /**
     * Matches the polled URLs to members. Returns the members in index order, then the URLs that match none. Empty for a copy of one
     * process.
     */
    static List<MemberView> of(List<PollResult> results) {
        if (results.size() == 1 && results.getFirst().member() == null) {
            return List.of();
        }
        List<PollResult> reachable =
                results.stream().filter(each -> each.error() == null).toList();
        List<PollResult> unreachable =
                results.stream().filter(each -> each.error() != null).toList();
        Map<String, List<PollResult>> resultsByMember = expectedMembers(reachable.isEmpty() ? unreachable : reachable);
        List<MemberView> foreign = new ArrayList<>();
        for (PollResult result : reachable) {
            List<PollResult> memberResults = resultsByMember.get(result.member());
            if (memberResults == null) {
                foreign.add(result.toView(result.member(), MemberView.FOREIGN));
            } else {
                memberResults.add(result);
            }
        }
        // An unreachable URL keeps the member that it last reported, unless another URL has that member.
        List<PollResult> unidentified = new ArrayList<>();
        for (PollResult result : unreachable) {
            List<PollResult> memberResults = resultsByMember.get(result.member());
            (memberResults != null && memberResults.isEmpty() ? memberResults : unidentified).add(result);
        }
        List<List<PollResult>> missingMembers =
                resultsByMember.values().stream().filter(List::isEmpty).toList();
        // Assume that the only unidentified URL is the only missing member, so that one cause raises one alarm.
        if (missingMembers.size() == 1 && unidentified.size() == 1) {
            missingMembers.getFirst().add(unidentified.removeFirst());
        }
        List<MemberView> members = new ArrayList<>();
        resultsByMember.forEach((member, memberResults) -> {
            if (memberResults.isEmpty()) {
                members.add(new MemberView(member, null, MemberView.MISSING, null, null, null));
            }
            String status = memberResults.size() > 1 ? MemberView.DUPLICATE : MemberView.REACHABLE;
            memberResults.forEach(result ->
                    members.add(result.toView(member, result.error() == null ? status : MemberView.UNREACHABLE)));
        });
        members.addAll(foreign);
        unidentified.forEach(result -> members.add(result.toView(null, MemberView.UNREACHABLE)));
        return Collections.unmodifiableList(members);
    }

    /** An empty list for each member name. If the results disagree on the member count, the most frequent count wins. */
    private static Map<String, List<PollResult>> expectedMembers(List<PollResult> results) {
        Map<Integer, Integer> votes = new LinkedHashMap<>();
        for (PollResult result : results) {
            String member = result.member();
            if (member != null) {
                votes.merge(Integer.valueOf(member.substring(member.indexOf('/') + 1)), 1, Integer::sum);
            }
        }
        int count = votes.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse(0);
        Map<String, List<PollResult>> resultsByMember = new LinkedHashMap<>();
        for (int index = 0; index < count; index++) {
            resultsByMember.put(index + "/" + count, new ArrayList<>());
        }
        return resultsByMember;
    }

    /** Whether every member is reachable at exactly one URL, and every URL belongs to a member. */
    static boolean isComplete(List<MemberView> members) {
        return members.stream().allMatch(member -> member.status().equals(MemberView.REACHABLE));
    }

    /**
     * Aggregates the reachable members: sums of rates and bytes, and the phase and times of the slowest member. An incomplete copy has the
     * phase "connecting" and no metrics. Null if no URL is reachable.
     */
    static @Nullable CopyState aggregate(List<MemberView> members) {
        List<CopyState> states = members.stream()
                .filter(member -> member.silence() == null)
                .map(MemberView::state)
                .filter(Objects::nonNull)
                .toList();
        if (states.isEmpty()) {
            return null;
        }
        List<CopyState> counted = isComplete(members) ? states : List.of();
        // A member reports no lag until its full copy is done.
        List<CopyState> copying =
                counted.stream().filter(state -> state.lagMillis() == null).toList();
        boolean endIsKnown = copying.stream().allMatch(state -> state.secondsLeft() != null);
        Message problem = firstProblem(states);
        return new CopyState(
                1,
                states.getFirst().from(),
                states.getFirst().to(),
                counted.stream()
                        .map(CopyState::phase)
                        .min(Comparator.comparingInt(PHASES::indexOf))
                        .orElse(PHASES.getFirst()),
                merged(counted, CopyState::keysPerSecond, Long::sum),
                merged(counted, CopyState::commandsPerSecond, Long::sum),
                endIsKnown ? merged(copying, CopyState::secondsLeft, Math::max) : null,
                copying.isEmpty() ? merged(counted, CopyState::lagBytes, Long::sum) : null,
                copying.isEmpty() ? merged(counted, CopyState::lagMillis, Math::max) : null,
                Objects.toString(problem, null),
                comparison(states, members.size()),
                null,
                problem);
    }

    private static @Nullable Message firstProblem(List<CopyState> states) {
        for (CopyState state : states) {
            if (state.problem() != null) {
                Message problem = Texts.orEnglish(state.problemMessage(), state.problem());
                return state.member() == null
                        ? problem
                        : Message.of("watch.copy.member-problem", state.member(), problem);
            }
        }
        return null;
    }

    /** Combines one metric over the members; null if none reports it. */
    private static @Nullable Long merged(
            List<CopyState> states, Function<CopyState, @Nullable Long> metric, BinaryOperator<Long> merge) {
        return states.stream()
                .map(metric)
                .filter(Objects::nonNull)
                .reduce(merge)
                .orElse(null);
    }

    /**
     * Merges the members' source-target comparisons. A difference or a failure of any member is reported at once; otherwise the result is
     * null until all members have compared their slots.
     */
    private static @Nullable Comparison comparison(List<CopyState> states, int members) {
        List<Comparison> all = states.stream()
                .map(CopyState::comparison)
                .filter(Objects::nonNull)
                .toList();
        // From worst to best: differing keys, a failed comparison, any other verdict than "equal". The oldest wins a
        // tie.
        Comparison worst = all.stream()
                .max(Comparator.<Comparison, Boolean>comparing(each -> each.different() > 0)
                        .thenComparing(CopyRules::isFailedComparison)
                        .thenComparing(each -> !each.verdict().equals("equal"))
                        .thenComparing(Comparison::at, Comparator.reverseOrder()))
                .orElse(null);
        if (worst == null || CopyRules.isFailedComparison(worst)) {
            return worst;
        }
        if (worst.different() == 0 && all.size() < members) {
            return null;
        }
        return new Comparison(
                worst.at(),
                worst.verdict(),
                all.stream().mapToLong(Comparison::keys).sum(),
                all.stream().mapToLong(Comparison::different).sum(),
                worst.example(),
                worst.exampleMessage());
    }
}
