package dev.lockstep.doctor;

import static dev.lockstep.doctor.RecommendedSettings.MIN_REPLICAS_TO_WRITE;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.Keyspace;
import dev.lockstep.topology.internal.ShellText;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Determines from a server's INFO and settings whether it would reject writes as a primary, and suggests fixes. No write is attempted.
 *
 * @param recommended the values that all servers of the shard should have, with the commands that set them
 */
record WriteCheck(Server server, RecommendedSettings recommended) {

    static final Message LOADING_FIX = Message.of("doctor.loading.fix");

    private static final String STOP_WRITES_SETTING = "stop-writes-on-bgsave-error";
    private static final String SAVE_SETTING = "save";
    // only present if min-replicas-to-write is set
    private static final String GOOD_REPLICAS = "min_slaves_good_slaves";
    private static final String RDB_STATUS = "rdb_last_bgsave_status";
    private static final String AOF_WRITE_STATUS = "aof_last_write_status";
    private static final String AOF_REWRITE_STATUS = "aof_last_bgrewrite_status";

    /**
     * One reason why writes are rejected, with its fix.
     *
     * @param error a description that starts with the Redis error code, such as {@code OOM}
     */
    record Refusal(Message error, FixText fix) {}

    /** The settings that are needed besides this INFO to determine whether writes are accepted; usually none. */
    static List<String> settingsNeededFor(Fields info) {
        List<String> names = new ArrayList<>();
        if (!info.text(GOOD_REPLICAS).isEmpty()) {
            names.add(MIN_REPLICAS_TO_WRITE);
        }
        if (info.is(RDB_STATUS, "err")) {
            names.addAll(List.of(STOP_WRITES_SETTING, SAVE_SETTING));
        }
        return names;
    }

    /** The reasons why the server rejects writes; empty if it accepts them. */
    List<Refusal> refusals() {
        Fields info = server.info();
        List<Refusal> refusals = new ArrayList<>();
        long good = info.number(GOOD_REPLICAS, Long.MAX_VALUE);
        long needed = server.settings().number(MIN_REPLICAS_TO_WRITE, 1);
        if (good < needed) {
            FixText lowerMinimumFix = recommended.fixFor(MIN_REPLICAS_TO_WRITE); // empty if the settings are unknown
            refusals.add(new Refusal(
                    Message.of("doctor.writes-refused.noreplicas", good, needed),
                    FixText.of(Message.of("doctor.writes-refused.noreplicas.fix"))
                            .add(lowerMinimumFix)
                            .addOptIn(
                                    RecommendedSettings.MIN_REPLICAS_CAVEAT,
                                    lowerMinimumFix.isEmpty()
                                            ? server.configSetFix(MIN_REPLICAS_TO_WRITE, Long.toString(good))
                                            : new FixText())));
        }
        if (cannotEvict() && usedBytes() > maxMemoryBytes()) {
            refusals.add(new Refusal(
                    Message.of(
                            "doctor.writes-refused.oom",
                            Server.formatBytes(maxMemoryBytes()),
                            info.text("maxmemory_policy")),
                    memoryFix()));
        }
        if (isBlockedByRdbError()) {
            refusals.add(new Refusal(
                    Message.of("doctor.writes-refused.rdb", RDB_STATUS),
                    new FixText()
                            .add(failedSaveFix())
                            .addOptIn(
                                    Message.of("doctor.writes-refused.rdb.ignore"),
                                    server.cliCommand("CONFIG SET " + STOP_WRITES_SETTING + " no"))));
        }
        if (isBlockedByAofError()) {
            refusals.add(new Refusal(Message.of("doctor.writes-refused.aof", AOF_WRITE_STATUS), failedSaveFix()));
        }
        if (info.is("loading", "1")) {
            refusals.add(new Refusal(Message.of("doctor.writes-refused.loading"), FixText.of(LOADING_FIX)));
        }
        return refusals;
    }

    /** What to do about a failed save. */
    FixText failedSaveFix() {
        String folder = server.settings().text("dir");
        boolean aofFailed =
                server.info().is(AOF_WRITE_STATUS, "err") || server.info().is(AOF_REWRITE_STATUS, "err");
        return FixText.of(Message.of(
                        "doctor.save-failed.fix",
                        folder.isEmpty() ? Message.of("doctor.save-failed.directory") : ShellText.oneLine(folder)))
                .addCommands(server.info().is(RDB_STATUS, "err") ? server.cliCommand("BGSAVE SCHEDULE") : "")
                .addCommands(aofFailed ? server.cliCommand("BGREWRITEAOF") : "");
    }

    /** The INFO fields that report a persistence error which is not known to block writes. */
    List<String> nonBlockingSaveFailures() {
        return Stream.of(RDB_STATUS, AOF_WRITE_STATUS, AOF_REWRITE_STATUS)
                .filter(field -> server.info().is(field, "err"))
                .filter(field -> !server.isPrimary() || !isBlockedBy(field))
                .toList();
    }

    private boolean isBlockedBy(String field) {
        return (field.equals(RDB_STATUS) && isBlockedByRdbError())
                || (field.equals(AOF_WRITE_STATUS) && isBlockedByAofError());
    }

    private boolean isBlockedByRdbError() {
        return server.info().is(RDB_STATUS, "err")
                && server.settings().is(STOP_WRITES_SETTING, "yes")
                && !server.settings().text(SAVE_SETTING).isEmpty();
    }

    private boolean isBlockedByAofError() {
        return server.info().is("aof_enabled", "1") && server.info().is(AOF_WRITE_STATUS, "err");
    }

    /** The memory that counts towards maxmemory, which excludes replica buffers. */
    long usedBytes() {
        return server.info().number("used_memory", 0) - server.info().number("mem_not_counted_for_evict", 0);
    }

    /** 0 means no limit. */
    long maxMemoryBytes() {
        return server.info().number("maxmemory", 0);
    }

    boolean isNearlyFull() {
        return cannotEvict() && usedBytes() > maxMemoryBytes() / 10 * 9;
    }

    /** Whether it has a memory limit, and would evict nothing on reaching it. */
    boolean cannotEvict() {
        String policy = server.info().text("maxmemory_policy");
        return maxMemoryBytes() > 0
                && (policy.equals("noeviction") || (policy.startsWith("volatile-") && !hasKeysThatExpire()));
    }

    private boolean hasKeysThatExpire() {
        return Keyspace.of(server.info().values()).stream().anyMatch(database -> database.expires() > 0);
    }

    FixText memoryFix() {
        return FixText.of(Message.of("doctor.memory.fix"))
                .add(recommended.maxMemoryFix())
                .addOptIn(Message.of("doctor.memory.evict"), recommended.changeTo("maxmemory-policy", "allkeys-lru"));
    }
}
