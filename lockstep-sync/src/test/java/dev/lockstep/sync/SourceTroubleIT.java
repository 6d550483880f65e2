package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LinkConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import dev.lockstep.sync.internal.transfer.source.SourceSettings;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Sources with libraries of functions, and servers that are frozen or cut off. */
@Tag("long")
class SourceTroubleIT {

    private static final Duration BOUND = Duration.ofSeconds(60);

    @TempDir
    Path spool;

    private Sync start(LocalDeployment source, LocalDeployment target) throws InterruptedException {
        return start(source.uri(), target.uri());
    }

    private Sync start(String source, String target) throws InterruptedException {
        return Copies.inStep(
                Sync.from(Deployment.parse(source))
                        .to(Deployment.parse(target))
                        .spool(spool)
                        .existing(Existing.REPLACE),
                BOUND);
    }

    private static void load(LocalDeployment deployment, String library, String function) {
        for (LocalServer primary : deployment.primaries()) {
            primary.command(
                    "FUNCTION",
                    "LOAD",
                    "#!lua name=" + library + "\nredis.register_function('" + function + "', function() return 1 end)"
                            + " -- so long that it is compressed".repeat(20));
        }
    }

    @Test
    void librariesThatOnlyTheTargetHasAreRemoved() throws InterruptedException {
        Releases.assumeRedis7("6.2 has no functions");
        try (LocalDeployment source = LocalRedis.cluster().replicas(0).start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            load(source, "both", "f");
            load(source, "source", "g");
            load(target, "both", "h");
            load(target, "target", "i");
            try (Sync sync = start(source, target)) {
                assertThat(libraries(target)).isEqualTo(libraries(source)).contains("source");
                load(source, "later", "j");
                Awaitility.await()
                        .atMost(BOUND)
                        .untilAsserted(() -> assertThat(libraries(target)).isEqualTo(libraries(source)));
                assertThat(sync.progress().lanes()).hasSize(3);
            }
        }
    }

    @Test
    void aLibraryThatIsLargerThanTheReadBufferIsCopied() throws InterruptedException {
        Releases.assumeRedis7("6.2 has no functions");
        byte[] incompressible = new byte[3 << 20];
        new Random(1).nextBytes(incompressible);
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary()
                    .command(
                            "FUNCTION",
                            "LOAD",
                            "#!lua name=large\nredis.register_function('f', function() return 1 end) -- "
                                    + Base64.getEncoder().encodeToString(incompressible));
            try (Sync _ = start(source, target)) {
                assertThat(target.primary().command("FCALL", "f", "0")).isEqualTo(1L);
            }
        }
    }

    private static String libraries(LocalDeployment deployment) {
        return Contents.of(deployment, 1, 0).get("functions");
    }

    /** The node answers new connections, as behind a firewall that has forgotten the old ones. */
    @Test
    void aStreamThatHasStoppedIsOpenedAgain() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().links(true).start();
                LocalDeployment target = LocalRedis.standalone().start();
                Sync sync = start(source.uri() + "?keepAliveTimeout=2s", target.uri())) {
            source.clientLink(source.primary()).connections().forEach(LinkConnection::hold);
            source.primary().command("SET", "key", "value");

            Awaitility.await()
                    .atMost(SourceSettings.of("", false, System::currentTimeMillis, PsyncName.DEFAULT)
                            .idleTimeout()
                            .dividedBy(2))
                    .until(() -> target.primary().command("GET", "key") != null);
            assertThat(sync.progress().lanes()).hasSize(1);
        }
    }

    /** The old primary closes no connection, as after a power loss, and the timeout is too long to help. */
    @Test
    void aFailoverOfTheTargetEndsTheWaitForItsOldPrimary() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.sentinel().start();
                Sync sync = start(source.uri(), target.uri().replace("#", "?timeout=1h#"))) {
            LocalServer old = target.primary();
            List<LocalServer> replicas = target.replicas();
            old.pause();
            try {
                source.primary().command("SET", "key", "value");

                Awaitility.await()
                        .atMost(BOUND)
                        .ignoreExceptions()
                        .until(() -> replicas.stream().anyMatch(each -> each.command("GET", "key") != null));
            } finally {
                old.resume();
            }
            assertThat(sync.progress().lanes()).hasSize(1);
        }
    }

    /** It closes no connection, and is not waited for as long as one that has nothing to say. */
    @Test
    void aNodeThatStandsStillIsLeft() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().replicas(1).start();
                LocalDeployment target = LocalRedis.standalone().start();
                Writer writer = new Writer(source)) {
            try (Sync sync = start(source, target)) {
                LocalServer replica = source.replicas().get(0);
                replica.pause();
                try {
                    writer.send("SET", "key", "value");
                    writer.flush();
                    Awaitility.await()
                            .atMost(SourceSettings.of("", false, System::currentTimeMillis, PsyncName.DEFAULT)
                                    .idleTimeout()
                                    .dividedBy(2))
                            .until(() -> target.primary().command("GET", "key") != null);
                } finally {
                    replica.resume();
                }
                assertThat(sync.progress().lanes()).hasSize(1);
            }
        }
    }
}
