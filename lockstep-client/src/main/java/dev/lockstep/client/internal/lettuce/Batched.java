package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.RedisAsyncCommandsImpl;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.buffer.ByteBuf;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One command of a batch. It has no future of its own, since the caller waits for the whole batch. */
public final class Batched<K, V, T> implements RedisCommand<K, V, T>, Waited {
    /* Not a CommandWrapper: nothing else holds the inner command, and completing both would cost time. */

    private static final VarHandle COMPLETED;

    static {
        try {
            COMPLETED = MethodHandles.lookup().findVarHandle(Batched.class, "notified", boolean.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private final RedisCommand<K, V, T> command;
    private final Runnable onCompleted;
    private volatile boolean notified;

    private volatile boolean cancelled;
    private volatile @Nullable Throwable failure;

    /** @param onCompleted runs once when the command has ended, in whatever way */
    public Batched(RedisCommand<K, V, T> command, Runnable onCompleted) {
        this.command = command;
        this.onCompleted = onCompleted;
    }

    @Override
    public boolean isAlone() {
        return false;
    }

    @Override
    public void complete() {
        markCompleted();
    }

    @Override
    public boolean completeExceptionally(Throwable cause) {
        if (notified) {
            return false;
        }
        failure = cause;
        return markCompleted();
    }

    @Override
    public void cancel() {
        cancelled = true;
        markCompleted();
    }

    private boolean markCompleted() {
        boolean first = COMPLETED.compareAndSet(this, false, true);
        if (first) {
            onCompleted.run();
        }
        return first;
    }

    @Override
    public boolean isDone() {
        return notified;
    }

    @Override
    public boolean isCancelled() {
        return cancelled;
    }

    @Override
    public CommandOutput<K, V, T> getOutput() {
        return command.getOutput();
    }

    @Override
    public void setOutput(CommandOutput<K, V, T> output) {
        command.setOutput(output);
    }

    @Override
    public CommandArgs<K, V> getArgs() {
        return command.getArgs();
    }

    @Override
    public ProtocolKeyword getType() {
        return command.getType();
    }

    @Override
    public void encode(ByteBuf buffer) {
        command.encode(buffer);
    }

    /** Why the command has no reply; null if it has one. Valid once the command has ended. */
    public @Nullable Throwable failure() {
        return failure;
    }

    /** Lettuce's typed API, which only collects the commands and sends nothing. */
    public static final class Commands<K, V> extends RedisAsyncCommandsImpl<K, V> {

        private static final AsyncCommand<?, ?, ?> UNUSABLE_FUTURE = newUnusableFuture();

        private final Consumer<RedisCommand<K, V, ?>> collector;

        public Commands(Facade<K, V> facade, RedisCodec<K, V> codec, Consumer<RedisCommand<K, V, ?>> collector) {
            super(facade, codec);
            this.collector = collector;
        }

        private static AsyncCommand<?, ?, ?> newUnusableFuture() {
            CommandOutput<String, String, String> none = new StatusOutput<>(StringCodec.UTF8);
            AsyncCommand<String, String, String> future = new AsyncCommand<>(new Command<>(CommandType.PING, none));
            future.completeExceptionally(new UnsupportedOperationException(
                    "Replies are not available inside a batch: read them from the list returned by batch(…)"));
            return future;
        }

        @Override
        @SuppressWarnings("unchecked") // the future has failed, so it never gives a value
        public <T> AsyncCommand<K, V, T> dispatch(RedisCommand<K, V, T> command) {
            collector.accept(command);
            return (AsyncCommand<K, V, T>) UNUSABLE_FUTURE;
        }
    }
}
