package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.Session;
import dev.lockstep.client.View;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Shard;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.data.redis.connection.RedisClusterConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnection;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionProvider;
import reactor.core.scheduler.Schedulers;

/**
 * The Lockstep client behind one connection factory, with the state that all of the factory's connections share. It also owns the original
 * factory, which still serves commands to single nodes. Thread-safe.
 */
public final class FactoryClient implements AutoCloseable {

    /** Half of the time that Kubernetes gives a pod to stop. */
    private static final Duration MAX_STOP_WAIT = Duration.ofSeconds(15);

    private static final Duration NO_TIMEOUT = Duration.ofDays(3650);

    private final Lockstep lockstep;
    private final Deployment deployment;
    private final LettuceConnectionFactory original;
    private final ViewFactory views;
    private final ViewConnections sharedConnections;
    private final PrimaryAwaiter primaryAwaiter;
    private final KeyEventSetting keyEventSetting;
    private final InitialConnection initialConnection;
    private final TransactionLimit transactionLimit;
    private final Duration noReplicasWait;

    /** Used if an address that was configured as standalone turns out to be a cluster. */
    private final LazyClusterFactory detectedClusterFactory;

    private final AtomicReference<CompletableFuture<?>> backgroundWork =
            new AtomicReference<>(CompletableFuture.completedFuture(null));
    private volatile @Nullable KeyCommandListener keyCommandListener;

    /**
     * Connects in the background, so that the application starts even if Redis is down.
     *
     * @param original the factory that is replaced; not started yet
     * @param noReplicasWait how long a write is repeated while the primary has too few replicas
     */
    public FactoryClient(
            Lockstep.Builder builder,
            Deployment deployment,
            ViewFactory views,
            KeyEventSetting keyEventSetting,
            LettuceConnectionFactory original,
            Duration noReplicasWait) {
        this.deployment = deployment;
        this.views = views;
        this.keyEventSetting = keyEventSetting;
        this.original = original;
        this.noReplicasWait = noReplicasWait;
        lockstep = builder.connectLater();
        keyEventSetting.setClient(lockstep);
        transactionLimit = TransactionLimit.of(original.getClientConfiguration());
        sharedConnections = new ViewConnections(views.shared(lockstep), this::hasReplicas);
        primaryAwaiter = new PrimaryAwaiter(lockstep);
        initialConnection = new InitialConnection(lockstep);
        detectedClusterFactory = new LazyClusterFactory(deployment, original);
    }

    public Lockstep lockstep() {
        return lockstep;
    }

    public Deployment deployment() {
        return deployment;
    }

    /** The factory that is replaced, for its settings. It may not have been started. */
    public LettuceConnectionFactory original() {
        return original;
    }

    public InitialConnection initialConnection() {
        return initialConnection;
    }

    PrimaryAwaiter primaryAwaiter() {
        return primaryAwaiter;
    }

    KeyEventSetting keyEventSetting() {
        return keyEventSetting;
    }

    public boolean areAllPrimariesReachable() {
        return lockstep.topology().shards().stream()
                .map(Shard::primary)
                .allMatch(primary -> primary != null && primary.reachable());
    }

    public boolean readsFromReplicas() {
        return views.readFromReplicas();
    }

    private boolean hasReplicas() {
        return lockstep.topology().shards().stream()
                .anyMatch(shard -> !shard.replicas().isEmpty());
    }

    /** Whether this is a cluster, or may turn out to be one because its standalone address has not replied yet. */
    public boolean mayBeCluster() {
        boolean undetermined = deployment.mode() == Deployment.Mode.STANDALONE && !initialConnection.isEstablished();
        return undetermined || lockstep.isCluster();
    }

    /** The command timeout of Spring's factory. Zero means no limit there, and becomes ten years here. */
    public static Duration commandTimeout(LettuceConnectionFactory original) {
        Duration timeout = original.getClientConfiguration().getCommandTimeout();
        return timeout.isPositive() && timeout.compareTo(NO_TIMEOUT) < 0 ? timeout : NO_TIMEOUT;
    }

    /** The timeout that the user has configured. The client's actual one may be longer, so that calls outlast a failover. */
    public Duration configuredTimeout() {
        return deployment.isTimeoutSet() ? deployment.timeout() : commandTimeout(original);
    }

    /** The view of the primaries, with any {@link TimeoutOverride}. */
    public View<String, String> primary() {
        Duration timeout = TimeoutOverride.current();
        return timeout == null ? lockstep.primary() : lockstep.primary().within(timeout);
    }

    /** The connections for calls that belong to no HTTP request. */
    public ViewConnections sharedConnections() {
        return sharedConnections;
    }

    public ViewConnections connectionsOf(Session session, boolean replicasAllowed) {
        return new ViewConnections(
                replicasAllowed ? views.forSession(session) : views.onPrimary(session), this::hasReplicas);
    }

    public void setKeyCommandListener(KeyCommandListener listener) {
        keyCommandListener = listener;
    }

    @Nullable
    KeyCommandListener keyCommandListener() {
        return keyCommandListener;
    }

    /** Waits before a call, so that connecting does not use up its timeout. Event loops and callers with their own timeout do not wait. */
    public void awaitInitialConnection() {
        if (TimeoutOverride.current() == null && !isEventLoop()) {
            initialConnection.await();
        }
    }

    public static boolean isEventLoop() {
        return Thread.currentThread() instanceof FastThreadLocalThread || Schedulers.isInNonBlockingThread();
    }

    /** Creates a blocking connection of Spring Data, which opens no socket of its own. */
    public LettuceConnection newConnection(
            ViewConnections connections, LettuceConnectionProvider provider, int database) {
        // A caller with its own timeout, such as a cache fill, prefers a quick failure.
        Duration retryTime = TimeoutOverride.current() == null ? noReplicasWait : Duration.ZERO;
        ConnectionSelector selector = new ConnectionSelector(
                connections, original.getShareNativeConnection(), transactionLimit, lockstep::isCluster, retryTime);
        return new LockstepConnection(this, selector, provider, database);
    }

    /** A connection to the nodes of a cluster, outside Lockstep. */
    public RedisClusterConnection newClusterConnection() {
        initialConnection.await();
        return clusterFactory().getClusterConnection();
    }

    /** Spring's own factory for the nodes of a cluster. */
    public LettuceConnectionFactory clusterFactory() {
        if (deployment.database() != 0 && lockstep.isCluster()) {
            throw new InvalidDataAccessApiUsageException(
                    "Cross-slot commands and commands to individual cluster nodes are not supported on database "
                            + deployment.database()
                            + ". Put the keys of the command into one slot with a hash tag, or use database 0");
        }
        return deployment.mode() == Deployment.Mode.STANDALONE && lockstep.isCluster()
                ? detectedClusterFactory.get()
                : startedOriginal();
    }

    public LettuceConnectionFactory startedOriginal() {
        synchronized (original) {
            if (!original.isRunning()) {
                original.afterPropertiesSet();
                original.start();
            }
        }
        return original;
    }

    /** Makes {@link #awaitBackgroundWork} wait for work that needs the factory's connections. */
    public void delayStopUntil(CompletableFuture<?> work) {
        backgroundWork.accumulateAndGet(work, CompletableFuture::allOf);
    }

    /** Waits at a shutdown for the work of {@link #delayStopUntil}, for at most the timeout of a call. */
    public void awaitBackgroundWork() {
        CompletableFuture.allOf(backgroundWork.getAndSet(CompletableFuture.completedFuture(null)))
                .orTimeout(Math.min(deployment.timeout().toNanos(), MAX_STOP_WAIT.toNanos()), TimeUnit.NANOSECONDS)
                .exceptionally(_ -> null) // the work reports its own failure
                .join();
    }

    @Override
    public void close() {
        primaryAwaiter.close();
        detectedClusterFactory.close();
        lockstep.close();
    }
}
