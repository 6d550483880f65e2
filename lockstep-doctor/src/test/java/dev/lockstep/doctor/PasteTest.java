package dev.lockstep.doctor;

import static dev.lockstep.doctor.Given.info;
import static dev.lockstep.doctor.Given.settings;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.internal.ShellText;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What a shell would run of the cures for facts that are hard to bring about on a server. */
class PasteTest {

    private static List<String> pasted(Given given) {
        return shortened(lines(given).filter(ShellText::isCommand));
    }

    private static List<String> offered(Given given) {
        return shortened(lines(given)
                .filter(line -> ShellText.isDecision(line) && !line.endsWith("REWRITE"))
                .map(ShellText::commandOf));
    }

    private static Stream<String> lines(Given given) {
        return given.found().stream().flatMap(finding -> finding.cure().lines());
    }

    private static List<String> shortened(Stream<String> commands) {
        return commands.map(line -> line.replaceAll("redis-cli -h 10.0.0.(\\d) -p \\d+ (-e )?| &&.*", "$1 ")
                        .strip())
                .distinct()
                .toList();
    }

    @Test
    void no_replica_is_told_to_need_more_replicas_than_it_will_have() {
        Given given = Given.group()
                .primary(info("min_slaves_good_slaves", "1"), settings("min-replicas-to-write", "2"))
                .replica(info(), settings("min-replicas-to-write", "3"));
        assertThat(pasted(given)).isEmpty();
        assertThat(offered(given))
                .containsExactly("1 CONFIG SET min-replicas-to-write 1", "2 CONFIG SET min-replicas-to-write 0");
    }

    @Test
    void no_line_takes_a_file_away_or_lets_a_server_evict() {
        Given given = Given.group()
                .primary(
                        info("maxmemory", "1000", "maxmemory_policy", "noeviction", "used_memory", "1500"),
                        settings("appendonly", "no", "maxmemory", "1000"))
                .replica(info(), settings("maxmemory", "1200"));
        assertThat(pasted(given)).isEmpty();
        assertThat(offered(given))
                .doesNotContain("2 CONFIG SET appendonly no")
                .contains("1 CONFIG SET appendonly yes", "1 CONFIG SET maxmemory 3000", "2 CONFIG SET maxmemory 3000");
    }

    @Test
    void a_cache_keeps_its_limit_and_a_replica_evicts_only_by_choice() {
        Given given = Given.group()
                .primary(info(), settings("maxmemory", "8000000", "maxmemory-policy", "allkeys-lru"))
                .replica(info(), settings());
        assertThat(pasted(given)).isEmpty();
        assertThat(offered(given))
                .containsExactly("2 CONFIG SET maxmemory 8000000", "2 CONFIG SET maxmemory-policy allkeys-lru");
    }

    @Test
    void a_file_is_rewritten_only_by_choice_and_once_after_all_changes() {
        Given given = Given.group()
                .primary(info(), settings("timeout", "9", "maxmemory-policy", "allkeys-lru"))
                .replica(info(), settings("timeout", "0", "appendonly", "no"));
        List<String> cure = given.cure("settings-differ").lines().toList();
        assertThat(pasted(given)).containsExactly("2 CONFIG SET timeout 9");
        assertThat(cure)
                .filteredOn(line -> line.contains("redis-cli") && line.contains("REWRITE"))
                .containsExactly(cure.get(cure.size() - 1))
                .allMatch(line -> ShellText.isDecision(line) && line.startsWith("# eval until "));
        assertThat(cure.get(cure.size() - 2)).contains("10.0.0.2:6379", "requirepass", "would fail to restart");
    }

    @Test
    void no_line_rewrites_a_file_while_the_append_only_file_is_written() {
        Given given = Given.group()
                .primary(info(), settings())
                .replica(info("aof_rewrite_in_progress", "1"), settings("replica-read-only", "no"));
        assertThat(given.cure("replica-writable")).containsSubsequence("# eval until ", "done ", "REWRITE");
    }

    @Test
    void a_servers_words_never_begin_a_line() {
        Given given = Given.group()
                .primary(info("rdb_last_bgsave_status", "err"), settings("dir", "/data\nredis-cli FLUSHALL\n"));
        assertThat(pasted(given)).containsExactly("1 BGSAVE SCHEDULE");
    }

    @Test
    void no_sentinel_is_reset_for_a_replica_while_the_primary_or_a_sentinel_is_away() {
        String away = "nothing listens there";
        Given given = Given.group()
                .primary(info("slave0", ""), settings())
                .silentReplica(away)
                .sentinel("")
                .sentinel("")
                .sentinel("");
        assertThat(pasted(given)).isEmpty();
        assertThat(given.cure("replica-down"))
                .containsSubsequence(
                        "26379 SENTINEL RESET", "sleep 30", "26380 SENTINEL RESET", "sleep 30", "26381 SENTINEL RESET");
        assertThat(given.sentinel("", "10.0.0.1", "", away, 2).cure("replica-down"))
                .doesNotContain("RESET");
        assertThat(Given.group()
                        .silentPrimary()
                        .silentReplica(away)
                        .sentinel("")
                        .cure("replica-down"))
                .doesNotContain("RESET");
    }

    @Test
    void a_larger_backlog_is_a_choice_where_it_counts_towards_a_limit() {
        Fields small = settings("repl-backlog-size", "1048576", "maxmemory", "64000000");
        Given given = Given.group().primary(info(), small, 1_000_000);
        assertThat(given.cure("backlog-small")).contains("counts towards maxmemory", "\n# redis-cli");
    }

    @Test
    void without_a_configuration_file_the_change_is_said_not_to_last() {
        Given given = Given.group()
                .primary(info(), settings())
                .replica(info("config_file", ""), settings("replica-read-only", "no"));
        assertThat(given.cure("replica-writable"))
                .contains("after a restart", "start command")
                .doesNotContain("REWRITE");
    }

    @Test
    void a_former_primary_is_said_to_lose_nothing_only_if_its_successor_has_all_its_writes() {
        for (String offset : List.of("900", "901")) {
            Given given = Given.group()
                    .primary(
                            info("db0", "keys=5", "master_replid2", "a".repeat(40), "second_repl_offset", "901"),
                            settings())
                    .replica(
                            info(
                                    "role",
                                    "master",
                                    "db0",
                                    "keys=5",
                                    "repl_backlog_active",
                                    "1",
                                    "master_repl_offset",
                                    offset),
                            settings());
            assertThat(pasted(given)).noneMatch(line -> line.contains("REPLICAOF"));
            assertThat(offered(given)).contains("2 REPLICAOF 10.0.0.1 6379");
            assertThat(given.cure("wrong-role").contains("including all data")).isEqualTo(offset.equals("900"));
            assertThat(given.cure("wrong-role")).contains(PromotionCommands.PERSIST_ROLES_ADVICE.toString());
        }
    }

    @Test
    void a_replica_that_is_silent_and_then_without_a_link_is_reported() {
        ObservedFacts before = Given.group()
                .primary(info(), settings())
                .silentReplica("it does not answer in time")
                .facts();
        ObservedFacts now = Given.group()
                .primary(info("sync_full", "7", "slave0", Given.ONLINE.replace("900", "0")), settings())
                .replica(info("master_link_status", "down"), settings())
                .facts();
        assertThat(Rule.persistentFindings(Rule.stateRules(), now, before))
                .singleElement()
                .satisfies(
                        finding -> assertThat(finding.seen()).contains("has not completed a full resync", "started 7"));
    }
}
