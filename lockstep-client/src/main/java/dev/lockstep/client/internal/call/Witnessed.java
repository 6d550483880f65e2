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

/**
 * A command whose caller wants to know in which history it was executed: like any other to those who send it, but for {@code PrimaryTraffic}, which tells it.
 */
public final class Witnessed<K, V, T> implements RedisCommand<K, V, T> {

    private final RedisCommand<K, V, T> command;
    private final long beliefNanos;
    private final CompletableFuture<Testimony<T>> testimony = new CompletableFuture<>();

    // Set before it is completed, by whoever completes it.
    private @Nullable ReplicationInfo executedAt;
    private long knownSince;
    private boolean slotMoves;

    /** @param beliefNanos for how long a primary's word on its history is believed after it was asked for; 0 for not at all */
    public Witnessed(RedisCommand<K, V, T> command, long beliefNanos) {
        this.command = command;
        this.beliefNanos = beliefNanos;
    }

    /** Done when the command has ended. To cancel it is to cancel the command. */
    public CompletableFuture<Testimony<T>> testimony() {
        return testimony;
    }

    /** Whether it wants to hear nothing newer than what was asked so long ago. */
    public boolean believes(long ageNanos) {
        return ageNanos < beliefNanos;
    }

    /** It was executed where the primary said this of itself; null if that is not known. */
    public void executedAt(@Nullable ReplicationInfo said, long askedAt) {
        executedAt = said;
        knownSince = askedAt;
    }

    /** It was not executed. */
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
