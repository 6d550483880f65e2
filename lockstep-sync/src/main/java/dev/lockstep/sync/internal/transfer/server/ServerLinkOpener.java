package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Tls;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.TcpKeepAlive;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.SslVerifyMode;
import io.lettuce.core.resource.DefaultEventLoopGroupProvider;
import io.lettuce.core.resource.Transports;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.netty.resolver.AddressResolverGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Connects to the data nodes of one deployment: TCP, then TLS, AUTH and CLIENT SETNAME. Thread-safe. */
public final class ServerLinkOpener {

    private static final WriteBufferWaterMark WATER_MARK = new WriteBufferWaterMark(256 << 10, 1 << 20);
    static final int MAX_READ_BYTES = 1 << 20;

    private static final AddressResolverGroup<?> RESOLVER = NameResolver.standard();

    private final Deployment deployment;
    /** Shared by all connections, so that those which batch their socket reads pause at the same times. */
    private final ReadPacer pacer = new ReadPacer(System::nanoTime);

    public ServerLinkOpener(Deployment deployment) {
        this.deployment = deployment;
    }

    /** Event loops on daemon threads of this name. They use Lettuce's transport, which is epoll where that is available. */
    public static EventLoopGroup loops(String name, int threads) {
        return new DefaultEventLoopGroupProvider(threads, pool -> new DefaultThreadFactory(name, true))
                .allocate(Transports.eventLoopGroupClass());
    }

    public Duration keepAliveTimeout() {
        return deployment.keepAliveTimeout();
    }

    /** Builds a new context for each connection, as Lettuce does, so that renewed certificates are used. Null without TLS. */
    private @Nullable SslContext ssl() {
        Tls tls = deployment.tls();
        if (tls == null) {
            return null;
        }
        try {
            SslContextBuilder builder = deployment
                    .clientOptions()
                    .getSslOptions()
                    .createSslContextBuilder()
                    .endpointIdentificationAlgorithm(tls.verifyPeer() == SslVerifyMode.FULL ? "HTTPS" : null);
            if (tls.verifyPeer() == SslVerifyMode.NONE) {
                builder.trustManager(InsecureTrustManagerFactory.INSTANCE);
            }
            return builder.build();
        } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
            throw new OperatorNeededException(
                    Message.of("sync.server.tls-files", RetryLaterException.causesMessage(e)), e);
        }
    }

    /**
     * Connects to a node. The future completes when the node accepts commands, or fails with an {@link OperatorNeededException}.
     * {@link Deployment#connectTimeout} limits the connect and the handshake at each address of the node's name.
     *
     * @param loops from {@link #loops}, or one of them; the caller closes them
     * @param name what {@code CLIENT LIST} shall show
     * @param listener learns of the loss only if the connection was made
     */
    public CompletableFuture<ServerLink> open(
            EventLoopGroup loops, NodeAddress node, String name, ServerLink.Listener listener) {
        // Tries the name's next address after any failure, except an error reply, which shows that a server was found.
        return NameResolver.connectToAnyAddress(
                node,
                () -> connect(loops, node, name, listener),
                failure -> Causes.find(failure, ErrorReplyException.class) == null);
    }

    private CompletableFuture<ServerLink> connect(
            EventLoopGroup loops, NodeAddress node, String name, ServerLink.Listener listener) {
        long timeoutMillis = deployment.connectTimeout().toMillis();
        Attempt attempt = new Attempt(node, listener);
        SslContext ssl = ssl();
        new Bootstrap()
                .group(loops)
                .channel(Transports.socketChannelClass())
                .resolver(RESOLVER)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, (int) Math.min(timeoutMillis, Integer.MAX_VALUE))
                .option(ChannelOption.TCP_NODELAY, true)
                .option(ChannelOption.WRITE_BUFFER_WATER_MARK, WATER_MARK)
                .option(
                        ChannelOption.RECVBUF_ALLOCATOR,
                        new AdaptiveRecvByteBufAllocator(2048, 16 << 10, MAX_READ_BYTES))
                .handler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        TcpKeepAlive.of(deployment).applyTo(channel);
                        NameResolver.observe(channel);
                        if (ssl != null) {
                            SslHandler handler = ssl.newHandler(channel.alloc(), node.host(), node.port());
                            handler.setHandshakeTimeoutMillis(timeoutMillis);
                            channel.pipeline().addLast(handler);
                        }
                        ServerLink link = new ServerLink(channel, node, attempt, System::nanoTime, pacer);
                        channel.pipeline().addLast(link.handler());
                        link.whenReady(() -> {
                            Runnable timeOut = () -> attempt.timeOut(link, timeoutMillis);
                            channel.eventLoop().schedule(timeOut, timeoutMillis, TimeUnit.MILLISECONDS);
                            logIn(link, name, attempt);
                        });
                    }
                })
                .connect(node.host(), node.port())
                .addListener(connected -> {
                    if (!connected.isSuccess()) {
                        Message reason = connectFailure(connected.cause());
                        attempt.fail(Message.of("sync.server.unreachable", node, reason, NameResolver.describe(node)));
                    }
                });
        return attempt.result;
    }

    /** Removes the socket address with which Netty ends a connect error, as in {@code Connection refused: localhost/127.0.0.1:6379}. */
    private static Message connectFailure(Throwable failure) {
        return Message.verbatim(
                RetryLaterException.causesMessage(failure).toString().replaceAll(": \\S*/\\S+:\\d+", ""));
    }

    /** Logs in once the deployment's provider has supplied the credentials, which it may do on any thread. */
    private void logIn(ServerLink link, String name, Attempt attempt) {
        var _ = deployment.resolveCredentials().whenComplete((credentials, failure) -> {
            if (failure != null) {
                attempt.failAndClose(link, RetryLaterException.causesMessage(failure));
            } else {
                link.runOnLoop(() -> logIn(link, name, attempt, credentials));
            }
        });
    }

    private static void logIn(ServerLink link, String name, Attempt attempt, RedisCredentials credentials) {
        if (!credentials.hasPassword()) {
            setName(link, name, attempt);
            return;
        }
        String user = credentials.hasUsername() ? credentials.getUsername() : "default";
        String password = String.valueOf(credentials.getPassword());
        Consumer<Reply> authenticated = reply -> {
            if (reply instanceof Reply.Failure failure) {
                attempt.failAndClose(link, Message.of("sync.server.auth-failed", user), failure);
            } else {
                setName(link, name, attempt);
            }
        };
        link.sendCommand(RespCommand.of("AUTH", user, password), reply -> {
            // Redis 5 and some proxies know no users.
            if (user.equals("default") && reply instanceof Reply.Failure failure && failure.is(ErrorCode.OTHER)) {
                link.sendCommand(RespCommand.of("AUTH", password), authenticated);
            } else {
                authenticated.accept(reply);
            }
        });
    }

    private static void setName(ServerLink link, String name, Attempt attempt) {
        Consumer<Reply> named = reply -> {
            // A user without the right to name its connections may still use them. Only NOAUTH ends the attempt.
            if (reply instanceof Reply.Failure failure && failure.is(ErrorCode.NOAUTH)) {
                attempt.failAndClose(link, Message.of("sync.server.auth-required"), failure);
            } else {
                attempt.succeed(link);
            }
        };
        link.sendCommand(RespCommand.of("CLIENT", "SETNAME", name), named);
    }

    /** One attempt to connect. A lost connection fails it; once it has succeeded, events go to the delegate. Confined to one loop. */
    private static final class Attempt implements ServerLink.Listener {
        final CompletableFuture<ServerLink> result = new CompletableFuture<>();
        private final NodeAddress node;
        private final ServerLink.Listener delegate;

        Attempt(NodeAddress node, ServerLink.Listener delegate) {
            this.node = node;
            this.delegate = delegate;
        }

        void succeed(ServerLink link) {
            if (!result.complete(link)) {
                link.close();
            }
        }

        void timeOut(ServerLink link, long timeoutMillis) {
            if (!result.isDone()) {
                failAndClose(link, Message.of("sync.server.handshake-timeout", timeoutMillis));
            }
        }

        void failAndClose(ServerLink link, Message reason) {
            fail(Message.of("sync.server.setup-failed", node, reason));
            link.close();
        }

        void failAndClose(ServerLink link, Message context, Reply.Failure error) {
            result.completeExceptionally(new ErrorReplyException(
                    Message.of("sync.server.setup-rejected", node, context, error.text()), error.text()));
            link.close();
        }

        void fail(Message reason) {
            result.completeExceptionally(new OperatorNeededException(reason));
        }

        @Override
        public void onWritable() {
            if (succeeded()) {
                delegate.onWritable();
            }
        }

        @Override
        public void onClosed(Message reason) {
            fail(Message.of("sync.server.setup-failed", node, reason));
            if (succeeded()) {
                delegate.onClosed(reason);
            }
        }

        private boolean succeeded() {
            return result.state() == Future.State.SUCCESS;
        }
    }
}
