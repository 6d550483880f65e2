package dev.lockstep.doctor;

import static dev.lockstep.doctor.Shell.WATCHER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment.Mode;
import dev.lockstep.topology.internal.ShellText;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Broken deployments, their findings pasted from top to bottom: no limit moves unless that is chosen. All is well then, and after a
 * restart each server has its keys and its limits.
 */
@Tag("long")
class CuresIT {

    private static final List<String> LIMITS = List.of(
            "maxmemory",
            "maxmemory-policy",
            "maxclients",
            "min-replicas-to-write",
            "repl-backlog-size",
            "client-output-buffer-limit");

    /** What an operator would choose for these troubles. */
    private static final Pattern CHOSEN =
            Pattern.compile("SET (maxmemory|min-replicas-to-write|appendonly) |--cluster fix| CONFIG REWRITE$");

    @TempDir
    Path folder;

    @Test
    void of_a_group_with_every_trouble() throws IOException {
        cure(Mode.SENTINEL, SetUp.USER_AND_TLS, CuresIT::withoutOutages);
    }

    @Test
    void of_a_cluster_with_every_trouble() throws IOException {
        cure(Mode.CLUSTER, SetUp.ACL_FILE, CuresIT::withoutOutages);
    }

    /** None unless {@code -Dlockstep.deployments=N} asks for a campaign. */
    static Stream<Arguments> setUps() {
        return Stream.of(Mode.values())
                .filter(mode -> SetUp.CAMPAIGN > 0)
                .flatMap(mode -> Stream.of(SetUp.values()).map(setUp -> Arguments.of(mode, setUp)));
    }

    @ParameterizedTest(allowZeroInvocations = true)
    @MethodSource("setUps")
    void of_every_trouble_in_each_set_up(Mode mode, SetUp setUp) throws IOException {
        cure(mode, setUp, CuresIT::withoutOutages);
    }

    static IntStream seeds() {
        int first = Integer.getInteger("lockstep.seed", 1);
        return IntStream.range(first, first + SetUp.CAMPAIGN);
    }

    @ParameterizedTest(name = "seed {0}", allowZeroInvocations = true)
    @MethodSource("seeds")
    void of_one_to_three_troubles(int seed) throws IOException {
        Random random = new Random(new SplittableRandom(seed).nextLong());
        cure(Mode.values()[seed % 3], SetUp.values()[seed / 3 % SetUp.values().length], all -> {
            List<Trouble> drawn = new ArrayList<>(all);
            Collections.shuffle(drawn, random);
            drawn.remove(random.nextBoolean() ? Trouble.ENDLESS_SCRIPT : Trouble.FROZEN_PRIMARY);
            return drawn.stream().limit(1 + random.nextInt(3)).sorted().toList();
        });
    }

    private static List<Trouble> withoutOutages(List<Trouble> all) {
        return all.stream().filter(trouble -> !trouble.isOutage()).toList();
    }

    private static LocalRedis plan(Mode mode, SetUp setUp) {
        LocalRedis group = LocalRedis.sentinel().downAfter(Patient.NEVER);
        return switch (mode) {
            case STANDALONE -> LocalRedis.standalone().replicas(2);
            case SENTINEL -> setUp == SetUp.USER_AND_TLS ? group.sentinelPassword(WATCHER) : group;
            case CLUSTER -> LocalRedis.cluster().nodeTimeout(Patient.SOON);
        };
    }

    private void cure(Mode mode, SetUp setUp, UnaryOperator<List<Trouble>> choice) throws IOException {
        Shell shell = new Shell(folder, setUp);
        try (LocalDeployment servers = setUp.start(plan(mode, setUp), folder)) {
            if (mode == Mode.CLUSTER) {
                servers.dataNodes()
                        .forEach(node ->
                                Patient.set(node, "cluster-node-timeout", Long.toString(Patient.NEVER.toMillis())));
            }
            String uri = setUp.uri(servers);
            LocalServer primary = mode == Mode.CLUSTER ? servers.primary(0) : servers.primary();
            Trouble.Site site = Trouble.Site.of(servers, primary);
            IntStream.range(0, 50).forEach(i -> primary.command("SET", "{bar}" + i, "paid"));
            List<Trouble> troubles = choice.apply(Stream.of(Trouble.values())
                    .filter(trouble -> trouble.fits(mode, servers))
                    .toList());
            withoutOutages(troubles).forEach(trouble -> trouble.strike(site));
            if (setUp != SetUp.NO_FILE) { // or a restart would cure them, too
                servers.dataNodes().forEach(node -> node.command("CONFIG", "REWRITE"));
            }
            troubles.stream().filter(Trouble::isOutage).forEach(trouble -> trouble.strike(site));

            // One report is enough, unless a server is away: then the operator asks again when it is back.
            List<Trouble> open = new ArrayList<>(troubles);
            boolean outage;
            do {
                List<Trouble> due = due(open);
                Report report = await(mode + " " + setUp + " " + troubles)
                        .atMost(Patient.BOUND)
                        .until(
                                () -> Patient.examine(uri),
                                reported -> due.stream()
                                        .allMatch(trouble ->
                                                finding(reported, trouble).isPresent()));
                List<Trouble> named = open.stream()
                        .filter(trouble -> finding(report, trouble).isPresent())
                        .toList();
                outage = named.stream().anyMatch(Trouble::isOutage);
                withoutOutages(named)
                        .forEach(trouble ->
                                trouble.repair(site, finding(report, trouble).orElseThrow()));
                boolean primaryAway = open.contains(Trouble.FROZEN_PRIMARY) || open.contains(Trouble.ENDLESS_SCRIPT);
                paste(
                        report,
                        shell,
                        servers.dataNodes().stream()
                                .filter(node -> node.isAlive() && !(primaryAway && node == primary))
                                .toList());
                named.stream()
                        .filter(Trouble::isOutage)
                        .forEach(trouble ->
                                trouble.repair(site, finding(report, trouble).orElseThrow()));
                open.removeAll(named);
                if (outage) {
                    await().atMost(Patient.BOUND)
                            .until(() -> named.stream()
                                    .filter(Trouble::isOutage)
                                    .noneMatch(trouble -> finding(Patient.examine(uri), trouble)
                                            .isPresent()));
                }
            } while (outage);

            // A replica needs its login only when it connects.
            primary.command("CLIENT", "KILL", "TYPE", "replica");
            site.replicas().forEach(replica -> Patient.awaitFollowing(replica, primary));
            Patient.awaitHealth(uri);
            assertThat(primary.command("SET", "{bar}after", "1")).isEqualTo("OK");
            assertThat(primary.command("DBSIZE")).isEqualTo(51L);
            site.replicas().forEach(replica -> Patient.awaitFollowing(replica, primary));
            restartEach(servers, setUp);
        }
    }

    private static void paste(Report report, Shell shell, List<LocalServer> answering) {
        for (Finding finding : report.findings()) {
            List<?> before = answering.stream().map(CuresIT::limits).toList();
            assertThat(finding.cure().lines().filter(ShellText::isCommand))
                    .noneMatch(line -> line.matches(".*(CONFIG REWRITE|REPLICAOF|SET appendonly).*"));
            shell.paste(finding.cure());
            assertThat(answering.stream().map(CuresIT::limits).toList())
                    .as(finding.cure())
                    .isEqualTo(before);
            if (finding.severity() != Severity.NOTE) {
                shell.choose(finding.cure(), CHOSEN);
            }
        }
    }

    private static List<String> limits(LocalServer server) {
        return LIMITS.stream()
                .map(name -> String.valueOf(server.command("CONFIG", "GET", name)))
                .toList();
    }

    private static void restartEach(LocalDeployment servers, SetUp setUp) {
        servers.sentinels().forEach(LocalServer::restart);
        for (LocalServer node : servers.dataNodes()) {
            Object keys = await().atMost(Patient.BOUND)
                    .pollDelay(Duration.ZERO)
                    .ignoreExceptions()
                    .until(() -> node.command("DBSIZE"), Objects::nonNull);
            List<String> limits = limits(node);
            node.restart();
            await(node + " has its keys")
                    .atMost(Patient.BOUND)
                    .pollDelay(Duration.ZERO)
                    .ignoreExceptions()
                    .until(() -> keys.equals(node.command("DBSIZE")));
            if (setUp != SetUp.NO_FILE) {
                assertThat(limits(node)).as(node.toString()).isEqualTo(limits);
            }
        }
    }

    /** What the next report must name: the worst outage, or else everything. */
    private static List<Trouble> due(List<Trouble> open) {
        return open.stream()
                .filter(Trouble::isOutage)
                .max(Comparator.naturalOrder())
                .map(List::of)
                .orElse(List.copyOf(open));
    }

    private static Optional<Finding> finding(Report report, Trouble trouble) {
        return report.findings().stream()
                .filter(finding ->
                        finding.severity() != Severity.NOTE && finding.code().equals(trouble.code))
                .findFirst();
    }
}
