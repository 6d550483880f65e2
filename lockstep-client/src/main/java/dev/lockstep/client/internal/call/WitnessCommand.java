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
 * A command wrapper whose result, a {@link Testimony}, includes the replication ID of the primary that executed it. The primary
 * connection's handler supplies that ID from {@code INFO replication}.
 */
public final class WitnessCommand<K, V, T> implements RedisCommand<K, V, T> {

    private final RedisCommand<K, V, T> command;
    private final long maxInfoAgeNanos;
    private final CompletableFuture<Testimony<T>> result = new CompletableFuture<>();

    // The thread that completes the command sets these first.
    private @Nullable ReplicationInfo primaryInfo;
    private long infoRequestedAtNanos;
    private boolean slotMigrating;

    /** @param maxInfoAgeNanos how long an earlier INFO reply is trusted after it was requested; 0 for never */
    public WitnessCommand(RedisCommand<K, V, T> command, long maxInfoAgeNanos) {
        this.command = command;
        this.maxInfoAgeNanos = maxInfoAgeNanos;
    }

    /** Completes when the command has ended. Cancelling it cancels the command. */
    public CompletableFuture<Testimony<T>> result() {
        return result;
    }

    public boolean acceptsInfoAge(long ageNanos) {
        return ageNanos < maxInfoAgeNanos;
    }

    /** Records the INFO of the primary that executed the command; null if its replication ID is unknown. */
    public void setPrimaryInfo(@Nullable ReplicationInfo info, long requestedAtNanos) {
        primaryInfo = info;
        infoRequestedAtNanos = requestedAtNanos;
    }

    /** Notes that the command was not executed, because its slot is moving. */
    public void markSlotMigrating() {
        slotMigrating = true;
    }

    @Override
    public void complete() {
        CommandOutput<K, V, T> output = command.getOutput();
        ReplicationInfo info = primaryInfo;
        if (slotMigrating) {
            result.complete(new Testimony<>(null, null, null, 0, /* slotMoves= */ true));
        } else if (output.hasError()) {
            completeExceptionally(ExceptionFactory.createExecutionException(output.getError()));
        } else if (info == null) {
            result.complete(new Testimony<>(output.get(), null, null, 0, false));
        } else {
            result.complete(new Testimony<>(
                    output.get(),
                    info.position().replicationId(),
                    info.parentReplicationId(),
                    infoRequestedAtNanos,
                    false));
        }
    }

    @Override
    public boolean completeExceptionally(Throwable cause) {
        return result.completeExceptionally(cause);
    }

    @Override
    public void cancel() {
        result.cancel(false);
    }

    @Override
    public boolean isDone() {
        return result.isDone();
    }

    @Override
    public boolean isCancelled() {
        return result.isCancelled();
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
