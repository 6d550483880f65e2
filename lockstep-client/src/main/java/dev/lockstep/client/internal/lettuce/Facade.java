package dev.lockstep.client.internal.lettuce;

import dev.lockstep.client.internal.runtime.CallTimeout;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisChannelWriter;
import io.lettuce.core.StatefulRedisConnectionImpl;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.push.PushListener;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.CompleteableCommand;
import io.lettuce.core.protocol.ConnectionFacade;
import io.lettuce.core.protocol.PushHandler;
import io.lettuce.core.protocol.RedisCommand;
import io.lettuce.core.resource.ClientResources;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A Lettuce connection without a socket. It offers Lettuce's typed API (about 500 methods, sync and async), and passes
 * each command to a {@code Dispatcher}, which routes and executes it.
 */
public final class Facade<K, V> extends StatefulRedisConnectionImpl<K, V> implements StatefulRedisConnection<K, V> {
    /* The "implements" is needed, since Lettuce's pools see only the interfaces that the class itself names. */

    private static final Duration MAX_TIMEOUT = Duration.ofDays(3650);

    private final Dispatcher dispatcher;

    private volatile @Nullable RedisCommands<K, V> syncApi;

    /** Null once {@link #setTimeout} has replaced it. */
    private volatile @Nullable CallTimeout timeoutSource;

    /** Notifies Lettuce that the last MULTI has failed, before the next command; null if no notification is pending. */
    private volatile @Nullable Runnable failedMulti;

    /**
     * Makes a facade and sets its options, which the first synchronous call reads.
     *
     * @param timeout within which the dispatcher ends each call
     */
    public static <K, V> Facade<K, V> over(
            Dispatcher dispatcher,
            RedisCodec<K, V> codec,
            CallTimeout timeout,
            ClientOptions options,
            ClientResources resources) {
        Writer writer = new Writer(dispatcher, resources, Spans.of(resources, dispatcher.peer()));
        Facade<K, V> facade = new Facade<>(dispatcher, writer, codec, timeout);
        facade.setOptions(
                options.mutate().timeoutOptions(facade.syncTimeoutOptions()).build());
        return facade;
    }

    private Facade(Dispatcher dispatcher, Writer writer, RedisCodec<K, V> codec, CallTimeout timeout) {
        super(writer, NoPushes.INSTANCE, codec, Duration.ofNanos(timeout.nanos()));
        this.timeoutSource = timeout;
        this.dispatcher = dispatcher;
    }

    /** The synchronous API's own timeout, a fallback in case the dispatcher does not complete a call; see {@link SyncCommand#await}. */
    private TimeoutOptions syncTimeoutOptions() {
        return TimeoutOptions.builder()
                .timeoutSource(new TimeoutOptions.TimeoutSource() {
                    @Override
                    public long getTimeout(RedisCommand<?, ?, ?> command) {
                        // Never zero, which means no limit.
                        return effectiveTimeout()
                                        .plusNanos(dispatcher.blockNanos(command))
                                        .toMillis()
                                + 1;
                    }
                })
                .timeoutCommands()
                .build();
    }

    /** To Lettuce, a timeout of zero means none. */
    private Duration effectiveTimeout() {
        Duration timeout = getTimeout();
        return timeout.isZero() || timeout.compareTo(MAX_TIMEOUT) > 0 ? MAX_TIMEOUT : timeout;
    }

    @Override
    public Duration getTimeout() {
        CallTimeout source = timeoutSource;
        return source == null ? super.getTimeout() : Duration.ofNanos(source.nanos());
    }

    @Override
    public void setTimeout(Duration timeout) {
        super.setTimeout(timeout);
        timeoutSource = null;
        if (dispatcher != null) { // Lettuce's constructor calls this, too
            dispatcher.timeout(effectiveTimeout());
        }
    }

    /** The exception for a command that is still incomplete well after its timeout; null to use Lettuce's own. */
    @Nullable
    RuntimeException overdue(RedisCommand<?, ?, ?> command) {
        return dispatcher.overdue(command);
    }

    @Override
    public boolean isOpen() {
        return super.isOpen() && dispatcher.isOpen();
    }

    /**
     * Returns null, so that {@link #sync()} can create the API lazily. Lettuce's constructor would create it under a global lock, even for
     * Spring's pipelines and sessions, which never use it.
     */
    @Override
    protected @Nullable RedisCommands<K, V> newRedisSyncCommandsImpl() {
        return null;
    }

    @Override
    public RedisCommands<K, V> sync() {
        RedisCommands<K, V> api = syncApi;
        if (api == null) {
            api = syncHandler(
                    new SyncCommand.Commands<>(this, getCodec()), RedisCommands.class, RedisClusterCommands.class);
            syncApi = api;
        }
        return api;
    }

    /**
     * Fails a command that the dispatcher does not allow, before Lettuce processes it. Otherwise a refused MULTI would make Lettuce treat
     * other threads' commands as part of a transaction.
     */
    @Override
    public <T> RedisCommand<K, V, T> dispatch(RedisCommand<K, V, T> command) {
        RuntimeException refusal = dispatcher.refusal(command);
        if (refusal != null) {
            command.completeExceptionally(refusal);
            return command;
        }
        return super.dispatch(command);
    }

    @Override
    public Collection<RedisCommand<K, V, ?>> dispatch(Collection<? extends RedisCommand<K, V, ?>> commands) {
        List<RedisCommand<K, V, ?>> dispatched = new ArrayList<>(commands.size());
        commands.forEach(command -> dispatched.add(dispatch(command)));
        return dispatched;
    }

    /**
     * Works around a race in Lettuce. When a MULTI fails, Lettuce clears its transaction state on the failing thread, so a caller that is
     * adding a command at that moment gets a NullPointerException. Lettuce is therefore given a stand-in for the MULTI, which is failed on
     * the caller's thread before its next command.
     */
    @Override
    protected <T> RedisCommand<K, V, T> preProcessCommand(RedisCommand<K, V, T> command) {
        Runnable failed = failedMulti;
        if (failed != null) {
            failedMulti = null;
            failed.run();
        }
        if (command.getType() != CommandType.MULTI || !(command instanceof CompleteableCommand<?> multi)) {
            return super.preProcessCommand(command);
        }
        RedisCommand<K, V, String> standIn = super.preProcessCommand(
                new AsyncCommand<>(new Command<>(CommandType.MULTI, new StatusOutput<>(getCodec()))));
        multi.onComplete((_, failure) -> {
            if (failure != null) {
                failedMulti = () -> standIn.completeExceptionally(failure);
            }
        });
        return command;
    }

    @Override
    public boolean isMulti() {
        return failedMulti == null && super.isMulti();
    }

    /** Passes each command to the dispatcher, which decides when to flush. */
    private record Writer(
            Dispatcher dispatcher,
            ClientResources resources,
            @Nullable Spans spans) implements RedisChannelWriter {

        @Override
        public <K, V, T> RedisCommand<K, V, T> write(RedisCommand<K, V, T> command) {
            dispatch(command);
            return command;
        }

        @Override
        @SuppressWarnings("unchecked")
        public <K, V> Collection<RedisCommand<K, V, ?>> write(Collection<? extends RedisCommand<K, V, ?>> commands) {
            commands.forEach(this::dispatch);
            return (Collection<RedisCommand<K, V, ?>>) commands;
        }

        private void dispatch(RedisCommand<?, ?, ?> command) {
            try {
                if (spans != null) {
                    spans.begin(command);
                }
                dispatcher.dispatch(command);
            } catch (RuntimeException e) {
                command.completeExceptionally(e);
            }
        }

        @Override
        public void close() {
            dispatcher.close();
        }

        @Override
        public CompletableFuture<Void> closeAsync() {
            dispatcher.close();
            return CompletableFuture.completedFuture(null);
        }

        @Override
        public void setConnectionFacade(ConnectionFacade facade) {}

        @Override
        public void setAutoFlushCommands(boolean autoFlush) {
            dispatcher.pipeline(!autoFlush);
        }

        @Override
        public void flushCommands() {}

        @Override
        public ClientResources getClientResources() {
            return resources;
        }
    }

    private enum NoPushes implements PushHandler {
        INSTANCE;

        @Override
        public void addListener(PushListener listener) {
            throw new UnsupportedOperationException(
                    "Push listeners are not supported, because push messages are tied to a single connection:"
                            + " use Lockstep.pubSub() for Pub/Sub, and a NearCache for invalidations");
        }

        @Override
        public void removeListener(PushListener listener) {}

        @Override
        public Collection<PushListener> getPushListeners() {
            return List.of();
        }
    }
}
