package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.CopyContents.Held;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Finds where two deployments differ, and where the target contradicts the writer's ledger. Pure functions. */
final class CopyJudge {

    private static final int EVIDENCE = 8;

    private CopyJudge() {}

    /**
     * What differs, in words, by key.
     *
     * @param slackMillis how far two times of expiry may be apart
     */
    static Map<String, String> differences(Map<String, Held> source, Map<String, Held> target, long slackMillis) {
        Map<String, String> found = new TreeMap<>();
        Set<String> keys = new TreeSet<>(source.keySet());
        keys.addAll(target.keySet());
        for (String key : keys) {
            Held inSource = source.get(key);
            Held inTarget = target.get(key);
            if (inTarget == null) {
                found.put(key, "is missing in the target");
            } else if (inSource == null) {
                found.put(key, "is only in the target");
            } else {
                boolean near = Math.abs(inSource.expires() - inTarget.expires()) <= slackMillis;
                Held seen = near ? new Held(inTarget.type(), inSource.expires(), inTarget.elements()) : inTarget;
                if (!inSource.equals(seen)) {
                    found.put(key, difference(inSource, seen));
                }
            }
        }
        return found;
    }

    private static String difference(Held inSource, Held inTarget) {
        if (!inSource.type().equals(inTarget.type())) {
            return "is a " + inSource.type() + " in the source and a " + inTarget.type() + " in the target";
        }
        if (inSource.expires() != inTarget.expires()) {
            return "expires at " + inSource.expires() + " in the source and at " + inTarget.expires()
                    + " in the target (-1: never)";
        }
        int first = 0;
        while (first < Math.min(inSource.elements().size(), inTarget.elements().size())
                && inSource.elements().get(first).equals(inTarget.elements().get(first))) {
            first++;
        }
        return "is a " + inSource.type() + " of " + inSource.elements().size() + " in the source and "
                + inTarget.elements().size() + " in the target, the first that differs: " + at(inSource, first)
                + " and "
                + at(inTarget, first);
    }

    private static String at(Held held, int place) {
        return place < held.elements().size() ? "\"" + held.elements().get(place) + "\"" : "none";
    }

    /**
     * The keys that a target has lost or changed, each with a description.
     *
     * @param before what the target held before
     * @param millis when the target was read again, since 1970; keys that had expired by then may be gone
     */
    static Map<String, String> lost(Map<String, Held> before, Map<String, Held> now, long millis) {
        Map<String, String> found = new TreeMap<>();
        before.forEach((key, held) -> {
            Held kept = now.get(key);
            if (held.expires() >= 0 && held.expires() <= millis) {
                return;
            }
            if (kept == null) {
                found.put(key, "is gone from the target");
            } else if (!held.type().equals(kept.type()) || !held.elements().equals(kept.elements())) {
                found.put(key, "has another value in the target");
            }
        });
        return found;
    }

    /**
     * Judges a copy whose source had no data for a while.
     *
     * @param keys how many the target had
     * @param lost which of them it did not keep
     * @param refused whether the copier ended because of the loss, and again after a restart
     */
    static CopyResult.Judged kept(long keys, Map<String, String> lost, boolean refused) {
        List<String> evidence = new ArrayList<>();
        if (!refused) {
            evidence.add("the copy did not say that the source has lost its data");
        }
        evidence.addAll(some(sentences(lost)));
        return new CopyResult.Judged(
                "keys that an empty source took from the target", keys, lost.size() + (refused ? 0 : 1), evidence);
    }

    /** The finding of a judge that has one sentence for each wrong item. */
    static CopyResult.Judged finding(String judge, long judged, List<String> wrong) {
        return new CopyResult.Judged(judge, judged, wrong.size(), some(wrong));
    }

    /** Each key, followed by what is wrong with it. */
    static List<String> sentences(Map<String, String> byKey) {
        return byKey.entrySet().stream()
                .map(each -> each.getKey() + " " + each.getValue())
                .toList();
    }

    /** The first few entries, as evidence. */
    static List<String> some(List<String> all) {
        return all.stream().limit(EVIDENCE).toList();
    }

    /** Counters that have not grown by what was acknowledged, in words, by key. */
    static Map<String, String> wrongSums(Map<String, CopyLedger.Sum> sums, Map<String, Held> target) {
        Map<String, String> found = new TreeMap<>();
        sums.forEach((key, sum) -> {
            Held held = target.get(key);
            long value = held == null ? 0 : Long.parseLong(held.elements().get(0));
            if (value < sum.surely() || value > sum.surely() + sum.perhaps()) {
                found.put(
                        key,
                        "is " + value + " in the target; acknowledged was " + sum.surely()
                                + (sum.perhaps() == 0 ? "" : ", and " + sum.perhaps() + " perhaps"));
            }
        });
        return found;
    }

    /**
     * Describes the elements that are in the lists more than once, are missing, or were never pushed.
     *
     * @param surely elements that must be in some list
     * @param perhaps elements that may be in some list
     */
    static List<String> wrongElements(Set<String> surely, Set<String> perhaps, Map<String, Held> target) {
        Map<String, List<String>> places = places(target);
        List<String> found = new ArrayList<>(doubled(places));
        surely.stream()
                .filter(element -> !places.containsKey(element))
                .sorted()
                .forEach(element -> found.add(element + " was pushed and is in no list of the target"));
        places.keySet().stream()
                .filter(element -> !surely.contains(element) && !perhaps.contains(element))
                .sorted()
                .forEach(element -> found.add(element + " was never pushed and is in " + places.get(element)));
        return found;
    }

    /** Elements that are in the lists more than once, in words. */
    static List<String> doubledElements(Map<String, Held> target) {
        return doubled(places(target));
    }

    private static List<String> doubled(Map<String, List<String>> places) {
        return places.entrySet().stream()
                .filter(place -> place.getValue().size() > 1)
                .map(place -> place.getKey() + " was pushed once and is in " + place.getValue())
                .sorted()
                .toList();
    }

    private static Map<String, List<String>> places(Map<String, Held> target) {
        Map<String, List<String>> places = new HashMap<>();
        target.forEach((key, held) -> {
            if (held.type().equals("list") && key.startsWith(CopyWorkload.LIST + ":")) {
                held.elements()
                        .forEach(element -> places.computeIfAbsent(element, e -> new ArrayList<>())
                                .add(key));
            }
        });
        return places;
    }
}
