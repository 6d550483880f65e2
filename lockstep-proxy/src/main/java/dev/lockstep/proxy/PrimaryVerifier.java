package dev.lockstep.proxy;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.Hosts;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Standing;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.EventLoop;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Proves that a client's connection has reached the primary's process, without sending a byte on it.
 *
 * <p>It holds one control connection, on which it has checked the run ID. Clients' connections go to the same IP address and port. If the
 * process answers as a primary after such a connection was made, it owned the port meanwhile, so a restarted server cannot have got that
 * connection. An instance ends with its control connection.
 */
final class PrimaryVerifier {
    private static final int HEARTBEATS_PER_ACCESS_CHECK = 5;

    record Context(
            TopologyWatcher watcher,
            EventLoop loop,
            ServerDialer ownDialer,
            ServerDialer clientDialer,
            boolean needsPassword,
            boolean withholdsCertificate) {}

    private final Context context;
    private final NodeAddress node;
    private final Runnable onChange;
    private final ControlConnection control;
    private final Future<?> heartbeat;
    /** Callers that need a reply to a request which is not sent yet. */
    private List<Consumer<Boolean>> nextBatch = new ArrayList<>();

    private boolean requestInFlight;
    private long heartbeats;
    private boolean verified;
    private boolean busy;
    private boolean unfit;
    private @Nullable Throwable failure;

    /** @param onChange runs in a task of its own, once the server is verified and once this has failed */
    PrimaryVerifier(Context context, NodeAddress node, String runId, Runnable onChange) {
        this.context = context;
        this.node = node;
        this.onChange = onChange;
        control = new ControlConnection(
                context.ownDialer(), node, InetSocketAddress.createUnresolved(node.host(), node.port()));
        heartbeat = context.loop().scheduleWithFixedDelay(this::sendHeartbeat, 1, 1, TimeUnit.SECONDS);
        context.watcher()
                .deployment()
                .resolveCredentials()
                .thenComposeAsync(control::logIn, context.loop()) // a refusal shows in the next reply
                .thenCompose(_ -> control.send("INFO", "server"))
                .thenAccept(reply -> checkRunId(reply, runId))
                .thenCompose(_ -> control.send("INFO", "replication"))
                .thenAccept(this::checkRole)
                .thenCompose(_ -> control.send("INFO", "persistence"))
                .thenAccept(PrimaryVerifier::checkLoaded)
                .thenCompose(_ -> checkAccess())
                .whenCompleteAsync((_, cause) -> onVerified(cause), context.loop());
    }

    private void checkRunId(String reply, String expected) {
        boolean matches = expected.equals(new InfoText(requireSuccess(reply)).field("run_id"));
        context.watcher().landed(node, matches, null);
        if (!matches) {
            throw new IllegalStateException("its run_id has changed, so the server was restarted or replaced");
        }
    }

    private void checkRole(String reply) {
        // A server cannot change its role during a script, and clients must be able to send SCRIPT KILL.
        busy = verified && reply.startsWith("-BUSY ");
        if (!busy && Standing.of(requireSuccess(reply)).role() != Role.PRIMARY) {
            unfit = true;
            throw new IllegalStateException("it has been demoted to a replica");
        }
    }

    private static void checkLoaded(String reply) {
        if (new InfoText(requireSuccess(reply)).number("loading", 0) == 1) {
            throw new IllegalStateException("it is loading its data");
        }
    }

    private static String requireSuccess(String reply) {
        if (reply.startsWith("-")) {
            throw new IllegalStateException("it returned " + reply.substring(1));
        }
        return reply;
    }

    /** Tests what a client gets that does not log in. */
    private CompletableFuture<?> checkAccess() {
        if (!context.needsPassword() && !context.withholdsCertificate()) {
            return CompletableFuture.completedFuture(null);
        }
        ControlConnection anonymous = new ControlConnection(context.clientDialer(), node, control.remoteAddress());
        return anonymous
                .send("PING")
                .whenComplete((_, _) -> anonymous.close())
                .exceptionallyCompose(this::explainRejection)
                .thenAccept(this::checkPasswordRequired);
    }

    private CompletableFuture<String> explainRejection(Throwable cause) {
        if (!context.withholdsCertificate()) {
            return CompletableFuture.failedFuture(cause);
        }
        // Only a server that is still there has rejected the connection.
        return control.send("INFO", "server").thenApply(_ -> {
            throw new ProxyException("it rejects connections without a client certificate (" + Causes.rootMessage(cause)
                    + "). To use the proxy's certificate (certFile in the Redis URI) for all client connections, add"
                    + " --lend-certificate");
        });
    }

    private void checkPasswordRequired(String reply) {
        if (!context.needsPassword() || reply.startsWith("-NOAUTH")) {
            return;
        }
        if (!reply.startsWith("-NOPERM")) {
            requireSuccess(reply);
        }
        unfit = true;
        throw new ProxyException("it requires no password, so the proxy would expose it to anyone who can reach"
                + " the --bind address. Set a password on the server,"
                + " require client certificates with --tls-ca, or add --allow-no-password");
    }

    private void onVerified(@Nullable Throwable cause) {
        if (cause == null) {
            verified = true;
            onChange.run();
        } else {
            fail(cause);
        }
    }

    private void sendHeartbeat() {
        confirm(_ -> {});
        if (isVerified() && context.needsPassword() && ++heartbeats % HEARTBEATS_PER_ACCESS_CHECK == 0) {
            checkAccess().whenComplete((_, cause) -> {
                if (cause != null && unfit) {
                    fail(cause);
                }
            });
        }
    }

    /** The IP address and port of the verified process. */
    String reachedAddress() {
        InetSocketAddress address = (InetSocketAddress) control.remoteAddress();
        return Hosts.uriHost(address.getAddress().getHostAddress()) + ":" + address.getPort();
    }

    /** Connects to the address of the verified process. */
    ChannelFuture connect(ChannelHandler handler) {
        return context.clientDialer().connect(node, control.remoteAddress(), handler);
    }

    /** Reports whether the process is the primary at some time after this call. Concurrent callers share one request. */
    void confirm(Consumer<Boolean> result) {
        if (!isVerified()) {
            result.accept(false);
            return;
        }
        nextBatch.add(result);
        sendBatch();
    }

    private void sendBatch() {
        if (requestInFlight || nextBatch.isEmpty()) {
            return;
        }
        List<Consumer<Boolean>> batch = nextBatch;
        nextBatch = new ArrayList<>();
        requestInFlight = true;
        control.send("INFO", "replication").thenAccept(this::checkRole).whenComplete((_, cause) -> {
            requestInFlight = false;
            if (cause != null) {
                fail(cause);
            }
            batch.forEach(result -> result.accept(cause == null));
            sendBatch();
        });
    }

    private void fail(Throwable cause) {
        if (failure == null) {
            failure =
                    cause instanceof CompletionException ? Objects.requireNonNullElse(cause.getCause(), cause) : cause;
            close();
            context.loop().execute(onChange);
        }
    }

    boolean isVerified() {
        return verified && !control.isClosed();
    }

    boolean hasEnded() {
        return failure != null || (verified && control.isClosed());
    }

    /** Whether the server runs a long script, so that the topology takes it for unreachable. */
    boolean isBusy() {
        return busy;
    }

    /** Whether even established connections must end: the server is a replica, or has no password. */
    boolean isUnfit() {
        return unfit;
    }

    @Nullable
    Throwable failure() {
        return failure;
    }

    void close() {
        heartbeat.cancel(false);
        control.close();
    }
}
