package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.output.MultiOutput;
import io.lettuce.core.protocol.CommandWrapper;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * A command wrapper that intercepts completion. A reply goes to the {@code Sender} (the client component that wrote the
 * command), which decides when the application receives it. A socket failure also goes only to the sender, which gives the application a
 * more precise exception.
 */
public final class ObservedCommand<K, V, T> extends CommandWrapper<K, V, T> {

    /** The sender of the command. Runs on the event loop. */
    public interface Sender {

        /** The reply has arrived. The sender gives it to the caller with {@link #deliver}, now or later. */
        void answered(ObservedCommand<?, ?, ?> reply);

        /** The command did not reach the socket, or the socket is lost. */
        void failed(Throwable cause);

        /** A sender that has encoded the command already may write those bytes. */
        default void encode(RedisCommand<?, ?, ?> command, ByteBuf buffer) {
            command.encode(buffer);
        }
    }

    private final Sender sender;
    private final Recording reply = new Recording();

    public ObservedCommand(RedisCommand<K, V, T> command, Sender sender) {
        super(command);
        this.sender = sender;
    }

    /** The reply as it came. */
    public Recording reply() {
        return reply;
    }

    /**
     * Returns a buffer for the raw reply instead of the caller's output. The caller's codec then runs only in {@code deliver}, where its
     * failure affects only this command.
     */
    @Override
    @SuppressWarnings("unchecked")
    public CommandOutput<K, V, T> getOutput() {
        return (CommandOutput<K, V, T>) (CommandOutput<?, ?, ?>) reply;
    }

    @Override
    public void encode(ByteBuf buffer) {
        sender.encode(command, buffer);
    }

    /** Lettuce would skip a command that its caller has cancelled, and so leave a gap in a transaction. */
    @Override
    public boolean isDone() {
        return false;
    }

    @Override
    public void complete() {
        sender.answered(this);
    }

    /** Gives the reply to the caller. */
    public void deliver() {
        CommandOutput<K, V, T> target = super.getOutput();
        if (target instanceof MultiOutput<?, ?> results) {
            reply.replay(
                    target,
                    unreadable -> results.setError(
                            ByteBuffer.wrap(("ERR the transaction was executed, but the codec cannot read this reply ("
                                            + unreadable.getClass().getSimpleName() + ")")
                                    .getBytes(StandardCharsets.UTF_8))));
        } else if (target != null) {
            try {
                reply.replay(target);
            } catch (Throwable e) {
                super.completeExceptionally(Recording.unreadable(getType(), e));
                return;
            }
        }
        super.complete();
    }

    @Override
    public boolean completeExceptionally(Throwable failure) {
        sender.failed(failure);
        return false;
    }
}
