package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.LoggerFactory;

/** The debug log explains a copy that is stuck without an error. */
@Tag("long")
@Isolated("reads the log of the whole JVM")
class DebugLogIT {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int WRITES = 1_000;

    private final Logger logger = (Logger) LoggerFactory.getLogger("dev.lockstep.sync");
    private final List<String> lines = new CopyOnWriteArrayList<>();
    private final AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            lines.add(event.getFormattedMessage());
        }
    };

    @BeforeEach
    void attachAppender() {
        appender.start();
        logger.addAppender(appender);
    }

    @AfterEach
    void detachAppender() {
        logger.detachAppender(appender);
    }

    @Test
    void namesTheSourceThatDelaysItsSnapshotButNoPasswordKeyOrValue(@TempDir Path spool) throws Exception {
        try (LocalDeployment source =
                        LocalRedis.standalone().password("secret-password").start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            source.primary().command("SET", "secret-key", "secret-value");
            source.primary().command("CONFIG", "SET", "repl-diskless-sync", "yes");
            source.primary().command("CONFIG", "SET", "repl-diskless-sync-delay", "3600");

            try (Sync sync = Copies.slow(source, target, spool).start()) {
                String waiting = source.primary().port() + " to reply to PSYNC";
                await().atMost(TIMEOUT).untilAsserted(() -> assertThat(lines).anyMatch(line -> line.endsWith(waiting)));
                assertThat(lines).noneMatch(line -> line.contains("Receiving"));

                source.primary().command("CONFIG", "SET", "repl-diskless-sync-delay", "0");
                Copies.awaitInStep(sync, TIMEOUT);
                for (int i = 0; i < WRITES; i++) {
                    source.primary().command("SET", "secret-key-" + i, "secret-value");
                }
                Copies.awaitInStep(sync, TIMEOUT);
            }

            assertThat(String.join("\n", lines))
                    .containsSubsequence(
                            "Receiving the snapshot", "enters phase CATCH_UP", "enters phase LIVE", "has ended")
                    .doesNotContain("secret-");
            assertThat(lines).hasSizeLessThan(WRITES / 10);
        }
    }
}
