package dev.lockstep.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import io.lettuce.core.ScanCursor;
import io.lettuce.core.api.StatefulRedisConnection;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Callers take none of the client's locks, so however many there are, they cannot keep its own threads waiting. */
@Timeout(120)
class CallerLocksIT {

    private static final Duration BOUND = Duration.ofSeconds(20);

    /** The locks under which the client takes others, in its order. The test would deadlock in another. */
    private static final List<String> OUTER_LOCKS = List.of(
            "RoutingTable",
            "ClusterRouter",
            "SlotHandoff",
            "TrackedLane",
            "PrimaryLane",
            "KeyRepair",
            "ReplicaRouter",
            "ReplicaLane",
            "ShardHistory");

    @ParameterizedTest
    @CsvSource({"standalone, true", "standalone, false", "cluster, false"})
    void callsAreMadeWhileAllMonitorsOfTheClientAreHeld(String kind, boolean primaryIsUp) throws Exception {
        LocalRedis servers = kind.equals("cluster")
                ? LocalRedis.cluster().replicas(0)
                : LocalRedis.standalone().replicas(1);
        try (LocalDeployment redis = servers.start();
                Lockstep cache = Lockstep.connect(redis.uri())) {
            StatefulRedisConnection<String, String> pipeline = cache.replica().connection();
            pipeline.setAutoFlushCommands(false);
            Session earlier = cache.newSession();
            earlier.session().sync().set("key", "value");
            SessionToken token = earlier.token();
            cache.primary().sync().blpop(0.01, "jobs");
            if (kind.equals("cluster")) { // so that calls wait for the slot
                redis.dataNodes().forEach(node -> node.command("CLUSTER", "DELSLOTS", "12539"));
            } else if (!primaryIsUp) {
                redis.primary().kill();
            }
            await().atMost(BOUND).until(() -> (cache.problem() == null) == primaryIsUp);
            Set<Object> parts = Collections.newSetFromMap(new IdentityHashMap<>());
            collect(List.of(cache, pipeline), parts);
            assertThat(parts).anyMatch(part -> part.getClass().getSimpleName().equals("PrimaryLane"));

            Runnable calls = () -> {
                cache.primary().async().incr("key");
                cache.primary().async().blpop(1, "jobs");
                cache.primary().async().scriptLoad("return 1");
                cache.primary().async().hscan("key", ScanCursor.of("7"));
                cache.replica().async().set("key", "value");
                cache.replica().async().get("other");
                cache.replica()
                        .reading(Consistency.boundedStaleness(Duration.ofSeconds(1)))
                        .async()
                        .get("other");
                cache.newSession(token).replica().async().get("key");
                pipeline.async().get("key");
                pipeline.async().set("key", "value");
            };
            whileHolding(
                    parts.stream()
                            .sorted(Comparator.comparingInt(CallerLocksIT::lockOrder))
                            .iterator(),
                    () -> assertThat(CompletableFuture.runAsync(calls, task -> new Thread(task).start()))
                            .succeedsWithin(BOUND));
        }
    }

    private static int lockOrder(Object part) {
        int index = OUTER_LOCKS.indexOf(part.getClass().getSimpleName());
        return index < 0 ? OUTER_LOCKS.size() : index;
    }

    private static void whileHolding(Iterator<Object> monitors, Runnable action) {
        if (!monitors.hasNext()) {
            action.run();
            return;
        }
        synchronized (monitors.next()) {
            whileHolding(monitors, action);
        }
    }

    /** Adds the client's objects that can be reached from this one. */
    private static void collect(Object object, Set<Object> parts) throws IllegalAccessException {
        if (object instanceof Collection<?> elements) {
            for (Object element : new ArrayList<>(elements)) {
                collect(element, parts);
            }
        } else if (object instanceof AtomicReference<?> reference) {
            collect(reference.get(), parts);
        } else if (object instanceof AtomicReferenceArray<?> array) {
            for (int i = 0; i < array.length(); i++) {
                collect(array.get(i), parts);
            }
        } else if (object != null && isOfClient(object.getClass()) && parts.add(object)) {
            for (Class<?> type = object.getClass(); type != null; type = type.getSuperclass()) {
                for (Field field : type.getDeclaredFields()) {
                    if (!Modifier.isStatic(field.getModifiers()) && field.trySetAccessible()) {
                        collect(field.get(object), parts);
                    }
                }
            }
        }
    }

    private static boolean isOfClient(Class<?> type) {
        return type.getName().startsWith("dev.lockstep.client.") && !type.isEnum();
    }
}
