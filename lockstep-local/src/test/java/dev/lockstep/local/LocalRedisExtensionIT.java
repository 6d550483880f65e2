package dev.lockstep.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;
import static org.junit.jupiter.api.Assumptions.assumingThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.net.BindException;
import java.net.ConnectException;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
class LocalRedisExtensionIT {
    /** Which folder each example test has seen. */
    private static final Map<String, Path> SEEN = new ConcurrentHashMap<>();

    /** The names and ports of the servers that each example class has seen. */
    private static final Map<String, Map<String, Integer>> PORTS = new ConcurrentHashMap<>();

    @ExtendWith(LocalRedisExtension.class)
    static class Failing {
        @Test
        void fails(LocalDeployment redis) {
            SEEN.put("fails", redis.directory());
            redis.primary().kill();
            fail("on purpose");
        }
    }

    static class Shared {
        @RegisterExtension
        static final LocalRedisExtension redis =
                LocalRedisExtension.running(LocalRedis.standalone().replicas(1));

        @Test
        void first(LocalDeployment deployment) {
            SEEN.put("shared first", deployment.directory());
            assertThat(redis.uri()).isEqualTo(deployment.uri());
            assertThat(deployment.replicas()).hasSize(1);
        }

        @Test
        void second() {
            SEEN.put("shared second", redis.deployment().directory());
        }

        @Nested
        class Inner {
            @Test
            void third() {
                SEEN.put("shared third", redis.deployment().directory());
            }
        }
    }

    static class Fresh {
        @RegisterExtension
        static final LocalRedisExtension redis =
                LocalRedisExtension.standalone().freshForEachTest();

        @Test
        void first() {
            SEEN.put("fresh first", redis.deployment().directory());
        }

        @Test
        void second() {
            SEEN.put("fresh second", redis.deployment().directory());
        }
    }

    @Execution(ExecutionMode.CONCURRENT)
    static class FreshAtOnce {
        private static final CyclicBarrier BOTH = new CyclicBarrier(2);

        @RegisterExtension
        static final LocalRedisExtension redis =
                LocalRedisExtension.standalone().freshForEachTest();

        @Test
        void first(LocalDeployment deployment) throws Exception {
            BOTH.await(30, TimeUnit.SECONDS);
            SEEN.put("at once first", deployment.directory());
            assertThat(redis.deployment()).isSameAs(deployment);
        }

        @Test
        void second(LocalDeployment deployment) throws Exception {
            BOTH.await(30, TimeUnit.SECONDS);
            SEEN.put("at once second", deployment.directory());
            assertThat(redis.deployment()).isSameAs(deployment);
        }
    }

    abstract static class Base {
        @RegisterExtension
        static final LocalRedisExtension redis =
                LocalRedisExtension.running(LocalRedis.sentinel().replicas(1));

        @Test
        void findsNothing() {
            LocalDeployment deployment = redis.deployment();
            assertThat(deployment.primary().command("DBSIZE")).isEqualTo(0L);
            deployment.primary().command("SET", "foo", "bar");
            String name = getClass().getSimpleName();
            SEEN.put(name, deployment.directory());
            PORTS.put(
                    name,
                    deployment.servers().stream().collect(Collectors.toMap(LocalServer::name, LocalServer::port)));
        }
    }

    static class One extends Base {}

    static class Other extends Base {}

    private static List<Throwable> failuresOf(Class<?> example) {
        List<Throwable> failures = new ArrayList<>();
        LauncherFactory.create()
                .execute(
                        LauncherDiscoveryRequestBuilder.request()
                                .selectors(selectClass(example))
                                .configurationParameter("junit.jupiter.execution.parallel.enabled", "true")
                                .build(),
                        new TestExecutionListener() {
                            @Override
                            public void executionFinished(TestIdentifier test, TestExecutionResult result) {
                                result.getThrowable().ifPresent(failures::add);
                            }
                        });
        return failures;
    }

    @Test
    void aFailedTestCarriesTheLogsOfTheServers() {
        List<Throwable> failures = failuresOf(Failing.class);
        assertThat(failures).singleElement().satisfies(failure -> {
            assertThat(failure).hasMessage("on purpose");
            assertThat(failure.getSuppressed()[0])
                    .hasMessageContaining("node-1")
                    .hasMessageContaining(", down")
                    .hasMessageContaining("Ready to accept connections");
        });
        assertThat(SEEN.get("fails")).doesNotExist();
    }

    @Test
    void theTestsOfAClassShareADeployment() {
        assertThat(failuresOf(Shared.class)).isEmpty();
        assertThat(SEEN).containsKeys("shared first", "shared second", "shared third");
        assertThat(new HashSet<>(
                        List.of(SEEN.get("shared first"), SEEN.get("shared second"), SEEN.get("shared third"))))
                .singleElement()
                .satisfies(folder -> assertThat(folder).doesNotExist());
    }

    @Test
    void theNextClassOfABaseClassFindsNewServersOnTheSamePorts() {
        assertThat(failuresOf(One.class)).isEmpty();
        assumingThat(
                OS.LINUX.isCurrentOs(),
                () -> assertThat(PORTS.get("One")).hasSize(5).allSatisfy(LocalRedisExtensionIT::assertReserved));
        assertThat(failuresOf(Other.class)).isEmpty();
        assertThat(SEEN.get("Other")).isNotEqualTo(SEEN.get("One"));
        assertThat(PORTS.get("Other")).isEqualTo(PORTS.get("One"));
    }

    /** Asserts that nothing listens on the port, and that the search of a concurrent test for a free port skips it. */
    private static void assertReserved(String server, int port) {
        assertThatThrownBy(() -> new Socket("127.0.0.1", port).close(), server).isInstanceOf(ConnectException.class);
        assertThatThrownBy(
                        () -> {
                            try (Socket competitor = new Socket()) {
                                competitor.setReuseAddress(false);
                                competitor.bind(PortLease.loopback(port));
                            }
                        },
                        server)
                .isInstanceOf(BindException.class);
    }

    @Test
    void eachTestMayHaveItsOwnDeployment() {
        assertThat(failuresOf(Fresh.class)).isEmpty();
        assertThat(SEEN.get("fresh first"))
                .isNotEqualTo(SEEN.get("fresh second"))
                .doesNotExist();
        assertThat(SEEN.get("fresh second")).doesNotExist();
    }

    @Test
    void testsThatRunAtTheSameTimeDoNotMeet() {
        assertThat(failuresOf(FreshAtOnce.class)).isEmpty();
        assertThat(SEEN.get("at once first"))
                .isNotEqualTo(SEEN.get("at once second"))
                .doesNotExist();
        assertThat(SEEN.get("at once second")).doesNotExist();
    }
}
