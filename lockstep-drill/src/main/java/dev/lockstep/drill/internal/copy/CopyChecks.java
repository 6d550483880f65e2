package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.copy.KeyspaceReader.KeyContent;
import dev.lockstep.sync.verify.Difference;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** The comparisons of a copy drill. They find where source and target differ, and where the target contradicts the ledger. Pure functions. */
final class CopyChecks {

    private static final int MAX_EVIDENCE = 8;

    private CopyChecks() {}

    /**
     * Describes each difference, by key.
     *
     * @param toleranceMillis how far two expiry times may be apart
     */
    static Map<String, String> differences(
            Map<String, KeyContent> source, Map<String, KeyContent> target, long toleranceMillis) {
        Map<String, String> violations = new TreeMap<>();
        Set<String> keys = new TreeSet<>(source.keySet());
        keys.addAll(target.keySet());
        for (String key : keys) {
            KeyContent inSource = source.get(key);
            KeyContent inTarget = target.get(key);
            if (inTarget == null) {
                violations.put(key, "is missing from the target");
            } else if (inSource == null) {
                violations.put(key, "exists only in the target");
            } else {
                boolean expiryMatches =
                        Math.abs(inSource.expiresAtMillis() - inTarget.expiresAtMillis()) <= toleranceMillis;
                KeyContent normalizedTarget = expiryMatches
                        ? new KeyContent(inTarget.type(), inSource.expiresAtMillis(), inTarget.elements())
                        : inTarget;
                if (!inSource.equals(normalizedTarget)) {
                    violations.put(key, describeDifference(inSource, normalizedTarget));
                }
            }
        }
        return violations;
    }

    private static String describeDifference(KeyContent inSource, KeyContent inTarget) {
        if (!inSource.type().equals(inTarget.type())) {
            return "is a " + inSource.type() + " in the source but a " + inTarget.type() + " in the target";
        }
        if (inSource.expiresAtMillis() != inTarget.expiresAtMillis()) {
            return describeExpiry(inSource) + " in the source but " + describeExpiry(inTarget) + " in the target";
        }
        int firstMismatch = Arrays.mismatch(
                inSource.elements().toArray(), inTarget.elements().toArray());
        return "is a " + inSource.type() + " of length " + inSource.elements().size() + " in the source and "
                + inTarget.elements().size() + " in the target; first difference: "
                + quoteElement(inSource, firstMismatch) + " vs. " + quoteElement(inTarget, firstMismatch);
    }

    private static String describeExpiry(KeyContent content) {
        long millis = content.expiresAtMillis();
        return millis < 0 ? "has no TTL" : "expires at " + Instant.ofEpochMilli(millis);
    }

    private static String quoteElement(KeyContent content, int index) {
        return index < content.elements().size() ? "\"" + content.elements().get(index) + "\"" : "none";
    }

    /**
     * The keys that a target has lost or changed, each with a description.
     *
     * @param before what the target held before
     * @param readAtMillis when the target was read again, since 1970; keys that had expired by then may be gone
     */
    static Map<String, String> lostKeys(
            Map<String, KeyContent> before, Map<String, KeyContent> after, long readAtMillis) {
        Map<String, String> violations = new TreeMap<>();
        before.forEach((key, content) -> {
            KeyContent current = after.get(key);
            if (content.expiresAtMillis() >= 0 && content.expiresAtMillis() <= readAtMillis) {
                return;
            }
            if (current == null) {
                violations.put(key, "was deleted from the target");
            } else if (!content.type().equals(current.type())
                    || !content.elements().equals(current.elements())) {
                violations.put(key, "has a different value in the target");
            }
        });
        return violations;
    }

    /**
     * Creates the result for the fault in which a source primary restarts empty. The copying process must then exit, instead of deleting
     * the target's keys.
     *
     * @param keyCount the number of keys that the target had before the fault
     * @param lost the keys that the target lost
     * @param refused whether the process exited because of the loss, and did so again after a restart
     */
    static CopyResult.Judged emptySourceFinding(long keyCount, Map<String, String> lost, boolean refused) {
        List<String> evidence = new ArrayList<>();
        if (!refused) {
            evidence.add("sync did not report that the source had lost its data");
        }
        evidence.addAll(limitEvidence(sentences(lost)));
        return new CopyResult.Judged(
                "keys that an empty source took from the target", keyCount, lost.size() + (refused ? 0 : 1), evidence);
    }

    /** Creates the result of a check from one sentence for each violation. */
    static CopyResult.Judged finding(String checkName, long checkedCount, List<String> violations) {
        return new CopyResult.Judged(checkName, checkedCount, violations.size(), limitEvidence(violations));
    }

    /** Each key, followed by what is wrong with it. */
    static List<String> sentences(Map<String, String> byKey) {
        return byKey.entrySet().stream()
                .map(entry -> entry.getKey() + " " + entry.getValue())
                .toList();
    }

    /** A key that {@code lockstep verify} found to differ, as a clause. */
    static String describe(Difference difference) {
        List<String> texts =
                difference.findings().stream().map(Difference.Finding::text).toList();
        return "key '" + difference.key() + "' differs: " + String.join("; ", texts);
    }

    /** The first few entries, as evidence. */
    static List<String> limitEvidence(List<String> all) {
        return all.stream().limit(MAX_EVIDENCE).toList();
    }

    /**
     * Describes, by key, each counter that is below the sum of its acknowledged increments, or exceeds that sum by more than the increments
     * with an unknown outcome.
     */
    static Map<String, String> wrongCounters(
            Map<String, CopyLedger.CounterTotal> sums, Map<String, KeyContent> target) {
        Map<String, String> violations = new TreeMap<>();
        sums.forEach((key, sum) -> {
            KeyContent content = target.get(key);
            long value = content == null ? 0 : Long.parseLong(content.elements().getFirst());
            if (value < sum.acknowledged() || value > sum.acknowledged() + sum.uncertain()) {
                violations.put(
                        key,
                        "is " + value + " in the target; expected " + sum.acknowledged()
                                + (sum.uncertain() == 0
                                        ? ""
                                        : ", plus up to " + sum.uncertain() + " from writes with unknown outcome"));
            }
        });
        return violations;
    }

    /**
     * Describes the elements that are in the lists more than once, are missing, or were never pushed.
     *
     * @param required elements that must be in some list
     * @param optional elements that may be in some list
     */
    static List<String> wrongElements(Set<String> required, Set<String> optional, Map<String, KeyContent> target) {
        Map<String, List<String>> listsByElement = listsByElement(target);
        List<String> violations = new ArrayList<>(describeDuplicates(listsByElement));
        required.stream()
                .filter(element -> !listsByElement.containsKey(element))
                .sorted()
                .forEach(element -> violations.add(element + " was pushed but is not in any list in the target"));
        listsByElement.keySet().stream()
                .filter(element -> !required.contains(element) && !optional.contains(element))
                .sorted()
                .forEach(element -> violations.add(element + " was never pushed but appears in "
                        + describeLists(listsByElement.getOrDefault(element, List.of()))));
        return violations;
    }

    /** Elements that are in the lists more than once, in words. */
    static List<String> duplicateElements(Map<String, KeyContent> target) {
        return describeDuplicates(listsByElement(target));
    }

    private static List<String> describeDuplicates(Map<String, List<String>> listsByElement) {
        return listsByElement.entrySet().stream()
                .filter(entry -> entry.getValue().size() > 1)
                .map(entry -> entry.getKey() + " was pushed once but appears "
                        + entry.getValue().size() + " times in " + describeLists(entry.getValue()))
                .sorted()
                .toList();
    }

    private static String describeLists(List<String> keys) {
        List<String> names = keys.stream().distinct().sorted().toList();
        return (names.size() == 1 ? "target list '" : "target lists '") + String.join("', '", names) + "'";
    }

    private static Map<String, List<String>> listsByElement(Map<String, KeyContent> target) {
        Map<String, List<String>> listsByElement = new HashMap<>();
        target.forEach((key, content) -> {
            if (content.type().equals("list") && key.startsWith(CopyWorkload.LIST + ":")) {
                content.elements()
                        .forEach(element -> listsByElement
                                .computeIfAbsent(element, _ -> new ArrayList<>())
                                .add(key));
            }
        });
        return listsByElement;
    }
}
