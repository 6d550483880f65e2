package dev.lockstep.watch.internal.monitor;

import dev.lockstep.watch.CopyState;
import dev.lockstep.watch.CopyState.Comparison;
import dev.lockstep.watch.internal.model.WatchState.MemberView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Makes one copy of what the addresses of its members have answered. Pure functions. */
final class CopyMembers {

    private static final List<String> PHASES = List.of("connecting", "full-copy", "catch-up", "live");

    /**
     * What one address has answered.
     *
     * @param state its last answer; null if it never gave one
     * @param silence why it does not answer now; null if it does
     */
    record Answer(
            String url, @Nullable CopyState state, @Nullable String silence) {

        @Nullable
        String member() {
            return state == null ? null : state.member();
        }

        private MemberView as(@Nullable String member, String status) {
            return new MemberView(member, url, status, silence, state);
        }
    }

    private CopyMembers() {}

    /** Each member by its number, and then the addresses that belong to no number. Empty for a copy of one process. */
    static List<MemberView> of(List<Answer> answers) {
        if (answers.size() == 1 && answers.get(0).member() == null) {
            return List.of();
        }
        List<Answer> present =
                answers.stream().filter(each -> each.silence() == null).toList();
        List<Answer> silent =
                answers.stream().filter(each -> each.silence() != null).toList();
        Map<String, List<Answer>> places = places(present.isEmpty() ? silent : present);
        List<MemberView> others = new ArrayList<>();
        for (Answer answer : present) {
            List<Answer> place = places.get(answer.member());
            if (place == null) {
                others.add(answer.as(answer.member(), MemberView.FOREIGN));
            } else {
                place.add(answer);
            }
        }
        List<Answer> nameless = new ArrayList<>();
        for (Answer answer : silent) {
            List<Answer> place = places.get(answer.member());
            (place != null && place.isEmpty() ? place : nameless).add(answer);
        }
        List<List<Answer>> vacant =
                places.values().stream().filter(List::isEmpty).toList();
        if (vacant.size() == 1 && nameless.size() == 1) { // one cause, which should raise one alarm
            vacant.get(0).add(nameless.remove(0));
        }
        List<MemberView> members = new ArrayList<>();
        places.forEach((member, place) -> {
            if (place.isEmpty()) {
                members.add(new MemberView(member, null, MemberView.MISSING, null, null));
            }
            String status = place.size() > 1 ? MemberView.TWICE : MemberView.ANSWERS;
            place.forEach(
                    answer -> members.add(answer.as(member, answer.silence() == null ? status : MemberView.SILENT)));
        });
        members.addAll(others);
        nameless.forEach(answer -> members.add(answer.as(null, MemberView.SILENT)));
        return members;
    }

    /** An empty place for each member. If the answers differ in the number of members, the most frequent one counts. */
    private static Map<String, List<Answer>> places(List<Answer> answers) {
        Map<Integer, Integer> votes = new LinkedHashMap<>();
        for (Answer answer : answers) {
            String member = answer.member();
            if (member != null) {
                votes.merge(Integer.valueOf(member.substring(member.indexOf('/') + 1)), 1, Integer::sum);
            }
        }
        int count = votes.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse(0);
        Map<String, List<Answer>> places = new LinkedHashMap<>();
        for (int index = 0; index < count; index++) {
            places.put(index + "/" + count, new ArrayList<>());
        }
        return places;
    }

    /** Whether every member answers at exactly one address, and no address has anything else. */
    static boolean isComplete(List<MemberView> members) {
        return members.stream().allMatch(member -> member.status().equals(MemberView.ANSWERS));
    }

    /**
     * The sum over the members that answer, with the phase and the times of the one that is furthest behind. An incomplete copy is
     * connecting, and has no figures. Null if no address answers.
     */
    static @Nullable CopyState together(List<MemberView> members) {
        List<CopyState> states = members.stream()
                .filter(member -> member.silence() == null)
                .map(MemberView::state)
                .filter(Objects::nonNull)
                .toList();
        if (states.isEmpty()) {
            return null;
        }
        List<CopyState> counted = isComplete(members) ? states : List.of();
        List<CopyState> copying =
                counted.stream().filter(state -> state.lagMillis() == null).toList();
        boolean endIsKnown = copying.stream().allMatch(state -> state.secondsLeft() != null);
        return new CopyState(
                1,
                states.get(0).from(),
                states.get(0).to(),
                counted.stream()
                        .map(CopyState::phase)
                        .min(Comparator.comparingInt(PHASES::indexOf))
                        .orElse(PHASES.get(0)),
                merged(counted, CopyState::keysPerSecond, Long::sum),
                merged(counted, CopyState::commandsPerSecond, Long::sum),
                endIsKnown ? merged(copying, CopyState::secondsLeft, Math::max) : null,
                copying.isEmpty() ? merged(counted, CopyState::lagBytes, Long::sum) : null,
                copying.isEmpty() ? merged(counted, CopyState::lagMillis, Math::max) : null,
                states.stream()
                        .filter(state -> state.problem() != null)
                        .map(state -> state.member() == null
                                ? state.problem()
                                : "member " + state.member() + ": " + state.problem())
                        .findFirst()
                        .orElse(null),
                comparison(states, members.size()));
    }

    /** Null if no member has the figure. */
    private static @Nullable Long merged(
            List<CopyState> states, Function<CopyState, @Nullable Long> figure, BinaryOperator<Long> merge) {
        return states.stream()
                .map(figure)
                .filter(Objects::nonNull)
                .reduce(merge)
                .orElse(null);
    }

    /** A difference or a failure of one member counts at once. The copy is equal only when all have compared their slots. */
    private static @Nullable Comparison comparison(List<CopyState> states, int members) {
        List<Comparison> all = states.stream()
                .map(CopyState::comparison)
                .filter(Objects::nonNull)
                .toList();
        Comparison worst = all.stream()
                .max(Comparator.<Comparison, Boolean>comparing(each -> each.different() > 0)
                        .thenComparing(CopyRules::failed)
                        .thenComparing(each -> !each.verdict().equals("equal"))
                        .thenComparing(Comparison::at, Comparator.reverseOrder()))
                .orElse(null);
        if (worst == null || CopyRules.failed(worst)) {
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
                worst.example());
    }
}
