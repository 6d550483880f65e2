package dev.lockstep.doctor;

import java.util.List;
import java.util.stream.Collectors;

/** The values that the servers of one shard should have. All rules take them from here, so that no cure undoes another one. */
record TargetSettings(ShardServers shard) {

    static final String NEEDED_REPLICAS = "min-replicas-to-write";
    static final String APPENDS = "appendonly";

    /** The target value of a setting in which the servers should be alike; usually the primary's. */
    String of(String name, Server server) {
        Server model = shard.all().findFirst().orElse(server);
        if (name.equals(APPENDS)) { // no cure takes a server's file away
            boolean any = shard.all().anyMatch(each -> each.settings().is(APPENDS, "yes"));
            return any || (keepsNothing(model) && !model.attached().isEmpty()) ? "yes" : "no";
        }
        if (name.equals(NEEDED_REPLICAS) && model.isPrimary()) {
            // The successor of a dead primary has one replica fewer.
            long there = Math.max(0, model.goodReplicas() - (server.equals(model) ? 0 : 1));
            return Long.toString(Math.min(model.settings().number(name, 0), there));
        }
        return model.settings().text(name);
    }

    static boolean keepsNothing(Server server) {
        return server.settings().is("save", "") && server.settings().is(APPENDS, "no");
    }

    /** The lines for the servers that have another value; empty if none has. */
    String set(String name) {
        return shard.all()
                .filter(server -> server.settings().values().containsKey(name)
                        && !server.settings().is(name, of(name, server)))
                .map(server -> server.set(name, of(name, server)))
                .collect(Collectors.joining("\n"));
    }

    /** The largest maxmemory, or twice the primary's if that is used up; {@code Long.MAX_VALUE} for no limit. */
    private long memory() {
        long most = shard.all().mapToLong(TargetSettings::limit).max().orElse(Long.MAX_VALUE);
        Server primary = shard.primary();
        WriteCheck check = primary == null ? null : new WriteCheck(primary, this);
        return check != null && check.isNearlyFull() ? Math.max(most, 2 * Math.max(check.most(), check.used())) : most;
    }

    static long limit(Server server) {
        long most = server.settings().number("maxmemory", server.info().number("maxmemory", 0));
        return most == 0 ? Long.MAX_VALUE : most;
    }

    /** The lines for the servers that have less memory, with what that costs. */
    String moreMemory() {
        long wanted = memory();
        List<String> lines = shard.all()
                .filter(server -> limit(server) < wanted)
                .map(server -> server.set("maxmemory", wanted == Long.MAX_VALUE ? "0" : Long.toString(wanted)))
                .toList();
        return "Make sure that each machine has "
                + (wanted == Long.MAX_VALUE
                        ? "room for all data, since this lifts the limit"
                        : Server.bytes(wanted) + " for it")
                + ":\n" + String.join("\n", lines);
    }
}
