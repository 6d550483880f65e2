package dev.lockstep.doctor;

import java.util.Map;

/** The values that the servers of one shard should have. All rules take them from here, so that no cure undoes another one. */
record TargetSettings(ShardServers shard) {

    static final String NEEDED_REPLICAS = "min-replicas-to-write";
    static final String APPENDS = "appendonly";
    static final String OTHER_NEED =
            "To change how many replicas a write needs, also after missing ones are back. With fewer, a failure loses more; with more, writes are refused sooner";

    /**
     * The settings that only a person may change, each with what is at stake. Unless it is kept, appendonly would end the finding and
     * leave the danger.
     */
    private static final Map<String, String> CHOICES = Map.of(
            APPENDS,
            "Each line waits until the append-only file is whole. If it does not end, press Ctrl-C and read the log. To turn that file"
                    + " on, which a restart ignores unless you also keep the change as said below",
            NEEDED_REPLICAS,
            OTHER_NEED,
            "maxmemory-policy",
            "To change whether these servers delete keys or refuse writes when their memory is full");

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
    Cure set(String name) {
        Cure lines = shard.all()
                .filter(server -> server.settings().values().containsKey(name)
                        && !server.settings().is(name, of(name, server)))
                .map(server -> server.set(name, of(name, server)))
                .collect(Cure.joining());
        String cost = CHOICES.get(name);
        return cost == null ? lines : Cure.ofChoice(cost, lines);
    }

    /** The primary's maxmemory, or twice that if it is used up; {@code Long.MAX_VALUE} for no limit. */
    private long memory() {
        Server primary = shard.primary();
        WriteCheck check = primary == null ? null : new WriteCheck(primary, this);
        return check != null && check.isNearlyFull()
                ? 2 * Math.max(check.most(), check.used())
                : shard.all().findFirst().map(TargetSettings::limit).orElse(Long.MAX_VALUE);
    }

    static long limit(Server server) {
        long most = server.settings().number("maxmemory", server.info().number("maxmemory", 0));
        return most == 0 ? Long.MAX_VALUE : most;
    }

    /** A choice, since a machine may lack the memory for a higher limit, and the data may not fit into a lower one. */
    Cure sameMemory() {
        long wanted = memory();
        boolean none = wanted == Long.MAX_VALUE;
        return Cure.ofChoice(
                none
                        ? "If each machine has room for all data, to lift the limit, as on the primary"
                        : "If each machine has " + Server.bytes(wanted)
                                + " for it, and the data needs no more, to give all servers that limit",
                shard.all()
                        .filter(server -> server.info().values().containsKey("maxmemory")
                                || server.settings().values().containsKey("maxmemory"))
                        .filter(server -> limit(server) != wanted)
                        .map(server -> server.set("maxmemory", none ? "0" : Long.toString(wanted)))
                        .collect(Cure.joining()));
    }
}
