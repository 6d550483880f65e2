package dev.lockstep.topology;

import static dev.lockstep.topology.Watched.until;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultClientResources;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** What the log says about a primary that is away. */
@Tag("long")
class OutageIT {

    /** Keeps the lines of one shard; other tests write to the same logger. */
    private static final class Lines extends AppenderBase<ILoggingEvent> {
        private final List<String> told = new CopyOnWriteArrayList<>();
        private final String shard;

        Lines(String shard) {
            this.shard = shard;
        }

        @Override
        protected void append(ILoggingEvent event) {
            if (event.getLevel().isGreaterOrEqual(Level.INFO)
                    && event.getFormattedMessage().startsWith("Shard " + shard + " ")) {
                told.add(event.getLevel() + " " + event.getFormattedMessage());
            }
        }
    }

    @Test
    void a_frozen_primary_is_one_warning_and_its_return_one_line() {
        try (Watched watched = new Watched(LocalRedis.standalone())) {
            LocalServer primary = watched.servers.primary();
            String name = watched.shard().name();
            Lines lines = new Lines(name);
            Logger logger = (Logger) LoggerFactory.getLogger(ShardWatch.class);
            lines.start();
            logger.addAppender(lines);
            try {
                primary.pause();
                until("the warning", () -> !lines.told.isEmpty());
                primary.resume();
                until("the end", () -> lines.told.size() > 1);
            } finally {
                logger.detachAppender(lines);
            }

            assertThat(lines.told).hasSize(2);
            assertThat(lines.told.get(0))
                    .startsWith("WARN Shard " + name + " has a primary that does not answer, " + name + ": ")
                    .endsWith("; no other has taken over");
            assertThat(lines.told.get(1))
                    .matches("INFO Shard " + name + " has a primary that answers again, after \\d+\\.\\d s");
        }
    }

    /** An application may have started all the same: only the log can say what is wrong. */
    @Test
    void a_primary_that_was_never_found_is_told_of_with_the_reason() {
        try (LocalDeployment servers =
                LocalRedis.standalone().password("secret").start()) {
            String name = servers.primary().host() + ":" + servers.primary().port();
            Lines lines = new Lines(name);
            Logger logger = (Logger) LoggerFactory.getLogger(ShardWatch.class);
            lines.start();
            logger.addAppender(lines);
            ClientResources resources = DefaultClientResources.create();
            try (TopologyWatcher watcher = TopologyWatcher.openLater(Deployment.parse("redis://" + name), resources)) {
                until("the warning", () -> !lines.told.isEmpty());
                assertThat(watcher.problem()).isNotEmpty();
            } finally {
                logger.detachAppender(lines);
                resources.shutdown();
            }

            assertThat(lines.told.get(0))
                    .startsWith("WARN Shard " + name + " has no primary yet")
                    .contains("it wants a password and none was given");
        }
    }
}
