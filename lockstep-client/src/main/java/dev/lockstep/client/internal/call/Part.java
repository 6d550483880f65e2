package dev.lockstep.client.internal.call;

import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.lettuce.Recording;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One shard's or slot's part of a {@link SplitCommand}. Lanes send it like any command, and it reports its end to the whole. */
public final class Part implements RedisCommand<Object, Object, Object> {

    final ProtocolKeyword type;
    final Request request;
    /** The indexes of this part's keys among the keys of the whole command; empty if it has none. */
    final List<Integer> keys;
    /** The part's keys or its shard, for the message of an exception. */
    final Supplier<String> about;

    private final SplitCommand whole;
    private final Recording reply = new Recording();
    private final AtomicBoolean ended = new AtomicBoolean();
    private volatile @Nullable Throwable failure;

    public Part(ProtocolKeyword type, Request request, List<Integer> keys, Supplier<String> about, SplitCommand whole) {
        this.type = type;
        this.request = request;
        this.keys = keys;
        this.about = about;
        this.whole = whole;
    }

    public Recording reply() {
        return reply;
    }

    @Nullable
    Throwable failure() {
        return failure;
    }

    @Override
    public void complete() {
        if (ended.compareAndSet(false, true)) {
            whole.ended();
        }
    }

    @Override
    public boolean completeExceptionally(Throwable why) {
        if (!ended.compareAndSet(false, true)) {
            return false;
        }
        failure = why;
        whole.ended();
        return true;
    }

    @Override
    public void cancel() {
        completeExceptionally(new CancellationException());
    }

    @Override
    public boolean isDone() {
        return ended.get();
    }

    @Override
    public boolean isCancelled() {
        return false;
    }

    @Override
    public void encode(ByteBuf buffer) {
        request.writeTo(buffer);
    }

    @Override
    @SuppressWarnings("unchecked") // Lettuce decodes into the output without looking at its type parameters
    public CommandOutput<Object, Object, Object> getOutput() {
        return (CommandOutput<Object, Object, Object>) (CommandOutput<?, ?, ?>) reply;
    }

    @Override
    @SuppressWarnings("NullAway") // Lettuce's own commands without arguments return null too
    public CommandArgs<Object, Object> getArgs() {
        return null;
    }

    @Override
    public ProtocolKeyword getType() {
        return type;
    }

    @Override
    public void setOutput(CommandOutput<Object, Object, Object> ignored) {
        throw new UnsupportedOperationException("A part keeps the output that it was made with");
    }

    @Override
    public String toString() {
        return "Part[" + type + " of " + about.get() + "]";
    }
}
