package dev.lockstep.client.internal.call;

import dev.lockstep.client.Testimony;
import dev.lockstep.topology.ReplicationInfo;
import io.lettuce.core.internal.ExceptionFactory;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.buffer.ByteBuf;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A command whose caller wants to know the history in which it ran. Only {@code PrimaryTraffic} treats it specially. */
public final class Witnessed<K, V, T> implements RedisCommand<K, V, T> {

    private final RedisCommand<K, V, T> command;
    private final long beliefNanos;
    private final CompletableFuture<Testimony<T>> testimony = new CompletableFuture<>();

    // The thread that completes the command sets these first.
    private @Nullable ReplicationInfo executedAt;
    private long knownSince;
    private boolean slotMoves;

    /** @param beliefNanos how long the primary's report of its history is trusted after the client asked for it; 0 for never */
    public Witnessed(RedisCommand<K, V, T> command, long beliefNanos) {
        this.command = command;
        this.beliefNanos = beliefNanos;
    }

    /** Completes when the command has ended. Cancelling it cancels the command. */
    public CompletableFuture<Testimony<T>> testimony() {
        return testimony;
    }

    /** Whether a report of this age is recent enough for the caller. */
    public boolean believes(long ageNanos) {
        return ageNanos < beliefNanos;
    }

    /** Notes the report of the primary that executed the command; null if the history is unknown. */
    public void executedAt(@Nullable ReplicationInfo said, long askedAt) {
        executedAt = said;
        knownSince = askedAt;
    }

    /** Notes that the command was not executed, because its slot is moving. */
    public void slotMoves() {
        slotMoves = true;
    }

    @Override
    public void complete() {
        CommandOutput<K, V, T> output = command.getOutput();
        ReplicationInfo at = executedAt;
        if (slotMoves) {
            testimony.complete(new Testimony<>(null, null, null, 0, true));
        } else if (output.hasError()) {
            completeExceptionally(ExceptionFactory.createExecutionException(output.getError()));
        } else if (at == null) {
            testimony.complete(new Testimony<>(output.get(), null, null, 0, false));
        } else {
            testimony.complete(
                    new Testimony<>(output.get(), at.position().history(), at.parentHistory(), knownSince, false));
        }
    }

    @Override
    public boolean completeExceptionally(Throwable why) {
        return testimony.completeExceptionally(why);
    }

    @Override
    public void cancel() {
        testimony.cancel(false);
    }

    @Override
    public boolean isDone() {
        return testimony.isDone();
    }

    @Override
    public boolean isCancelled() {
        return testimony.isCancelled();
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

    @Override
    public String toString() {
        return "Witnessed[" + command.getType() + "]";
    }
}
