package dev.lockstep.watch;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.awaitility.Awaitility.await;

import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState;
import dev.lockstep.watch.internal.model.WatchState.DeploymentState;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/** A running {@link Watch}, as its users see it: by HTTP. */
public final class Watching implements AutoCloseable {

    public static final Duration PATIENCE = Duration.ofSeconds(60);

    private final Watch watch;

    public Watching(Path history, UnaryOperator<WatchSettings> settings) {
        watch = Watch.start(settings.apply(new WatchSettings(Access.of("0", null), history)));
    }

    public String get(String path) {
        try (InputStream body = watch.uri().resolve(path).toURL().openStream()) {
            return new String(body.readAllBytes(), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    WatchState state() {
        return Json.MAPPER.readValue(get("api/v1/state"), WatchState.class);
    }

    public WatchState until(Predicate<WatchState> condition) {
        return await().atMost(PATIENCE).pollInterval(Duration.ofMillis(50)).until(this::state, condition);
    }

    /** Waits for a state of the only deployment. */
    DeploymentState untilDeployment(Predicate<DeploymentState> condition) {
        return until(state -> state.deployments().stream().anyMatch(condition))
                .deployments()
                .get(0);
    }

    /** Waits until every primary has its replicas, and the doctor has had a look. */
    void untilWhole(int replicas) {
        untilDeployment(deployment -> deployment.examined()
                && deployment.shards().stream()
                                .flatMap(shard -> shard.nodes().stream())
                                .filter(node -> node.state().equals("replica") && node.lagBytes() != null)
                                .count()
                        == replicas);
    }

    public static List<String> codes(List<Issue> issues) {
        return issues.stream().map(Issue::code).toList();
    }

    @Override
    public void close() {
        watch.close();
    }
}
