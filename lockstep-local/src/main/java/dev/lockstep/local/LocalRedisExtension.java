package dev.lockstep.local;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * A JUnit extension (5 and 6) that runs a deployment for the tests of a class.
 *
 * <pre>{@code
 *
 * @RegisterExtension
 * static final LocalRedisExtension redis = LocalRedisExtension.running(LocalRedis.sentinel().password("secret"));
 * @Test
 * void survivesAFailover(LocalDeployment deployment) { … }
 * }</pre>
 * <p>A static field starts it before all tests of a class and stops it after them; {@link #freshForEachTest} (or a field that is not
 * static) gives each test its own, {@link #forTheWholeRun} all classes one. With {@code @ExtendWith(LocalRedisExtension.class)} it is
 * one standalone server. When a test fails, the ends of the servers' logs are attached to its exception as a suppressed one. Tests may
 * run in parallel.
 *
 * <p>If the static field is in a base class, each subclass gets new and empty servers. They reuse the earlier ports, so that a
 * framework that keeps connections from class to class, as Spring does, finds them. On Linux, the ports stay reserved between classes.
 * Elsewhere, a server gets a new port if another program has taken its own.
 */
public final class LocalRedisExtension
        implements BeforeAllCallback, AfterAllCallback, BeforeEachCallback, AfterEachCallback, ParameterResolver {
    private static final int LOG_TAIL_LINES = 50;

    private final LocalRedis builder;
    private boolean freshPerTest;
    private boolean keptForWholeRun;
    private boolean flushPerTest;
    /** How many test classes are between beforeAll and afterAll. Stays 0 for a non-static field, for which JUnit calls neither. */
    private int activeClasses;

    private Map<String, Integer> previousPorts = Map.of();
    /** Keeps concurrent tests off {@link #previousPorts}. No callback marks the last class, so the last leases end with the JVM. */
    private List<PortLease> retainedLeases = List.of();

    private @Nullable LocalDeployment deployment;

    /** The deployments of {@link #freshForEachTest}, by test. Several may run at the same time. */
    private final Map<String, TestDeployment> deploymentsByTest = new ConcurrentHashMap<>();

    private record TestDeployment(LocalDeployment deployment, Thread thread) {}

    /** One standalone server; for {@code @ExtendWith}. */
    public LocalRedisExtension() {
        this(LocalRedis.standalone());
    }

    private LocalRedisExtension(LocalRedis builder) {
        this.builder = builder;
    }

    /** Creates an extension that runs the deployment which the builder describes. */
    public static LocalRedisExtension running(LocalRedis builder) {
        return new LocalRedisExtension(builder);
    }

    /** One standalone server. */
    public static LocalRedisExtension standalone() {
        return running(LocalRedis.standalone());
    }

    /** One primary, 2 replicas and 3 Sentinels. */
    public static LocalRedisExtension sentinel() {
        return running(LocalRedis.sentinel());
    }

    /** 3 shards, each of one primary and 1 replica. */
    public static LocalRedisExtension cluster() {
        return running(LocalRedis.cluster());
    }

    /** Starts a new deployment for every test, so that one test's faults cannot affect the next test. */
    public LocalRedisExtension freshForEachTest() {
        freshPerTest = true;
        return this;
    }

    /**
     * Keeps one deployment for all classes that share this extension through a static field of a base class. Use it when those classes also
     * share connections, as with Spring's cached application context.
     *
     * <p>The deployment starts on first use, and stops only when the JVM exits or is killed. Frameworks keep their contexts that long, and
     * build tools may start JUnit several times in one JVM.
     */
    public LocalRedisExtension forTheWholeRun() {
        keptForWholeRun = true;
        return this;
    }

    /** Deletes all keys before each test, with {@link LocalDeployment#flushAll}; for tests that run one after another. */
    public LocalRedisExtension flushedForEachTest() {
        flushPerTest = true;
        return this;
    }

    /**
     * The deployment of the running test.
     *
     * @throws IllegalStateException when none runs
     */
    public LocalDeployment deployment() {
        return freshPerTest ? currentTestDeployment() : sharedDeployment();
    }

    /** Returns the deployment of the only running test or, with parallel tests, of the test on the calling thread. */
    private LocalDeployment currentTestDeployment() {
        List<TestDeployment> running = List.copyOf(deploymentsByTest.values());
        for (TestDeployment candidate : running) {
            if (running.size() == 1 || candidate.thread().equals(Thread.currentThread())) {
                return candidate.deployment();
            }
        }
        throw new IllegalStateException(
                running.isEmpty()
                        ? "No test is running. Access the deployment from within a test method"
                        : running.size()
                                + " tests are running in parallel, each with its own deployment, and this thread"
                                + " belongs to none of them. Declare a LocalDeployment parameter in the test method,"
                                + " and pass it to the thread");
    }

    private synchronized LocalDeployment sharedDeployment() {
        if (deployment == null && isKeptForWholeRun()) {
            deployment = builder.start();
        }
        if (deployment == null) {
            throw new IllegalStateException("The deployment is available only while tests are running");
        }
        return deployment;
    }

    private boolean isKeptForWholeRun() {
        if (keptForWholeRun && freshPerTest) {
            throw new IllegalStateException("freshForEachTest() and forTheWholeRun() cannot be combined");
        }
        return keptForWholeRun;
    }

    /** The URI of the deployment of the running test, passwords included. */
    public String uri() {
        return deployment().uri();
    }

    @Override
    public synchronized void beforeAll(ExtensionContext context) {
        activeClasses++; // JUnit also calls this for a nested class
        if (isKeptForWholeRun()) {
            deployment();
        } else if (!freshPerTest && deployment == null) {
            deployment = builder.startOnPorts(previousPorts);
        }
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        if (isKeptForWholeRun() || !freshPerTest) {
            prepareSharedDeployment();
        } else {
            deploymentsByTest.put(context.getUniqueId(), new TestDeployment(builder.start(), Thread.currentThread()));
        }
    }

    private synchronized void prepareSharedDeployment() {
        if (keptForWholeRun && activeClasses == 0) {
            throw new IllegalStateException("forTheWholeRun() requires the extension to be in a static field");
        }
        if (deployment == null) {
            deployment = builder.start();
        }
        if (flushPerTest) {
            deployment.flushAll();
        }
    }

    @Override
    public void afterEach(ExtensionContext context) {
        TestDeployment ended = deploymentsByTest.remove(context.getUniqueId());
        if (ended == null) {
            afterTestOnSharedDeployment(context);
        } else {
            addLogs(context, ended.deployment());
            ended.deployment().close();
        }
    }

    private synchronized void afterTestOnSharedDeployment(ExtensionContext context) {
        if (deployment != null) {
            addLogs(context, deployment);
        }
        if (activeClasses == 0) {
            stop();
        }
    }

    private static void addLogs(ExtensionContext context, LocalDeployment testDeployment) {
        context.getExecutionException().ifPresent(failure -> failure.addSuppressed(new ServerLogs(testDeployment)));
    }

    @Override
    public synchronized void afterAll(ExtensionContext context) {
        if (--activeClasses == 0 && deployment != null && !keptForWholeRun) {
            retainPorts(deployment);
            stop();
        }
    }

    private void retainPorts(LocalDeployment ending) {
        previousPorts = ending.servers().stream().collect(Collectors.toMap(LocalServer::name, LocalServer::port));
        retainedLeases.forEach(PortLease::close);
        retainedLeases = ending.detachReusableLeases();
    }

    private void stop() {
        if (deployment != null && !keptForWholeRun) {
            deployment.close();
            deployment = null;
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == LocalDeployment.class;
    }

    @Override
    public LocalDeployment resolveParameter(ParameterContext parameter, ExtensionContext context) {
        TestDeployment ofTest = deploymentsByTest.get(context.getUniqueId());
        return ofTest != null ? ofTest.deployment() : deployment();
    }

    /** What the servers of a failed test wrote last; has no stack trace, since it is not a failure of its own. */
    private static final class ServerLogs extends Exception {
        ServerLogs(LocalDeployment deployment) {
            super(text(deployment), null, false, false);
        }

        private static String text(LocalDeployment deployment) {
            StringBuilder text = new StringBuilder("Last lines of the server logs:");
            for (LocalServer server : deployment.servers()) {
                text.append("\n--- ")
                        .append(server)
                        .append(server.isAlive() ? "" : ", down")
                        .append('\n')
                        .append(server.logTail(LOG_TAIL_LINES));
            }
            return text.toString();
        }
    }
}
