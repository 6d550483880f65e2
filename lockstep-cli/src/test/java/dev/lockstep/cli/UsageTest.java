package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.shared.ExitCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What is said of arguments, without any server. */
class UsageTest {

    @Test
    void withoutArgumentsAShortHelpBeginsWithTheCommandToTry() {
        Run run = Run.of();
        assertThat(run.code()).isZero();
        assertThat(run.err()).isEmpty();
        assertThat(run.out()).isEqualTo("""
                Lockstep monitors, migrates, backs up and tests Redis and Valkey deployments.

                  lockstep up sentinel
                      starts a local primary, 2 replicas and 3 sentinels
                  lockstep status --watch 'redis-sentinel://127.0.0.1:26379#mymaster'
                      shows the primary, its replicas and their replication lag
                  lockstep doctor 'redis-sentinel://127.0.0.1:26379#mymaster'
                      checks for problems that can lose data or block a failover
                  lockstep watch 'redis-sentinel://127.0.0.1:26379#mymaster'
                      serves a dashboard and metrics, and sends alarms
                  lockstep switchover 'redis-sentinel://127.0.0.1:26379#mymaster'
                      promotes a replica without losing a write
                  lockstep proxy 'redis-sentinel://127.0.0.1:26379#mymaster' --port 6400
                      gives clients in any language one address for the primary
                  lockstep sync --from redis://old:6379 --to redis-cluster://new:7000
                      copies all data, then replicates changes continuously
                  lockstep verify --from redis://old:6379 --to redis-cluster://new:7000
                      compares two deployments, and lists the keys that differ
                  lockstep cut-over --to redis-cluster://new:7000
                      completes a migration, so the application can switch to the target
                  lockstep backup --from redis://old:6379 --dir backup
                      backs up continuously, for point-in-time recovery
                  lockstep restore backup --to redis://new:6379
                      restores the latest state, or an earlier one with --until
                  lockstep drill
                      kills servers under load, and checks the client's guarantees

                lockstep --help lists all commands.
                lockstep COMMAND --help lists the options of a command.
                """);
    }

    @Test
    void theHelpOfACommandHasItsOptionsAndAnExample() {
        Run run = Run.of("status", "--help");
        assertThat(run.code()).isZero();
        assertThat(run.out()).isEqualTo("""
                Usage: lockstep status [OPTIONS] URI
                Shows the primaries, replication lag, sentinels and current problems.
                For a Redis Cluster, also shows the slots of each primary.

                Arguments:
                      URI                 The deployment. Quote the URI.

                Common options:
                  -w, --watch[=TIME]      Refresh until Ctrl-C, at this interval. Default: 1s.
                      --json              Print one JSON object. With --watch, print one per
                                            line.
                      --fail-on=LEVEL     Exit with 3 if a problem has at least this severity:
                                            error (commands fail, or no failover is possible)
                                            or warn (such as a replica that is down). Default:
                                            error.

                Backup checks:
                      --backup=DIR        Also check that this backup has a recent restore
                                            point.
                      --backup-age=TIME   Maximum age of the most recent restore point of each
                                            backup. Default: 10m.

                General options:
                  -h, --help              Print this help.
                      --version           Print the version.
                      --color=WHEN        When to use colors: always, never or auto. Default:
                                            auto (on a terminal, unless NO_COLOR is set).
                      --verbose           Log progress to stderr.
                      --debug             Log details and stack traces to stderr.

                URI syntax:
                  host:6379
                  redis://host:6379
                  redis-sentinel://host:26379,host:26379#mymaster
                  redis-cluster://host:7000,host:7001
                For TLS, use rediss instead of redis. To configure TLS separately for the
                sentinels, add the parameter sentinelTls=yes or sentinelTls=no. The scheme
                valkey is an alias for redis.

                If the servers announce addresses that you cannot reach, map them with
                comma-separated pairs:
                  redis-cluster://host:7000?addressTranslation=10.0.0.5:6379=localhost:7001

                A password in the URI is visible in the process list. Set REDISCLI_AUTH instead,
                and REDIS_SENTINEL_PASSWORD for sentinels. Or use password files:
                  redis-sentinel://host?passwordFile=FILE&sentinelPasswordFile=FILE#mymaster

                Examples:
                  lockstep status --watch 'redis-sentinel://127.0.0.1:26379#mymaster'
                  lockstep status --json --fail-on warn redis://127.0.0.1:6379
                """);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "up", "status", "switchover", "proxy", "sync", "verify", "drill", "help"})
    void everyCommandHasHelpAndVersion(String command) {
        String[] words = command.isEmpty() ? new String[0] : new String[] {command};
        assertThat(run(words, "--help").code()).isZero();
        assertThat(run(words, "--help").out().lines()).allMatch(line -> line.length() <= 80);
        assertThat(run(words, "--version").out()).startsWith("lockstep ").contains("Java ");
        assertThat(run(words, "-h")).isEqualTo(run(words, "--help"));
        assertThat(Run.of(("help " + command).strip().split(" "))).isEqualTo(run(words, "--help"));
    }

    private static Run run(String[] words, String option) {
        return words.length == 0 ? Run.of(option) : Run.of(words[0], option);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "frobnicate",
                "up",
                "up clusters",
                "up cluster --sentinels 3",
                "up cluster --shards 0",
                "up cluster --port 65533",
                "up sentinel --shards 3",
                "up sentinel extra",
                "up standalone --sentinels 3",
                "up sentinel --sentinels 0",
                "up sentinel --port 70000",
                "up sentinel --replicas many",
                "up sentinel --password-file /no/such/file",
                "status",
                "status 127.0.0.1",
                "status http://127.0.0.1",
                "status --watch 0 redis://127.0.0.1",
                "status --watch --fail-on error redis://127.0.0.1",
                "status --fail-on info redis://127.0.0.1",
                "help frobnicate",
                "status redis://127.0.0.1 --color sometimes",
                "switchover",
                "switchover --to nowhere redis://127.0.0.1",
                "switchover --to 127.0.0.1:70000 redis://127.0.0.1",
                "proxy",
                "proxy redis-cluster://127.0.0.1",
                "proxy redis://127.0.0.1/2",
                "proxy --port 70000 redis://127.0.0.1",
                "proxy --tls-ca ca.crt redis://127.0.0.1",
                "sync",
                "sync --from redis://127.0.0.1",
                "sync --from 127.0.0.1 --to redis://127.0.0.1",
                "sync --from redis://127.0.0.1 --to redis://127.0.0.1 --spool-size 8X",
                "sync --from redis://127.0.0.1 --to redis://127.0.0.1 --spool-size 100K",
                "sync redis://127.0.0.1 redis://127.0.0.2",
                "verify",
                "verify --from redis://127.0.0.1",
                "verify --from 127.0.0.1 --to redis://127.0.0.1",
                "verify --from redis://127.0.0.1 --to redis://127.0.0.1 --patience 0",
                "verify --from redis://127.0.0.1 --to redis://127.0.0.1 --rate -1",
                "verify --from redis://127.0.0.1 --to redis://127.0.0.1 --name -1",
                "verify --from redis://127.0.0.1 --to redis://127.0.0.1 --databases a",
                "verify --from redis://127.0.0.1 --to redis://127.0.0.1 --databases -1",
                "verify --from redis://127.0.0.1/2 --to redis://127.0.0.1 --databases 1",
                "drill --topology standalone",
                "drill --topology cluster --faults kill-sentinel",
                "drill --endpoint azure",
                "drill --topology endpoint --endpoint cloud-nine",
                "drill --topology endpoint --faults kill-sentinel",
                "drill --workload database --topology endpoint",
                "drill --workload sync --endpoint azure",
                "drill --faults move-slots",
                "drill --faults earthquake",
                "drill --duration 1s",
                "drill --threads 1",
                "drill --campaign 0",
                "drill --workload copy",
                "drill --source sentinel",
                "drill --keys 5000",
                "drill --workload sync --topology cluster",
                "drill --workload sync --threads 8",
                "drill --workload sync --source cluster3",
                "drill --workload sync --target sentinel --faults move-target-slots",
                "drill --workload sync --faults kill-primary",
                "drill --workload sync --keys 5",
                "drill --workload sync --campaign 0",
                "drill --workload database --threads 8",
                "drill --workload database --rate 100",
                "drill --workload database --database-faults flood",
                "drill --workload database --database-bin /bin/sh",
                "drill --database-faults restart",
                "drill --workload database --timeout 1s",
                "drill --workload database --keys 5000",
                "drill --workload database --source sentinel",
                "drill --workload database --duration 5s",
                "drill --workload database --faults move-slots",
                "drill --workload database --picture drill.svg",
                "drill --workload database --report /no/such/folder/report.html",
                "drill --workload sync --report /no/such/folder/report.html",
                "drill --report /no/such/folder/report.html",
                "drill --picture /no/such/folder/drill.svg",
                "drill --seed 7 --campaign 2 --picture drill.svg",
                "drill --workload sync --picture drill.svg"
            })
    void wrongUsageEndsWith2AndSaysWhereToReadOn(String line) {
        Run run = Run.of(line.split(" "));
        assertThat(run.code()).isEqualTo(2);
        assertThat(run.out()).isEmpty();
        assertThat(run.err()).startsWith("lockstep: ").contains("--help").doesNotContain("\tat ", "Exception");
    }

    @Test
    void aWrongCommandIsAnsweredWithTheRightOne() {
        assertThat(Run.of("sync", "--form", "redis://:secret@a", "--to", "redis://b")
                        .err())
                .contains("Unknown option --form", "--from")
                .doesNotContain("secret");
        assertThat(Run.of("stats").err()).contains("Did you mean: lockstep status?");
        assertThat(Run.of("snyc", "--json").err()).contains("Did you mean: lockstep sync?");
        assertThat(Run.of("help", "Switch").err()).contains("Did you mean: lockstep watch or lockstep switchover?");
        assertThat(Run.of("frobnicate").err())
                .contains(
                        "Available commands: up, status, doctor, watch, switchover, proxy, sync, verify, cut-over, reopen, backup, restore, drill, help.");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "status http://user:s3cret@127.0.0.1",
                "status redis://user:s3cret@127.0.0.1:port",
                "status redis://:s3/cret@127.0.0.1:6379",
                "status redis://127.0.0.1 redis://:s3cret@127.0.0.1",
                "status redis://127.0.0.1 redis://:s3@cret@127.0.0.1",
                "status redis://127.0.0.1 user:s3@cret@127.0.0.1",
                "status redis://:s3@cret/1@127.0.0.1",
                "status redis://:s3@cret:1/1@127.0.0.1",
                "status redis://:s3@h?cret@127.0.0.1",
                "switchover --to redis://:s3@cret@127.0.0.1 redis://127.0.0.1",
                "status redis-sentinel://127.0.0.1?sentinelPassword=s3cret",
                "status redis://127.0.0.1 --passwrd=s3cret",
                "status redis://127.0.0.1 --passwrd s3cret",
                "switchover --to redis://:s3cret@127.0.0.1 redis://127.0.0.1",
                "sync --from redis://:s3cret@127.0.0.1:port --to redis://127.0.0.1",
                "sync --from redis://127.0.0.1 --to http://:s3cret@127.0.0.1",
                "sync --from redis://:s3cret@127.0.0.1",
                "verify --from redis://:s3cret@127.0.0.1:port --to redis://127.0.0.1",
                "verify --from redis://127.0.0.1 --to http://:s3cret@127.0.0.1",
                "verify --from redis://:s3cret@127.0.0.1",
                "up sentinel --passwort s3cret",
                "up cluster --sentinel-password s3cret",
                "up sentinel --password s3cret --port 70000",
                "up sentinel --password s3cret'",
                "up sentinel --password s3cret --password-file /dev/null"
            })
    void noPasswordIsRepeated(String line) {
        Run run = Run.of(line.split(" "));
        assertThat(run.code()).isEqualTo(2);
        assertThat(run.out() + run.err()).doesNotContain("cret");
    }

    @Test
    void anExitCodeIsGivenOnce() {
        assertThat(ExitCode.values()).extracting(ExitCode::code).containsExactly(0, 1, 2, 3, 4, 130);
    }
}
