package dev.lockstep.client.internal.call;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.PartlyFailedException;
import dev.lockstep.client.internal.lettuce.Recording;
import io.lettuce.core.internal.ExceptionFactory;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.protocol.RedisCommand;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A command that is split across the slots or shards of a Redis Cluster. Once all parts have completed, it merges their replies or
 * failures.
 */
public final class SplitCommand {

    /** Writes the replies of all parts to the caller's output as one reply. */
    public interface ReplyMerger {
        void merge(List<CommandPart> parts, CommandOutput<?, ?, ?> target);

        /** Whether {@link #merge} handles this error reply of a part. */
        default boolean acceptsError(String error) {
            return false;
        }
    }

    private final RedisCommand<?, ?, ?> command;
    private final ReplyMerger merger;
    private final List<CommandPart> parts = new ArrayList<>();
    private final AtomicInteger pendingParts = new AtomicInteger();

    public SplitCommand(RedisCommand<?, ?, ?> command, ReplyMerger merger) {
        this.command = command;
        this.merger = merger;
    }

    /** Adds a part. All parts must be added before the first is sent. */
    public void add(CommandPart part) {
        parts.add(part);
        pendingParts.incrementAndGet();
    }

    public List<CommandPart> parts() {
        return parts;
    }

    void onPartCompleted() {
        if (pendingParts.decrementAndGet() > 0 || command.isDone()) {
            return;
        }
        List<PartlyFailedException.Failure> failures = new ArrayList<>();
        for (CommandPart part : parts) {
            Throwable cause = failureOf(part);
            if (cause != null) {
                failures.add(new PartlyFailedException.Failure(part.description.get(), cause));
            }
        }
        if (failures.isEmpty()) {
            deliver();
        } else if (parts.size() == 1) {
            command.completeExceptionally(failures.getFirst().why());
        } else {
            command.completeExceptionally(combineFailures(failures));
        }
    }

    private @Nullable Throwable failureOf(CommandPart part) {
        Throwable cause = part.failure();
        if (cause != null) {
            return cause;
        }
        return part.reply().hasError() && !merger.acceptsError(part.reply().getError())
                ? ExceptionFactory.createExecutionException(part.reply().getError())
                : null;
    }

    private RuntimeException combineFailures(List<PartlyFailedException.Failure> failures) {
        String name = command.getType().toString();
        boolean nothingSent = failures.size() == parts.size()
                && failures.stream().allMatch(failure -> failure.why() instanceof NotSentException);
        return nothingSent
                ? new NotSentException(String.valueOf(failures.getFirst().why().getMessage()))
                : new PartlyFailedException(name, parts.size(), failures);
    }

    private void deliver() {
        @Nullable CommandOutput<?, ?, ?> target = command.getOutput();
        if (target != null) {
            try {
                merger.merge(parts, target);
            } catch (Throwable e) {
                command.completeExceptionally(Recording.unreadable(command.getType(), e));
                return;
            }
        }
        command.complete();
    }
}
