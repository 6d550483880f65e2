package dev.lockstep.doctor;

import static dev.lockstep.doctor.TargetSettings.NEEDED_REPLICAS;

import dev.lockstep.topology.internal.Keyspace;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Whether a server takes writes as a primary, according to its INFO and settings: no write is tried. */
record WriteCheck(Server server, TargetSettings targets) {

    static final String AWAIT_LOADING = "Wait until it has read it";
    static final String EVICT = "Or, if it is only a cache, let it delete any key to make room";

    private static final String STOPS_WITHOUT_SAVES = "stop-writes-on-bgsave-error";
    private static final String SAVES = "save";
    private static final String GOOD_REPLICAS = "min_slaves_good_slaves"; // only there if some are needed
    private static final String SNAPSHOT = "rdb_last_bgsave_status";
    private static final String APPENDED = "aof_last_write_status";
    private static final String REWRITTEN = "aof_last_bgrewrite_status";

    /**
     * Why writes are refused.
     *
     * @param error begins with the first word of the error that callers get
     */
    record Refusal(String error, Cure cure) {}

    /** The settings without which an INFO does not say whether writes are taken; none if all is well. */
    static List<String> undecided(Fields info) {
        List<String> names = new ArrayList<>();
        if (!info.text(GOOD_REPLICAS).isEmpty()) {
            names.add(NEEDED_REPLICAS);
        }
        if (info.is(SNAPSHOT, "err")) {
            names.addAll(List.of(STOPS_WITHOUT_SAVES, SAVES));
        }
        return names;
    }

    /** Empty if it takes writes. */
    List<Refusal> refusals() {
        Fields info = server.info();
        List<Refusal> refusals = new ArrayList<>();
        long good = info.number(GOOD_REPLICAS, Long.MAX_VALUE);
        long needed = server.settings().number(NEEDED_REPLICAS, 1);
        if (good < needed) {
            Cure fewer = targets.set(NEEDED_REPLICAS); // empty if the settings are unknown
            refusals.add(new Refusal(
                    "NOREPLICAS: " + good + " replicas are in step, and " + NEEDED_REPLICAS + " is " + needed,
                    new Cure()
                            .then("Bring the replicas back")
                            .then(fewer)
                            .choice(
                                    TargetSettings.OTHER_NEED,
                                    fewer.isEmpty() ? server.set(NEEDED_REPLICAS, Long.toString(good)) : new Cure())));
        }
        if (evictsNothing() && used() > most()) {
            refusals.add(new Refusal(
                    "OOM: its memory is full (maxmemory is " + Server.bytes(most()) + "), and "
                            + info.text("maxmemory_policy") + " lets it evict nothing",
                    moreMemory()));
        }
        if (stopsWithoutSaves()) {
            refusals.add(new Refusal(
                    "MISCONF: its last save to disk failed (" + SNAPSHOT + ":err)",
                    new Cure()
                            .then(saveAgain())
                            .choice(
                                    "Or let it accept writes that a restart will lose",
                                    server.line("CONFIG SET " + STOPS_WITHOUT_SAVES + " no"))));
        }
        if (stopsWithoutAppending()) {
            refusals.add(new Refusal(
                    "MISCONF: it cannot write its append-only file (" + APPENDED + ":err)", Cure.of(saveAgain())));
        }
        if (info.is("loading", "1")) {
            refusals.add(new Refusal("LOADING: it is reading its data from disk", Cure.of(AWAIT_LOADING)));
        }
        return refusals;
    }

    /** What to do about a failed save. */
    String saveAgain() {
        String folder = server.settings().text("dir");
        boolean appends = server.info().is(APPENDED, "err") || server.info().is(REWRITTEN, "err");
        return new Cure()
                .then(
                        "Repair that on its machine. Its log says why: mostly "
                                + (folder.isEmpty() ? "its folder" : Cure.words(folder))
                                + " is full or may not be written to, or the server may not reserve memory (vm.overcommit_memory=1). Then:")
                .then(server.info().is(SNAPSHOT, "err") ? server.line("BGSAVE SCHEDULE") : "")
                .then(appends ? server.line("BGREWRITEAOF") : "")
                .toString();
    }

    /** What it could not save, by the fields of its INFO, though nothing says that it refuses writes for it. */
    List<String> unsaved() {
        return Stream.of(SNAPSHOT, APPENDED, REWRITTEN)
                .filter(field -> server.info().is(field, "err"))
                .filter(field -> !server.isPrimary() || !stopsWithout(field))
                .toList();
    }

    private boolean stopsWithout(String field) {
        return (field.equals(SNAPSHOT) && stopsWithoutSaves()) || (field.equals(APPENDED) && stopsWithoutAppending());
    }

    private boolean stopsWithoutSaves() {
        return server.info().is(SNAPSHOT, "err")
                && server.settings().is(STOPS_WITHOUT_SAVES, "yes")
                && !server.settings().text(SAVES).isEmpty();
    }

    private boolean stopsWithoutAppending() {
        return server.info().is("aof_enabled", "1") && server.info().is(APPENDED, "err");
    }

    /** The memory that counts; buffers of replicas do not. */
    long used() {
        return server.info().number("used_memory", 0) - server.info().number("mem_not_counted_for_evict", 0);
    }

    /** The memory that it may use; 0 for all. */
    long most() {
        return server.info().number("maxmemory", 0);
    }

    boolean isNearlyFull() {
        return evictsNothing() && used() > most() / 10 * 9;
    }

    /** Whether it may use so much memory and no more, and would not make room by itself. */
    boolean evictsNothing() {
        String policy = server.info().text("maxmemory_policy");
        return most() > 0 && (policy.equals("noeviction") || (policy.startsWith("volatile-") && !hasKeysThatExpire()));
    }

    private boolean hasKeysThatExpire() {
        return Keyspace.of(server.info().values()).stream().anyMatch(database -> database.expires() > 0);
    }

    Cure moreMemory() {
        return new Cure().then(targets.sameMemory()).choice(EVICT, server.set("maxmemory-policy", "allkeys-lru"));
    }
}
