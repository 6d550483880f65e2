package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The setting values that the servers of one shard should have, and the fix texts that apply them. All health check rules use these, so
 * that no suggested fix undoes another.
 */
record RecommendedSettings(ShardServers shard) {

    static final String MIN_REPLICAS_TO_WRITE = "min-replicas-to-write";
    static final String APPENDONLY = "appendonly";
    static final Message MIN_REPLICAS_CAVEAT = Message.of("doctor.setting.min-replicas");

    /**
     * The settings whose commands are opt-in, each with its caveat. This includes appendonly: unless the change is
     * also persisted, it would end the finding but not the danger.
     */
    private static final Map<String, Message> CAVEAT_BY_SETTING = Map.of(
            APPENDONLY,
            Message.of("doctor.setting.appendonly"),
            MIN_REPLICAS_TO_WRITE,
            MIN_REPLICAS_CAVEAT,
            "maxmemory-policy",
            Message.of("doctor.setting.maxmemory-policy"));

    /** The recommended value of a setting that should be the same on all servers of the shard; usually the primary's value. */
    String valueFor(String name, Server server) {
        Server reference = shard.all().findFirst().orElse(server);
        if (name.equals(APPENDONLY)) { // never recommend turning an AOF off
            boolean anyUsesAof = shard.all().anyMatch(each -> each.settings().is(APPENDONLY, "yes"));
            return anyUsesAof
                            || (hasNoPersistence(reference)
                                    && !reference.onlineReplicas().isEmpty())
                    ? "yes"
                    : "no";
        }
        return matching(name, reference.settings().text(name), server);
    }

    /** The value for this server that goes with the primary's value. */
    private String matching(String name, String primaryValue, Server server) {
        Server reference = shard.all().findFirst().orElse(server);
        if (name.equals(MIN_REPLICAS_TO_WRITE) && reference.isPrimary()) {
            // The successor of a dead primary has one replica fewer.
            long availableReplicas = Math.max(0, reference.goodReplicas() - (server.equals(reference) ? 0 : 1));
            long wanted = primaryValue.matches("\\d{1,18}") ? Long.parseLong(primaryValue) : 0;
            return Long.toString(Math.min(wanted, availableReplicas));
        }
        return primaryValue;
    }

    static boolean hasNoPersistence(Server server) {
        return server.settings().is("save", "") && server.settings().is(APPENDONLY, "no");
    }

    /** The CONFIG SET commands for the servers that differ from the recommended value; empty if none does. */
    FixText fixFor(String name) {
        FixText lines = commands(
                shard.all().filter(server -> server.settings().has(name)), name, server -> valueFor(name, server));
        Message caveat = CAVEAT_BY_SETTING.get(name);
        return caveat == null ? lines : FixText.ofOptIn(caveat, lines);
    }

    /** The CONFIG SET commands that change a setting on the primary, and on the other servers to match. */
    FixText changeTo(String name, String value) {
        return commands(shard.all(), name, server -> matching(name, value, server));
    }

    private static FixText commands(Stream<Server> servers, String name, Function<Server, String> value) {
        return servers.filter(server -> !server.settings().is(name, value.apply(server)))
                .map(server -> server.configSetFix(name, value.apply(server)))
                .collect(FixText.joining());
    }

    /** The primary's maxmemory, or twice that if it is used up; {@code Long.MAX_VALUE} for no limit. */
    private long recommendedMaxMemoryBytes() {
        Server primary = shard.primary();
        WriteCheck check = primary == null ? null : new WriteCheck(primary, this);
        return check != null && check.isNearlyFull()
                ? 2 * Math.max(check.maxMemoryBytes(), check.usedBytes())
                : shard.all().findFirst().map(Server::maxMemoryBytes).orElse(Long.MAX_VALUE);
    }

    /** An opt-in fix, since a machine may lack the memory for a higher limit, and the data may not fit into a lower one. */
    FixText maxMemoryFix() {
        long wantedBytes = recommendedMaxMemoryBytes();
        boolean unlimited = wantedBytes == Long.MAX_VALUE;
        return FixText.ofOptIn(
                unlimited
                        ? Message.of("doctor.setting.maxmemory.unlimited")
                        : Message.of("doctor.setting.maxmemory", Server.formatBytes(wantedBytes)),
                shard.all()
                        .filter(server -> server.info().has("maxmemory")
                                || server.settings().has("maxmemory"))
                        .filter(server -> server.maxMemoryBytes() != wantedBytes)
                        .map(server -> server.configSetFix("maxmemory", unlimited ? "0" : Long.toString(wantedBytes)))
                        .collect(FixText.joining()));
    }
}
