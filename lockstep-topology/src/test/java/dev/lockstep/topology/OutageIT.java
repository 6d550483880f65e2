package dev.lockstep.topology;

import static dev.lockstep.topology.Watched.until;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.local.internal.log.LogLines;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultClientResources;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the log says about a primary that is away. */
@Tag("long")
class OutageIT {

    /** The lines of one shard; other tests write to the same logger. */
    private static List<String> reported(LogLines log, String shard) {
        return log.events()
                .filter(event -> event.getLevel().isGreaterOrEqual(Level.INFO)
                        && event.getFormattedMessage().startsWith("Shard " + shard + " "))
                .map(event -> event.getLevel() + " " + event.getFormattedMessage())
                .toList();
    }

    @Test
    void a_frozen_primary_is_one_warning_and_its_return_one_line() {
        try (Watched watched = new Watched(LocalRedis.standalone())) {
            LocalServer primary = watched.servers.primary();
            String name = watched.shard().name();
            LogLines log = new LogLines("dev.lockstep.topology.ShardWatch");
            try (log) {
                primary.pause();
                until("the warning", () -> !reported(log, name).isEmpty());
                primary.resume();
                until("the end", () -> reported(log, name).size() > 1);
            }

            assertThat(reported(log, name)).hasSize(2);
            assertThat(reported(log, name).get(0))
                    .startsWith("WARN Shard " + name + " cannot reach its primary " + name + ": ")
                    .endsWith(". No replica has been promoted");
            assertThat(reported(log, name).get(1))
                    .matches("INFO Shard " + name + " has a reachable primary again after \\d+\\.\\d s");
        }
    }

    /** An application may have started all the same: only the log can say what is wrong. */
    @Test
    void a_primary_that_was_never_found_is_told_of_with_the_reason() {
        try (LocalDeployment servers =
                LocalRedis.standalone().password("secret").start()) {
            String name = servers.primary().host() + ":" + servers.primary().port();
            LogLines log = new LogLines("dev.lockstep.topology.ShardWatch");
            ClientResources resources = DefaultClientResources.create();
            try (log;
                    TopologyWatcher watcher =
                            TopologyWatcher.openLater(Deployment.parse("redis://" + name), resources)) {
                until("the warning", () -> !reported(log, name).isEmpty());
                assertThat(watcher.problem()).isNotEmpty();
            } finally {
                resources.shutdown();
            }

            assertThat(reported(log, name).get(0))
                    .startsWith("WARN Shard " + name + " has no primary yet")
                    .contains("authentication is required, but no password was provided");
        }
    }
}
