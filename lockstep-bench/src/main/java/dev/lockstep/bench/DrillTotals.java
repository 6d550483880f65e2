package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import java.io.InputStream;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Aggregates the results of drills (fault-injection tests) of one workload. Reads the output of {@code lockstep drill --json} from stdin,
 * and prints Markdown.
 */
public final class DrillTotals {

    private final List<JsonNode> drills;
    private final StringBuilder text = new StringBuilder();

    private DrillTotals(List<JsonNode> drills) {
        this.drills = drills;
    }

    public static void main(String... none) {
        System.out.print(markdown(System.in));
    }

    static String markdown(InputStream json) {
        List<JsonNode> drills = JsonMapper.builder()
                .build()
                .readerFor(JsonNode.class)
                .<JsonNode>readValues(json)
                .readAll();
        if (drills.isEmpty()) {
            throw new IllegalArgumentException("The input is empty; expected the output of lockstep drill --json");
        }
        return new DrillTotals(drills).markdown();
    }

    private String markdown() {
        List<JsonNode> notValid =
                drills.stream().filter(drill -> !verdict(drill).equals("VALID")).toList();
        text.append("**%d of %d drills were VALID.**".formatted(drills.size() - notValid.size(), drills.size()));
        for (JsonNode drill : notValid) {
            text.append(" `%s` was %s.".formatted(drill.required("command").asString(), verdict(drill)));
        }
        JsonNode first = drills.getFirst();
        // The JSON's fields show the kind of drill: "findings" for sync, "clients" for Redis clients, otherwise
        // database caches.
        if (first.has("findings")) {
            appendCopies();
        } else {
            text.append(" The drills had %s failovers, on %s."
                    .formatted(
                            sum(drills, "failovers"),
                            first.required("servers").get(0).asString()));
            if (first.has("clients")) {
                appendClients();
            } else {
                appendCaches();
            }
        }
        appendFaults();
        return text.toString();
    }

    private void appendClients() {
        Map<String, List<JsonNode>> clients = appendViolationTable("clients", "violations");
        row("Calls", clients, "calls");
        row("Failed calls", clients, "callsFailed");
        row(
                "Durable writes not confirmed in time",
                clients,
                client -> Math.max(0, client.required("unconfirmed").asLong()));
    }

    private void appendCaches() {
        Map<String, List<JsonNode>> caches = appendViolationTable("caches", "disagreements");
        row("Reads", caches, "reads");
        row("Reads served by a database replica", caches, "readsFromReplica");
        row("Permitted stale reads from a database replica", caches, "oldReadsExcused");
        row("Reads from a near cache", caches, "nearHits");
        row("Refreshes", caches, "refreshes");
        row("Commits", caches, "commits");
        row("Median hit rate with no fault active (%)", caches.values(), DrillTotals::hitRate);
        appendRecoveryTimes(caches);
    }

    /**
     * Reports how often the writers of Lockstep's caches missed the 2 s recovery target after a database fault. A drill's verdict does not
     * cover that.
     *
     * <p>A fault's JSON has {@code backMillis} (when each cache's writers recovered), {@code dueMillis} (their deadline; negative if none)
     * and {@code alone} (whether no other fault overlapped).
     */
    private void appendRecoveryTimes(Map<String, List<JsonNode>> caches) {
        List<JsonNode> faults = drills.stream()
                .flatMap(drill -> drill.required("databaseFaults").valueStream())
                .filter(fault -> fault.required("dueMillis").asLong() >= 0)
                .toList();
        if (faults.isEmpty()) {
            return;
        }
        Map<String, List<JsonNode>> lockstepCaches = new LinkedHashMap<>(caches);
        lockstepCaches
                .keySet()
                .retainAll(faults.getFirst().required("backMillis").propertyNames());
        appendHeader(
                "Write recovery after " + faults.size() + " database faults", List.copyOf(lockstepCaches.keySet()));
        row(
                "Recoveries that missed the 2 s target",
                lockstepCaches.keySet(),
                cache -> number(faults.stream()
                        .filter(fault -> recoveryMillis(fault, cache)
                                > fault.required("dueMillis").asLong())
                        .count()));
        row(
                "Longest recovery delay added by the cache after a single fault (ms)",
                lockstepCaches.keySet(),
                cache -> maxRecoveryDelay(faults, cache));
        row("Transactions rejected after the 2 s recovery target", lockstepCaches, "transactionsRefused");
    }

    /** How long the cache's writers took to recover from the fault; {@code Long.MAX_VALUE} if the drill ended first. */
    private static long recoveryMillis(JsonNode fault, String cache) {
        long recoveryMillis = fault.required("backMillis").required(cache).asLong();
        return recoveryMillis < 0 ? Long.MAX_VALUE : recoveryMillis;
    }

    private static String maxRecoveryDelay(List<JsonNode> faults, String cache) {
        List<JsonNode> alone = faults.stream()
                .filter(fault -> fault.required("alone").asBoolean())
                .toList();
        if (alone.stream().anyMatch(fault -> recoveryMillis(fault, cache) == Long.MAX_VALUE)) {
            return "not recovered";
        }
        return alone.stream()
                .map(fault -> Math.max(
                        0,
                        recoveryMillis(fault, cache)
                                - fault.required("backWithoutCacheMillis").asLong()))
                .max(Long::compare)
                .map(DrillTotals::number)
                .orElse("-");
    }

    /** The median hit rate in percent. {@code calmHits} is a drill's hit rate outside faults. */
    private static String hitRate(List<JsonNode> results) {
        Stream<Double> rates =
                results.stream().map(cache -> cache.required("calmHits").asDouble());
        return number(Math.round(100 * Ratios.median(rates)));
    }

    /**
     * Starts a table with a column for each client or cache, and a row for each guarantee (promise) that it may have violated.
     *
     * @return the results of each client or cache, by name
     */
    private Map<String, List<JsonNode>> appendViolationTable(String field, String violationsField) {
        Map<String, List<JsonNode>> subjects = grouped(field, "name");
        appendHeader("", List.copyOf(subjects.keySet()));
        row(
                "Drills with a violated guarantee",
                subjects,
                subject -> verdict(subject).equals("INVALID") ? 1 : 0);
        List<String> promises = subjects.values().stream()
                .flatMap(List::stream)
                .flatMap(subject -> subject.required(violationsField).propertyNames().stream())
                .distinct()
                .toList();
        for (String promise : promises) {
            row(capitalised(promise), subjects.values(), results -> violations(results, violationsField, promise));
        }
        return subjects;
    }

    private static String violations(List<JsonNode> results, String violationsField, String promise) {
        long count = results.stream()
                .mapToLong(
                        result -> result.required(violationsField).path(promise).asLong(0))
                .sum();
        boolean neverChecked = results.stream()
                .allMatch(result -> result.path("judged").isObject()
                        && result.path("judged").path(promise).asLong(0) == 0);
        return count == 0 && neverChecked ? "not checked" : number(count);
    }

    private void appendCopies() {
        text.append(" The sources received %s writes. The drills killed `sync` %s times, %s of them during a full copy."
                .formatted(sum(drills, "writes"), sum(drills, "kills"), sum(drills, "killsInFullCopy")));
        appendHeader("Check", List.of("Examined", "Found"));
        grouped("findings", "label")
                .forEach((check, findings) ->
                        row(capitalised(check), List.of(sum(findings, "judged"), sum(findings, "found"))));
    }

    private void appendFaults() {
        Map<String, Integer> faults = new TreeMap<>();
        for (String field : List.of("faults", "databaseFaults", "podFaults")) {
            grouped(field, "kind").forEach((kind, each) -> faults.merge(kind, each.size(), Integer::sum));
        }
        text.append(faults.entrySet().stream()
                .map(fault -> "`" + fault.getKey() + "` " + fault.getValue())
                .collect(Collectors.joining(", ", "\n\nFaults: ", ".\n")));
    }

    private Map<String, List<JsonNode>> grouped(String field, String by) {
        return drills.stream()
                .flatMap(drill -> drill.path(field).valueStream())
                .collect(Collectors.groupingBy(
                        each -> each.required(by).asString(), LinkedHashMap::new, Collectors.toList()));
    }

    private void appendHeader(String firstTitle, List<String> columns) {
        text.append('\n');
        row(firstTitle, columns);
        text.append("\n|").append("---|".repeat(1 + columns.size()));
    }

    private void row(String name, Map<String, List<JsonNode>> subjects, String field) {
        row(name, subjects, subject -> subject.required(field).asLong());
    }

    private void row(String name, Map<String, List<JsonNode>> subjects, ToLongFunction<JsonNode> figure) {
        row(
                name,
                subjects.values(),
                results -> number(results.stream().mapToLong(figure).sum()));
    }

    private <T> void row(String name, Collection<T> columns, Function<T, String> cell) {
        row(name, columns.stream().map(cell).toList());
    }

    private void row(String name, List<String> cells) {
        text.append("\n| " + name + " | " + String.join(" | ", cells) + " |");
    }

    private static String verdict(JsonNode result) {
        return result.required("verdict").asString();
    }

    private static String sum(List<JsonNode> results, String field) {
        return number(results.stream()
                .mapToLong(result -> result.required(field).asLong())
                .sum());
    }

    private static String number(long number) {
        return format("%,d", number);
    }

    private static String capitalised(String words) {
        return Character.toUpperCase(words.charAt(0)) + words.substring(1);
    }
}
