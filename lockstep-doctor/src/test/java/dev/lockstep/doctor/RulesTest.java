package dev.lockstep.doctor;

import static dev.lockstep.doctor.Given.info;
import static dev.lockstep.doctor.Given.settings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.lockstep.topology.SlotRange;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What the rules make of facts that are hard to bring about on a server, and of those that are well. */
class RulesTest {

    private static Given group(Fields info, Fields settings) {
        return Given.group().primary(info, settings).replica(info(), settings());
    }

    @Test
    void a_primary_that_loads_its_data_is_said_to() {
        Given given = Given.group().replica(info("role", "master", "loading", "1"), settings());
        assertThat(given.seen()).contains("primary 10.0.0.2:6379 is loading its dataset");
        assertThat(given.cure("no-primary")).startsWith("Wait");
    }

    @Test
    void a_group_that_is_well_has_no_findings_but_notes() {
        assertThat(group(info(), settings())
                        .sentinel("")
                        .sentinel("")
                        .sentinel("")
                        .findings())
                .isEmpty();
    }

    @Test
    void a_replica_that_flushes_before_a_full_copy_may_drop_keys() {
        Given given = Given.group()
                .primary(info(), settings())
                .replica(info(), settings("repl-diskless-load", "flush-before-load"));
        assertThat(given.findings()).containsExactly("WARN replica-drops-keys");
        assertThat(given.cure("replica-drops-keys")).contains("repl-diskless-load disabled");
    }

    @Test
    void what_a_death_would_cost_is_always_told() {
        ObservedFacts facts = group(info(), settings()).facts();
        assertThat(Rule.evaluate(Rule.all(), facts))
                .filteredOn(finding -> finding.code().equals("loss-now"))
                .singleElement()
                .satisfies(finding -> assertThat(finding.seen()).contains("10.0.0.2:6379 lags by 100 bytes"));
    }

    @Test
    void whoever_restarts_an_empty_primary_makes_it_an_error() {
        Fields nothingKept = settings("save", "", "appendonly", "no");
        Given given = Given.group().replica(info(), nothingKept);
        assertThat(given.primary(info(), nothingKept).findings()).containsExactly("WARN empty-restart");
        assertThat(given.primary(info("process_supervised", "systemd"), nothingKept)
                        .findings())
                .containsExactly("ERROR empty-restart");
        assertThat(given.primary(info("process_id", "1"), nothingKept).findings())
                .containsExactly("ERROR empty-restart");
    }

    @Test
    void snapshots_without_an_aof_are_a_note() {
        Fields defaults = settings("save", "3600 1", "appendonly", "no");
        Given given = Given.group().replica(info(), defaults).primary(info(), defaults);

        assertThat(given.findings()).isEmpty();
        assertThat(given.cure("stale-restart")).startsWith("Enable the AOF").contains("CONFIG SET appendonly yes");
    }

    @Test
    void sentinels_that_know_too_few_peers_are_a_note() {
        Given given = Given.group()
                .replica(info(), settings())
                .primary(info(), settings())
                .withRunIds();
        for (int i = 0; i < 3; i++) {
            given.sentinel("", "10.0.0.1", "master", null, 1);
        }

        assertThat(given.cure("few-sentinels")).contains("SENTINEL MYID");
    }

    @Test
    void a_typo_on_one_of_two_reachable_sentinels_does_not_spread() {
        Given given = Given.group()
                .replica(info(), settings())
                .primary(info(), settings())
                .sentinel("", "quorum", "1", "down-after-milliseconds", "500")
                .sentinel("", "quorum", "2", "down-after-milliseconds", "30000");

        assertThat(given.cure("sentinel-settings-differ"))
                .startsWith("Set quorum to 2")
                .contains("# redis-cli -h 10.0.0.9 -p 26379 SENTINEL SET mymaster quorum 2");
        assertThat(given.cure("down-after")).startsWith("Set down-after-milliseconds to 30000");
    }

    @Test
    void sentinels_that_keep_flagging_a_running_primary_are_an_error() {
        for (String millis : List.of("2000", "60000")) {
            Given given = Given.group().replica(info(), settings()).primary(info(), settings());
            given.sentinel("", "10.0.0.1", "s_down,o_down,master", null, 2, "o-down-time", millis);

            assertThat(given.findings()).contains((millis.equals("2000") ? "WARN" : "ERROR") + " sentinel-doubts");
        }
    }

    @Test
    void buffers_are_held_against_what_is_written() {
        Fields small = settings(
                "repl-backlog-size",
                "1048576",
                "client-output-buffer-limit",
                "normal 0 0 0 slave 2097152 0 0 pubsub 0 0 0");
        Given given = Given.group().replica(info(), settings());
        assertThat(given.primary(info(), small, 1_000).findings()).isEmpty();
        assertThat(given.primary(info(), small, 20_000).findings())
                .as("so little data is copied at once")
                .isEmpty();
        assertThat(given.primary(info("used_memory", "2000000000"), small, 20_000)
                        .findings())
                .containsExactly("WARN backlog-small");
        assertThat(given.primary(info(), small, 1_000_000).findings())
                .containsExactly("WARN backlog-small", "WARN replica-buffer-small");
    }

    @Test
    void an_older_replica_cannot_read_what_a_newer_primary_sends() {
        Given given = Given.group().primary(info(), settings());
        assertThat(given.replica(info("redis_version", "7.2.9"), settings()).findings())
                .isEmpty();
        assertThat(given.replica(info("redis_version", "6.2.14"), settings()).findings())
                .containsExactly("WARN releases-differ");
    }

    @Test
    void redis_and_valkey_are_two_lines_of_releases() {
        Fields valkey = info("valkey_version", "8.0.7");
        assertThat(Given.group()
                        .primary(info(), settings("appendonly", "no"))
                        .replica(valkey, settings("appendonly", "no"))
                        .findings())
                .isEmpty();
        Given given = Given.group()
                .primary(info("redis_version", "8.0.7"), settings())
                .replica(valkey, settings());
        assertThat(given.found())
                .extracting(Finding::code, Finding::where)
                .containsExactly(tuple("releases-differ", "10.0.0.2:6379"));
    }

    @Test
    void from_redis_7_on_a_replica_may_be_a_whole_backlog_behind() {
        Fields large = settings("repl-backlog-size", "200000000", "client-output-buffer-limit", "slave 1048576 0 0");
        assertThat(Given.group().primary(info(), large, 200_000).findings()).isEmpty();
        assertThat(Given.group()
                        .primary(info("redis_version", "6.2.14"), large, 200_000)
                        .findings())
                .containsExactly("WARN replica-buffer-small");
    }

    @Test
    void a_replica_waits_for_the_pings_of_its_primary() {
        Given given = Given.group().primary(info(), settings("repl-ping-replica-period", "30"));
        assertThat(given.replica(info(), settings("repl-timeout", "31")).found())
                .isEmpty();
        assertThat(given.replica(info(), settings("repl-timeout", "11")).found())
                .extracting(Finding::code, Finding::where)
                .containsExactly(tuple("replication-timeout-short", "10.0.0.3:6379"));
    }

    @Test
    void clocks_that_are_apart() {
        assertThat(Given.group()
                        .primary(info(), settings())
                        .replica(info(), settings(), 1_500)
                        .findings())
                .isEmpty();
        assertThat(Given.group()
                        .primary(info(), settings())
                        .replica(info(), settings(), -60_000)
                        .findings())
                .containsExactly("WARN clocks-apart");
    }

    @Test
    void a_disk_that_refuses_writes() {
        assertThat(group(info("aof_enabled", "1", "aof_last_write_status", "err"), settings())
                        .findings())
                .containsExactly("ERROR writes-refused");
        assertThat(group(info("aof_last_bgrewrite_status", "err"), settings()).findings())
                .containsExactly("WARN save-failed");
        assertThat(Given.group()
                        .primary(info(), settings())
                        .replica(info("rdb_last_bgsave_status", "err"), settings())
                        .findings())
                .containsExactly("WARN save-failed");
    }

    @Test
    void memory_that_is_nearly_full() {
        String[] full = {"maxmemory", "1000", "maxmemory_policy", "noeviction", "used_memory", "950"};
        assertThat(group(info(full), settings()).findings()).containsExactly("WARN memory-full");
        full[5] = "1001";
        assertThat(group(info(full), settings()).findings()).containsExactly("ERROR writes-refused");
    }

    @Test
    void connections_that_are_used_up() {
        assertThat(group(info("connected_clients", "95"), settings("maxclients", "100"))
                        .findings())
                .containsExactly("WARN clients-full");
    }

    @Test
    void who_is_open_to_all_is_told_unless_nobody_else_reaches_it() {
        Given given = group(info(), settings("requirepass", "", "protected-mode", "no"));
        assertThat(given.findings()).as("ACLs may protect it").isEmpty();
        assertThat(given.open().findings()).containsExactly("ERROR open-to-all");
    }

    @Test
    void sentinels_that_name_an_address_which_leads_to_oneself() {
        assertThat(group(info(), settings())
                        .sentinel("", "ip", "127.0.0.1")
                        .sentinel("")
                        .sentinel("")
                        .findings())
                .containsExactly("ERROR loopback-primary");
    }

    @Test
    void a_dead_replica_is_a_warning_and_a_dead_primary_an_error() {
        Given replica = Given.group().primary(info(), settings()).silentReplica("nothing listens there");
        assertThat(replica.findings()).containsExactly("WARN replica-down");
        assertThat(replica.seen()).containsExactly("replica 10.0.0.2:6379 is unreachable: nothing listens there");
        Given primary = Given.group().silentPrimary().replica(info(), settings());
        assertThat(primary.findings()).containsExactly("ERROR no-primary");
        assertThat(primary.seen()).containsExactly("primary 10.0.0.1:6379 is unreachable: nothing listens there");
        assertThat(Given.group().replica(info(), settings()).findings()).containsExactly("ERROR no-primary");
    }

    @Test
    void why_there_never_was_a_primary_is_said_once() {
        assertThat(Given.group()
                        .silentPrimary()
                        .replica(info(), settings())
                        .neverHadAPrimary("No verified primary for x")
                        .seen())
                .containsExactly("No verified primary for x");
    }

    @Test
    void a_replica_that_follows_nobody() {
        for (String copying : List.of("0", "1")) {
            Fields behind = info("master_link_status", "down", "master_sync_in_progress", copying);
            assertThat(Given.group()
                            .primary(info(), settings())
                            .replica(behind, settings())
                            .findings())
                    .containsExactly("WARN replica-behind");
        }
        assertThat(Given.group()
                        .primary(info(), settings())
                        .replica(info("role", "master"), settings())
                        .findings())
                .containsExactly("WARN wrong-role");
    }

    @Test
    void who_has_just_been_started_may_be_on_its_way() {
        String[] late = {"master_link_status", "down", "uptime_in_seconds", "5"};
        Fields alone = info("slave0", "");
        Given given = Given.group().primary(alone, settings());
        assertThat(given.replica(info(late), settings()).findings()).isEmpty();
        late[3] = "30";
        assertThat(Given.group()
                        .primary(alone, settings())
                        .replica(info(late), settings())
                        .findings())
                .containsExactlyInAnyOrder("WARN no-replica", "WARN replica-behind");
        assertThat(Given.group()
                        .primary(info(), settings())
                        .replica(info("role", "master", "uptime_in_seconds", "5"), settings())
                        .findings())
                .as("the sentinels soon make a former primary a replica")
                .isEmpty();
    }

    @Test
    void a_release_with_a_fault_that_is_known() {
        Given given = Given.group()
                .primary(info("redis_version", "7.0.9"), settings())
                .replica(info("redis_version", "7.0.9"), settings());
        assertThat(given.findings()).containsExactly("WARN known-bug");
        assertThat(given.found().get(0).seen())
                .isEqualTo("Redis 7.0.9 (running on 10.0.0.1:6379, 10.0.0.2:6379) has known bugs");
        assertThat(given.found().get(0).cure()).startsWith("Upgrade to Redis 7.0.10 or later");
    }

    @Test
    void what_clients_send_by_tls_is_not_to_go_on_in_clear() {
        Fields clear = settings("tls-replication", "no");
        assertThat(Given.group().primary(info(), clear).replica(info(), clear).findings())
                .isEmpty();
        assertThat(Given.groupWithTls()
                        .primary(info(), clear)
                        .replica(info(), clear)
                        .findings())
                .containsExactly("WARN replication-in-clear");
        assertThat(Given.groupWithTls()
                        .primary(info(), clear)
                        .replica(info(), settings("tls-replication", "yes"))
                        .findings())
                .isEmpty();
    }

    @Test
    void without_a_quorum_nobody_takes_over() {
        String away = "nothing listens there";
        Given given = group(info(), settings())
                .sentinel("NOQUORUM 1 usable Sentinels.")
                .sentinel("", "10.0.0.1", "", away, 2)
                .sentinel("", "10.0.0.1", "", away, 2);
        assertThat(given.findings()).containsExactly("ERROR no-quorum", "WARN sentinel-down", "WARN sentinel-down");
        assertThat(given.found().get(0).cure())
                .contains("only 1 of 3 sentinels is reachable", "Start the unreachable sentinels")
                .contains(":\n# eval redis-cli -h 10.0.0.1 -p 6379 INFO")
                .endsWith(" -p 26379 SENTINEL RESET mymaster");
        assertThat(given.sentinel("").findings())
                .as("that one has asked the others, and they agree")
                .containsExactly("WARN sentinel-down", "WARN sentinel-down");
    }

    @Test
    void the_quorum_stays_lost_when_the_last_sentinel_dies() {
        Given given = group(info(), settings());
        for (int i = 0; i < 3; i++) {
            given.sentinel("", "10.0.0.1", "", "nothing listens there", 2);
        }
        assertThat(given.findings()).startsWith("ERROR no-quorum");
    }

    @Test
    void a_second_is_too_short_to_call_a_primary_dead() {
        for (String seconds : List.of("1", "2", "60", "61")) {
            Given given = group(info(), settings());
            for (int i = 0; i < 3; i++) {
                given.sentinel("", "down-after-milliseconds", seconds + "000");
            }
            assertThat(given.findings())
                    .as(seconds + " s")
                    .hasSize(List.of("1", "61").contains(seconds) ? 3 : 0)
                    .allMatch("WARN down-after"::equals);
        }
    }

    @Test
    void sentinels_that_differ_doubt_or_count_the_dead() {
        Given given = group(info(), settings()).sentinel("").sentinel("");
        assertThat(given.sentinel("", "10.0.0.1", "master,disconnected", null, 2)
                        .findings())
                .as("as for a moment after every failover")
                .isEmpty();
        assertThat(given.sentinel("", "10.0.0.1", "s_down,master", null, 2).findings())
                .containsExactly("WARN sentinel-doubts");
        assertThat(given.sentinel("", "10.0.0.2", "master", null, 2).findings())
                .containsExactly("WARN sentinel-differs", "WARN sentinel-doubts");
        assertThat(group(info(), settings())
                        .sentinel("", "10.0.0.1", "master", null, 3)
                        .sentinel("")
                        .sentinel("")
                        .findings())
                .containsExactly("WARN dead-sentinels");
    }

    @Test
    void a_cluster_is_judged_by_its_slots() {
        String own = "a 10.0.0.2:6379@16379 myself,master - 0 0 1 connected 0-8191";
        String other = "b 10.0.0.3:6379@16379 master - 0 0 2 connected 8192-16383";
        Given agreed =
                Given.cluster().primary(info(), settings()).node(own, other).node(own, other);
        assertThat(agreed.findings()).containsExactly("WARN few-primaries");
        assertThat(agreed.node(own.replace("8191", "8190"), other).seen())
                .containsExactly("10.0.0.4:6379 disagrees with most nodes about the owner of slots 8191");
        assertThat(agreed.node(own + " [7->-b]", other).seen())
                .contains("10.0.0.5:6379 has an unfinished migration of slots 7");
        assertThat(Given.cluster()
                        .primary(info(), settings())
                        .shutOut()
                        .owns(new SlotRange(0, 6), new SlotRange(8, 16383))
                        .seen())
                .containsExactly(
                        "slots 7 are not assigned to any shard", "10.0.0.2:6379 reports that the cluster is down");
        assertThat(Given.cluster().owns().replica(info(), settings()).findings())
                .as("it has no keys either")
                .contains("WARN no-primary");
    }

    @Test
    void no_node_is_forgotten_while_a_primary_is_down() {
        String map = "a 10.0.0.2:6379@16379 myself,master - 0 0 1 connected 0-16383 [7->-b]";
        assertThat(Given.cluster().silentPrimary().node(map).cure("open-slots"))
                .startsWith("Leave the slots")
                .doesNotContain("FORGET");
    }

    @Test
    void codes_are_unique_and_there_are_many() {
        List<String> codes = Rule.all().stream().map(Rule::code).toList();
        assertThat(codes).doesNotHaveDuplicates().hasSizeGreaterThanOrEqualTo(25);
    }
}
