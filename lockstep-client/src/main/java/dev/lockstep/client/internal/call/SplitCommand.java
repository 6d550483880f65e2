package dev.lockstep.client.internal.call;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.PartlyFailedException;
import dev.lockstep.client.lettuce.Recording;
import io.lettuce.core.internal.ExceptionFactory;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.protocol.RedisCommand;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** A command that is sent in parts. Once all parts have ended, it joins their replies or their failures. */
public final class SplitCommand {

    /** Makes one reply of several. */
    public interface Joining {
        void play(List<Part> parts, CommandOutput<?, ?, ?> target);

        /** Whether {@link #play} handles this error reply of a part. */
        default boolean accepts(String error) {
            return false;
        }
    }

    private final RedisCommand<?, ?, ?> command;
    private final Joining joining;
    private final List<Part> parts = new ArrayList<>();
    private final AtomicInteger open = new AtomicInteger();

    public SplitCommand(RedisCommand<?, ?, ?> command, Joining joining) {
        this.command = command;
        this.joining = joining;
    }

    /** Adds a part. All parts must be added before the first is sent. */
    public void add(Part part) {
        parts.add(part);
        open.incrementAndGet();
    }

    public List<Part> parts() {
        return parts;
    }

    /** One more part has ended. */
    void ended() {
        if (open.decrementAndGet() > 0 || command.isDone()) {
            return;
        }
        List<PartlyFailedException.Failure> failures = new ArrayList<>();
        for (Part part : parts) {
            Throwable why = failure(part);
            if (why != null) {
                failures.add(new PartlyFailedException.Failure(part.about.get(), why));
            }
        }
        if (failures.isEmpty()) {
            deliver();
        } else if (parts.size() == 1) {
            command.completeExceptionally(failures.get(0).why());
        } else {
            command.completeExceptionally(together(failures));
        }
    }

    private @Nullable Throwable failure(Part part) {
        Throwable why = part.failure();
        if (why != null) {
            return why;
        }
        return part.reply().hasError() && !joining.accepts(part.reply().getError())
                ? ExceptionFactory.createExecutionException(part.reply().getError())
                : null;
    }

    private RuntimeException together(List<PartlyFailedException.Failure> failures) {
        String name = command.getType().toString();
        boolean nothingSent = failures.size() == parts.size()
                && failures.stream().allMatch(failure -> failure.why() instanceof NotSentException);
        return nothingSent
                ? new NotSentException(name + " was not sent, none of its " + parts.size() + " parts: "
                        + failures.get(0).why().getMessage())
                : new PartlyFailedException(name, parts.size(), failures);
    }

    private void deliver() {
        @Nullable CommandOutput<?, ?, ?> target = command.getOutput();
        if (target != null) {
            try {
                joining.play(parts, target);
            } catch (Throwable e) {
                command.completeExceptionally(Recording.unreadable(command.getType(), e));
                return;
            }
        }
        command.complete();
    }
}
