package dev.lockstep.topology.internal.decide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Where the nodes of a Redis Cluster are reached: by what CLUSTER NODES and CLUSTER SLOTS of 7.0, 8.0 and Valkey 9 say. */
class PreferredHostsTest {

    private static final String A = "a".repeat(40);
    private static final String B = "b".repeat(40);
    private static final NodeAddress ASKED = new NodeAddress("outside", 7001);
    private static final String MAP = A + " 10.0.0.1:7001@17001,redis-a.example myself,master - 0 0 1 connected 0-9\n"
            + B + " 10.0.0.2:7002@17002,redis-b.example master - 0 0 2 connected 10-19\n";

    private static List<Object> range(int first, int last, Object... nodes) {
        List<Object> range = new ArrayList<>(List.of((long) first, (long) last));
        range.addAll(List.of(nodes));
        return range;
    }

    private static List<Object> node(@Nullable String host, long port, String id, String... more) {
        return Arrays.asList(host, port, id, List.of((Object[]) more));
    }

    private static List<String> reached(String map, UnaryOperator<NodeAddress> translation, Object... ranges) {
        return ClusterNodes.parse(map)
                .withReachableAddresses(PreferredHosts.parse(List.of(ranges)), ASKED, translation)
                .nodes()
                .stream()
                .map(node -> node.address() + " " + node.alias())
                .toList();
    }

    private static List<String> reached(String map, Object... ranges) {
        return reached(map, UnaryOperator.identity(), ranges);
    }

    @Test
    void by_their_ip_addresses_if_the_cluster_prefers_them() {
        assertThat(reached(
                        MAP,
                        range(0, 9, node("10.0.0.1", 7001, A, "hostname", "redis-a.example")),
                        range(10, 19, node("10.0.0.2", 7002, B, "hostname", "redis-b.example"))))
                .containsExactly("10.0.0.1:7001 redis-a.example:7001", "10.0.0.2:7002 redis-b.example:7002");
    }

    @Test
    void by_their_names_if_the_cluster_prefers_them_also_a_node_without_slots() {
        assertThat(reached(MAP, range(0, 9, node("redis-a.example", 7001, A, "ip", "10.0.0.1"))))
                .containsExactly("redis-a.example:7001 10.0.0.1:7001", "redis-b.example:7002 10.0.0.2:7002");
    }

    @Test
    void by_its_ip_address_if_a_node_has_announced_no_name() {
        assertThat(reached(
                        MAP.replace(",redis-b.example", ""),
                        range(0, 9, node("redis-a.example", 7001, A, "ip", "10.0.0.1")),
                        range(10, 19, node("?", 7002, B, "ip", "10.0.0.2"))))
                .containsExactly("redis-a.example:7001 10.0.0.1:7001", "10.0.0.2:7002 null");
    }

    @Test
    void beside_the_teller_if_the_cluster_tells_no_host() {
        Object[] slots = {range(0, 9, node(null, 7001, A, "ip", "10.0.0.1"))};

        assertThat(reached(MAP, slots)).containsExactly("outside:7001 10.0.0.1:7001", "outside:7002 10.0.0.2:7002");
        assertThat(reached(MAP.replace("7002", "7001"), slots))
                .as("each on a host of its own")
                .containsExactly("outside:7001 10.0.0.1:7001", "10.0.0.2:7001 redis-b.example:7001");
    }

    @Test
    void as_it_was_translated_by_who_knows_their_ip_addresses() {
        UnaryOperator<NodeAddress> translation =
                address -> address.host().startsWith("10.") ? new NodeAddress("127.0.0.1", address.port()) : address;

        assertThat(reached(MAP, translation, range(0, 9, node("redis-a.example", 7001, A, "ip", "10.0.0.1"))))
                .containsExactly("127.0.0.1:7001 redis-a.example:7001", "127.0.0.1:7002 redis-b.example:7002");
    }

    @Test
    void a_reply_in_another_form_tells_nothing() {
        assertThat(PreferredHosts.parse(List.of()).isEmpty()).isTrue();
        assertThat(PreferredHosts.parse(List.of("x", List.of(1L), range(0, 1, List.of("host", 1L))))
                        .isEmpty())
                .isTrue();
    }
}
