package dev.lockstep.drill;

/** The labels that people see for the checks of a sync drill, whose names are fixed because the JSON contains them. */
final class CheckLabels {
    private static final String OTHER_MODE = "copiers that went another way than key by key, ";

    private CheckLabels() {}

    /** The label for the target of a fault, whose name the JSON contains too. */
    static String ofTarget(String name) {
        return name.replace("the copier", "the sync process")
                .replace(" and its spool", " and its spool directory")
                .replaceAll("member (\\d+)/(\\d+)", "sync process $1 of $2");
    }

    static String of(String name) {
        return switch (name) {
            case "in step at the end" -> "target still lagging at the end";
            case "copiers that gave up" -> "unexpected exits of the sync process";
            case "copies that did not become live under load" -> "timeouts waiting for the live phase under load";
            case "keys that an empty source took from the target" ->
                "target keys lost after the source restarted empty";
            case "faults of the cut-over by order" -> "cut-over errors";
            case "restarted copiers that ignored the mark of the cut-over" ->
                "sync processes that resumed copying after the cut-over";
            case "keys that differ, read type by type" -> "mismatched keys (type-aware comparison)";
            case "keys that differ for lockstep verify" -> "mismatched keys (lockstep verify)";
            case "elements that are there twice" -> "duplicate list elements";
            case "elements pushed that are not there exactly once" -> "pushed elements not present exactly once";
            case "elements that a list of the target had twice at some time" ->
                "duplicate list elements seen during the copy";
            case "counters that have not grown by what was acknowledged" ->
                "counters that do not match the acknowledged increments";
            case "changes of databases that the target missed" ->
                "FLUSHDB, SWAPDB or related writes missing from the target";
            case "values read at the target that the source did not have" ->
                "values read from the target that the source never had";
            case "thawed members that did not give way to their successor" ->
                "paused sync processes that did not exit after being replaced";
            case OTHER_MODE + "told by CLIENT TRACKING" -> "sync processes that failed to fall back to CLIENT TRACKING";
            case OTHER_MODE + "told by keyspace events" ->
                "sync processes that failed to fall back to keyspace notifications";
            case OTHER_MODE + "in rounds" -> "sync processes that failed to fall back to periodic scans";
            default -> name.replace("renewed keys that differ", "mismatched keys with a renewed TTL");
        };
    }
}
