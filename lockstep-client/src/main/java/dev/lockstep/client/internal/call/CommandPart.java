package dev.lockstep.client.internal.call;

import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.lettuce.Recording;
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

/**
 * The part of a {@link SplitCommand} for one cluster slot or shard. It is sent like any command, buffers its reply, and notifies its parent
 * on completion.
 */
public final class CommandPart implements RedisCommand<Object, Object, Object> {

    final ProtocolKeyword type;
    final EncodedRequest request;
    /** The indexes of this part's keys among the keys of the whole command; empty if it has none. */
    final List<Integer> keyIndexes;
    /** The part's keys or its shard, for the message of an exception. */
    final Supplier<String> description;

    private final SplitCommand parent;
    private final Recording reply = new Recording();
    private final AtomicBoolean completed = new AtomicBoolean();
    private volatile @Nullable Throwable failure;

    public CommandPart(
            ProtocolKeyword type,
            EncodedRequest request,
            List<Integer> keyIndexes,
            Supplier<String> description,
            SplitCommand parent) {
        this.type = type;
        this.request = request;
        this.keyIndexes = keyIndexes;
        this.description = description;
        this.parent = parent;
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
        if (completed.compareAndSet(false, true)) {
            parent.onPartCompleted();
        }
    }

    @Override
    public boolean completeExceptionally(Throwable cause) {
        if (!completed.compareAndSet(false, true)) {
            return false;
        }
        failure = cause;
        parent.onPartCompleted();
        return true;
    }

    @Override
    public void cancel() {
        completeExceptionally(new CancellationException());
    }

    @Override
    public boolean isDone() {
        return completed.get();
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
        throw new UnsupportedOperationException("The output of a split command cannot be replaced");
    }

    @Override
    public String toString() {
        return "Part[" + type + " of " + description.get() + "]";
    }
}
