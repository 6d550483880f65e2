package dev.lockstep.drill.internal.network;

import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.cluster.SlotHash;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A Sentinel group or a cluster that loses power as a whole, and never fails over.
 *
 * @param firstSlots the first slot of each primary
 */
record Site(String uri, List<Integer> firstSlots, List<Server> primaries, List<Server> replicas) {

    /** A script, so that it sees one state of a server that sync still writes to. */
    private static final String READ_ALL = """
            local result = {}
            for _, key in ipairs(redis.call('KEYS', '*')) do
              local type = redis.call('TYPE', key).ok
              local value = type == 'string' and redis.call('GET', key)
                or type == 'list' and table.concat(redis.call('LRANGE', key, 0, -1), ',')
                or redis.sha1hex(redis.call('DUMP', key))
              table.insert(result, {key, value, redis.call('PEXPIRETIME', key)})
            end
            return result
            """;

    /** @param expireAtMillis -1 if the key does not expire */
    record Value(String text, long expireAtMillis) {}

    static Site sentinel(Network network, String name) throws InterruptedException {
        SentinelGroup group = new SentinelGroup(network, name, System.nanoTime());
        group.recover();
        return new Site(group.uri(), List.of(0), List.of(group.primary()), group.servers.subList(1, 3));
    }

    /** Each shard has one replica. */
    static Site cluster(Network network, String name, List<Integer> firstSlots) throws InterruptedException {
        int shards = firstSlots.size();
        List<Server> servers = new ArrayList<>();
        for (int i = 1; i <= 2 * shards; i++) {
            Server server = new Server(network.addHost(name + i), false).startWith("cluster-enabled yes\n");
            server.redis().clusterSetConfigEpoch(i);
            for (Server other : servers) {
                server.redis().clusterMeet(other.host.ip, 6379);
            }
            servers.add(server);
        }
        String uri = "redis-cluster://:" + Network.PASSWORD + "@"
                + servers.stream().map(server -> server.host.ip + ":6379").collect(Collectors.joining(","));
        Site site = new Site(uri, firstSlots, servers.subList(0, shards), servers.subList(shards, 2 * shards));
        for (int shard = 0; shard < shards; shard++) {
            Server primary = site.primaries.get(shard);
            Server replica = site.replicas.get(shard);
            Network.run("redis-cli -e -h %s -a %s cluster addslotsrange %d %d"
                    .formatted(primary.host.ip, Network.PASSWORD, firstSlots.get(shard), site.lastSlot(shard)));
            String id = primary.redis().clusterMyId();
            Network.WAITER.await(
                    () -> replica.redis().clusterReplicate(id).equals("OK"),
                    Network.START_TIMEOUT,
                    replica.host + " knows its primary");
        }
        site.awaitHealthy();
        return site;
    }

    boolean isCluster() {
        return primaries.size() > 1;
    }

    int lastSlot(int shard) {
        return (shard + 1 < firstSlots.size() ? firstSlots.get(shard + 1) : SlotHash.SLOT_COUNT) - 1;
    }

    Server primaryOf(String key) {
        int slot = SlotHash.getSlot(key);
        return primaries.get(
                (int) firstSlots.stream().filter(first -> first <= slot).count() - 1);
    }

    List<Server> servers() {
        return Stream.concat(primaries.stream(), replicas.stream()).toList();
    }

    List<Host> hosts() {
        return servers().stream().map(server -> server.host).toList();
    }

    /** Makes the primaries keep their data through a power loss. */
    void persist() {
        for (Server primary : primaries) {
            primary.redis().configSet("appendonly", "yes");
            primary.redis().configRewrite();
        }
    }

    void reboot() throws InterruptedException {
        for (Server server : servers()) {
            server.reboot();
        }
        awaitHealthy();
    }

    private void awaitHealthy() throws InterruptedException {
        Network.WAITER.await(
                () -> replicas.stream().allMatch(Site::isReplicating)
                        && (!isCluster() || servers().stream().allMatch(this::knowsCluster)),
                Network.START_TIMEOUT,
                hosts() + " are healthy");
    }

    private static boolean isReplicating(Server replica) {
        return Server.field(replica.redis().info("replication"), "master_link_status")
                .equals("up");
    }

    private boolean knowsCluster(Server server) {
        return Server.field(server.redis().clusterInfo(), "cluster_state").equals("ok")
                && server.redis()
                                .clusterNodes()
                                .lines()
                                .filter(node -> node.contains("slave "))
                                .count()
                        == replicas.size();
    }

    /** All keys of the primaries. */
    Map<String, Value> read() {
        Map<String, Value> keys = new HashMap<>();
        for (Server primary : primaries) {
            List<List<Object>> rows = primary.redis().eval(READ_ALL, ScriptOutputType.MULTI);
            for (List<Object> row : rows) {
                if (!row.isEmpty()) {
                    keys.put((String) row.get(0), new Value((String) row.get(1), (Long) row.get(2)));
                }
            }
        }
        return keys;
    }

    /** Also counts the writes that left no trace. */
    long countWrites() {
        return primaries.stream()
                .map(primary -> Server.field(primary.redis().info("persistence"), "rdb_changes_since_last_save"))
                .mapToLong(Long::parseLong)
                .sum();
    }
}
