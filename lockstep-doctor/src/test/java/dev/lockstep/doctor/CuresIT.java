package dev.lockstep.doctor;

import static dev.lockstep.doctor.Shell.SECRET;
import static dev.lockstep.doctor.Shell.WATCHER;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment.Mode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Broken deployments, the lines of their findings pasted once from top to bottom: all is well then, and no key is gone. */
@Tag("long")
class CuresIT {

    /** The usual ways to protect servers. */
    enum SetUp {
        NO_PASSWORD,
        REQUIREPASS,
        ACL_FILE,
        USER_AND_TLS
    }

    @TempDir
    Path folder;

    @Test
    void of_a_group_with_every_trouble() throws IOException {
        cure(Mode.SENTINEL, SetUp.USER_AND_TLS, all -> all);
    }

    @Test
    void of_a_cluster_with_every_trouble() throws IOException {
        cure(Mode.CLUSTER, SetUp.ACL_FILE, all -> all);
    }

    /** None unless {@code -Dlockstep.deployments=N} asks for a campaign. */
    static Stream<Arguments> setUps() {
        return Stream.of(Mode.values())
                .filter(mode -> Integer.getInteger("lockstep.deployments", 0) > 0)
                .flatMap(mode -> Stream.of(SetUp.values()).map(setUp -> Arguments.of(mode, setUp)));
    }

    @ParameterizedTest(allowZeroInvocations = true)
    @MethodSource("setUps")
    void of_every_trouble_in_each_set_up(Mode mode, SetUp setUp) throws IOException {
        cure(mode, setUp, all -> all);
    }

    static IntStream seeds() {
        return IntStream.rangeClosed(1, Integer.getInteger("lockstep.deployments", 0));
    }

    @ParameterizedTest(allowZeroInvocations = true)
    @MethodSource("seeds")
    void of_one_to_three_troubles(int seed) throws IOException {
        Random random = new Random(new SplittableRandom(seed).nextLong());
        cure(Mode.values()[seed % 3], SetUp.values()[seed % 4], all -> {
            List<Trouble> drawn = new ArrayList<>(all);
            Collections.shuffle(drawn, random);
            return drawn.subList(0, 1 + random.nextInt(3));
        });
    }

    private LocalRedis plan(Mode mode, SetUp setUp) throws IOException {
        LocalRedis plan = switch (mode) {
            case STANDALONE -> LocalRedis.standalone().replicas(2);
            case SENTINEL -> LocalRedis.sentinel().downAfter(Patient.NEVER);
            case CLUSTER -> LocalRedis.cluster().nodeTimeout(Patient.NEVER);
        };
        return switch (setUp) {
            case NO_PASSWORD -> plan;
            case REQUIREPASS -> plan.password(SECRET);
            case ACL_FILE -> {
                Path users =
                        Files.writeString(folder.resolve("users.acl"), "user default on >" + SECRET + " ~* &* +@all\n");
                yield plan.user("default", SECRET).config("aclfile", users.toString());
            }
            case USER_AND_TLS ->
                (mode == Mode.SENTINEL ? plan.sentinelPassword(WATCHER) : plan)
                        .user("app", SECRET)
                        .config("user", "default off")
                        .tls(true);
        };
    }

    private void cure(Mode mode, SetUp setUp, UnaryOperator<List<Trouble>> choice) throws IOException {
        Shell shell = new Shell(folder);
        try (LocalDeployment servers = plan(mode, setUp).start()) {
            LocalServer primary = mode == Mode.CLUSTER ? servers.primary(0) : servers.primary();
            List<LocalServer> replicas = servers.replicas(primary);
            IntStream.range(0, 50).forEach(i -> primary.command("SET", "{bar}" + i, "paid"));
            List<Trouble> troubles = choice.apply(Stream.of(Trouble.values())
                    .filter(trouble -> trouble.fits(mode, servers))
                    .toList());
            troubles.forEach(trouble -> trouble.strike(new Trouble.Site(servers, primary, replicas)));

            List<String> expected =
                    troubles.stream().map(trouble -> trouble.code).toList();
            Report report = await(mode + " " + setUp + " " + troubles)
                    .atMost(Patient.BOUND)
                    .until(
                            () -> Patient.examine(servers.uri()),
                            told -> Patient.codes(told).containsAll(expected));
            shell.paste(report, setUp != SetUp.NO_PASSWORD);

            // A replica needs its login only when it connects.
            primary.command("CLIENT", "KILL", "TYPE", "replica");
            replicas.forEach(replica -> Patient.awaitFollowing(replica, primary));
            Patient.awaitHealth(servers.uri());
            assertThat(primary.command("SET", "{bar}after", "1")).isEqualTo("OK");
            assertThat(primary.command("DBSIZE")).isEqualTo(51L);
        }
    }
}
