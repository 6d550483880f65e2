package dev.lockstep.sync.internal.verify.scan;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.Releases;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.Difference.Finding;
import dev.lockstep.sync.verify.Difference.Kind;
import dev.lockstep.sync.verify.RandomKeys;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyProgress;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.sync.verify.VerifyResult.Verdict;
import dev.lockstep.sync.verify.Writes;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The quick pass changes the cost of a comparison, but not its result. The target is of {@code -Dlockstep.other-server-bin}, if given. */
@Timeout(300)
class QuickPassIT {

    /** Without these commands, there is no quick pass. */
    private static final String WITHOUT_QUICK_PASS = "-memory -exists";

    private static final int KEYS = 4_000;
    private static final long SEED = Long.getLong("lockstep.seed", 1);

    @ParameterizedTest
    @CsvSource({"false, false", "true, true", "false, true", "true, false"})
    @Tag("long")
    void reportsThePlantedDifferencesWithAndWithoutIt(boolean fromCluster, boolean toCluster)
            throws InterruptedException {
        long seed = 4 * SEED + (fromCluster ? 2 : 0) + (toCluster ? 1 : 0);
        try (LocalDeployment source = plan(fromCluster).start();
                LocalDeployment target = ofOtherRelease(plan(toCluster)).start();
                Writes toSource = new Writes(source);
                Writes toTarget = new Writes(target)) {
            RandomKeys keys = new RandomKeys(
                    new Random(seed),
                    Releases.knows(source, "PEXPIRETIME") && Releases.knows(target, "PEXPIRETIME"),
                    Releases.knows(source, "HPEXPIREAT") && Releases.knows(target, "HPEXPIREAT"));
            Map<String, Kind> planted = new HashMap<>();
            for (int i = 0; i < KEYS; i++) {
                String key = "key:" + i;
                keys.add(key).ifPresent(kind -> planted.put(key, kind));
            }
            toSource.pipeline(keys.sourceCommands.size(), keys.sourceCommands::get);
            toTarget.pipeline(keys.targetCommands.size(), keys.targetCommands::get);

            VerifyResult with = verify(source, target, "");
            long typeCallsWith = calls(target, "type");
            VerifyResult without = verify(source, target, WITHOUT_QUICK_PASS);

            assertThat(findings(with)).as("seed %d", seed).isEqualTo(findings(without));
            assertThat(findings(with).keySet()).as("seed %d", seed).isEqualTo(planted.keySet());
            findings(with)
                    .forEach((key, findings) -> assertThat(findings)
                            .as("%s of seed %d", key, seed)
                            .extracting(Finding::kind)
                            .containsExactly(planted.get(key)));
            assertThat(with.keys()).isEqualTo(without.keys());
            assertThat(with.unsettled() + without.unsettled()).isZero();
            // Only the full read sends TYPE to the target, so this shows that the quick pass has taken part.
            assertThat(typeCallsWith).isLessThan(calls(target, "type") - KEYS / 4);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "'', 0, 0, 2",
        "-dump -exists, 1, 1, 2000",
        "-dump, 1, 1, 2000",
        "-exists, 1, 0, 2",
    })
    void aServerRefusesAtMostOneCommand(String rules, int maxAtSource, int maxAtTarget, int hashesReadInFull)
            throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            for (int database = 0; database < 2; database++) {
                fill(
                        List.of(source, target),
                        database,
                        3_000,
                        i -> i % 3 == 0
                                ? new Object[] {"HSET", "hash:" + i, "field", i}
                                : new Object[] {"SET", "string:" + i, i});
            }

            VerifyResult result = verify(source, target, rules);

            assertThat(result.verdict()).isEqualTo(Verdict.EQUAL);
            assertThat(result.keys()).isEqualTo(6_000);
            assertThat(refusals(source)).isLessThanOrEqualTo(maxAtSource);
            assertThat(refusals(target)).isLessThanOrEqualTo(maxAtTarget);
            assertThat(calls(source, "hgetall")).isEqualTo(hashesReadInFull);
        }
    }

    @Test
    void aLargeValueIsNeitherDumpedNorReadTwice() throws InterruptedException {
        String large = "v".repeat(20_000);
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            fill(List.of(source, target), 0, 100, i -> new Object[] {i % 2 == 0 ? "SET" : "RPUSH", "key:" + i, large});
            for (LocalDeployment side : List.of(source, target)) {
                // The default sample of MEMORY USAGE sometimes misses the one large field.
                side.primary()
                        .command(
                                "EVAL",
                                "for i = 1, 100 do redis.call('HSET', 'hash:' .. i, 1, 1, 2, 2, 3, 3, 4, 4, 5, 5, 6, 6, 7, 7, 'large' .. i, ARGV[1]) end",
                                "0",
                                large);
            }
            // Each of these is large on one side only.
            source.primary().command("RPUSH", "grown", large);
            target.primary().command("RPUSH", "grown", "v");
            source.primary().command("RPUSH", "shrunk", "v");
            target.primary().command("RPUSH", "shrunk", large);

            assertThat(verify(source, target, "").differing()).isEqualTo(2);

            assertThat(calls(source, "getrange")).isEqualTo(2 * 50); // two pages for each string
            assertThat(calls(source, "dump")).isZero();
            assertThat(calls(target, "dump")).isLessThanOrEqualTo(1); // the check of the permission
        }
    }

    @Test
    void aTypeWhoseDumpsDifferIsRarelyDumped() throws InterruptedException {
        int keys = 40_000;
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone()
                        .config("hash-max-ziplist-entries", "0")
                        .start()) {
            fill(
                    List.of(source, target),
                    0,
                    keys,
                    i -> i % 4 == 0
                            ? new Object[] {"HSET", "hash:" + i, "field", i}
                            : new Object[] {"SET", "string:" + i, i});

            assertThat(verify(source, target, "").verdict()).isEqualTo(Verdict.EQUAL);

            assertThat(calls(source, "dump")).isBetween(1L, keys / 4 / 3L);
            assertThat(calls(target, "type")).as("keys read in full").isLessThan(keys / 3);
        }
    }

    @Test
    void aMissingPermissionEndsTheScanEarly() {
        int keys = 40_000;
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            fill(List.of(source, target), 0, keys, i -> new Object[] {"HSET", "hash:" + i, "field", i});

            assertThatThrownBy(prepare(source, target, "-hgetall").rate(1_000)::run)
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining("grant the user +hgetall");

            assertThat(calls(source, "dump")).isLessThan(keys / 2);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", WITHOUT_QUICK_PASS})
    void aKeyThatTheSourceCreatesBehindItsScanIsCompared(String rules) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            fill(List.of(source, target), 0, 100, i -> new Object[] {"SET", "key:" + i, i});
            target.primary().command("MSET", "stale", "old", "copied", "new");
            // The rate holds back the second batch, which is the target's, for more than a second.
            Verify verify = prepare(source, target, rules).rate(50).listener(progress -> {
                if (progress.phase() == VerifyProgress.Phase.EXTRA) {
                    source.primary().command("MSET", "stale", "new", "copied", "new");
                }
            });

            assertThat(verify.run().differences()).extracting(Difference::key).containsExactly("stale");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", WITHOUT_QUICK_PASS})
    void aKeyThatALaterMergedDatabaseCreatesBehindItsScanIsCompared(String rules) throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            IntFunction<Object[]> keys = i -> new Object[] {"SET", "key:" + i, i};
            fill(List.of(source), 1, 100, keys);
            fill(List.of(target), 0, 100, keys);
            target.primary().command("SET", "extra", "1");
            AtomicBoolean created = new AtomicBoolean();
            // The rate holds back database 1's only batch, after SCAN has returned it, for more than a second.
            Verify verify = prepare(source, target, rules)
                    .mapDatabase(1, 0)
                    .rate(25)
                    .listener(progress -> {
                        if (progress.database() == 1
                                && source.primary().calls("scan") > 1
                                && !created.getAndSet(true)) {
                            fill(List.of(source), 1, 1, i -> new Object[] {"MSET", "stale", "new", "copied", "new"});
                            target.primary().command("MSET", "stale", "old", "copied", "new");
                        }
                    });

            assertThat(verify.run().differences())
                    .extracting(difference -> difference.database() + " " + difference.key())
                    .containsExactly("0 extra", "1 stale");
            assertThat(source.primary().calls("scan"))
                    .as("one for each database")
                    .isEqualTo(2);
        }
    }

    private static LocalRedis plan(boolean isCluster) {
        return isCluster ? LocalRedis.cluster().replicas(0) : LocalRedis.standalone();
    }

    private static LocalRedis ofOtherRelease(LocalRedis plan) {
        String server = System.getProperty("lockstep.other-server-bin", "");
        return server.isBlank() ? plan : plan.serverBin(Path.of(server));
    }

    private static void fill(List<LocalDeployment> sides, int database, int keys, IntFunction<Object[]> commands) {
        for (LocalDeployment side : sides) {
            try (Writes writes = new Writes(side, database)) {
                writes.pipeline(keys, commands);
            }
        }
    }

    private static VerifyResult verify(LocalDeployment source, LocalDeployment target, String rules)
            throws InterruptedException {
        return prepare(source, target, rules).run();
    }

    /** Resets the servers' statistics, and sets up a user who may do everything except what these ACL rules remove. */
    private static Verify prepare(LocalDeployment source, LocalDeployment target, String rules) {
        for (LocalDeployment side : List.of(source, target)) {
            for (LocalServer server : side.primaries()) {
                server.command(("ACL SETUSER reader reset on >password ~* +@all " + rules).split(" "));
                server.command("CONFIG", "RESETSTAT");
            }
        }
        return Verify.between(asReader(source), asReader(target))
                .patience(Duration.ofSeconds(1))
                .named(KEYS);
    }

    private static Deployment asReader(LocalDeployment side) {
        return Deployment.parse(side.uri().replace("://", "://reader:password@"));
    }

    /** The texts of expiry findings are left out, since they vary with the time of the reading if a server has only PTTL. */
    private static Map<String, List<Finding>> findings(VerifyResult result) {
        return result.differences().stream()
                .collect(Collectors.toMap(
                        Difference::key,
                        difference -> difference.findings().stream()
                                .map(found -> found.kind() == Kind.EXPIRY ? new Finding(Kind.EXPIRY, "") : found)
                                .toList()));
    }

    private static long calls(LocalDeployment side, String command) {
        return side.primaries().stream()
                .mapToLong(server -> CommandStats.calls(commandStats(server)).getOrDefault(command, 0L))
                .sum();
    }

    private static long refusals(LocalDeployment side) {
        return Pattern.compile("rejected_calls=(\\d+)")
                .matcher(commandStats(side.primary()))
                .results()
                .mapToLong(match -> Long.parseLong(match.group(1)))
                .sum();
    }

    private static String commandStats(LocalServer server) {
        return String.valueOf(server.command("INFO", "commandstats"));
    }
}
