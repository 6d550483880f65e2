package dev.lockstep.sync.verify;

import dev.lockstep.topology.internal.Keyword;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import java.util.List;
import java.util.concurrent.CancellationException;
import org.jspecify.annotations.Nullable;

/** One command to a server, and its outcome. Its reply goes piece by piece to the caller's {@link StreamedReply.Tokens}. */
final class ReadCommand extends Command<byte[], byte[], Void> {

    /** The accessor implements {@code name()}, which is abstract in Lettuce 6.3 and 6.4. */
    @SuppressWarnings("deprecation")
    /** What a command with a short reply counts for. */
    private static final long SHORT = 64;

    private final boolean optional;
    private long expectedBytes = SHORT;
    private @Nullable Runnable end;
    private @Nullable Throwable lost;

    private ReadCommand(Keyword name, StreamedReply.Tokens tokens, CommandArgs<byte[], byte[]> args, boolean optional) {
        super(name, new StreamedReply(tokens), args);
        this.optional = optional;
    }

    /** @param words the name, then the arguments: texts, bytes or integers */
    static ReadCommand of(StreamedReply.Tokens tokens, Object... words) {
        return make(tokens, false, words);
    }

    /** As {@link #of}, for an optional command that a server may lack or refuse. */
    static ReadCommand ifAllowed(StreamedReply.Tokens tokens, Object... words) {
        return make(tokens, true, words);
    }

    private static ReadCommand make(StreamedReply.Tokens tokens, boolean optional, Object... words) {
        CommandArgs<byte[], byte[]> args = new CommandArgs<>(ByteArrayCodec.INSTANCE);
        for (int i = 1; i < words.length; i++) {
            if (words[i] instanceof byte[] bytes) {
                args.addKey(bytes);
            } else if (words[i] instanceof Number number) {
                args.add(number.longValue());
            } else {
                args.add(words[i].toString());
            }
        }
        return new ReadCommand(new Keyword(words[0].toString()), tokens, args, optional);
    }

    boolean isOptional() {
        return optional;
    }

    /** ASKING counts for nothing, so that no page of a {@link Pipeline} ends between it and its command. */
    static ReadCommand asking() {
        ReadCommand asking = of((text, depth, index) -> {}, "ASKING");
        asking.expectedBytes = 0;
        return asking;
    }

    /** Notes about how many bytes of a value the reply has. */
    ReadCommand expecting(long bytes) {
        expectedBytes = SHORT + bytes;
        return this;
    }

    long expectedBytes() {
        return expectedBytes;
    }

    static long expectedBytes(List<ReadCommand> commands) {
        long bytes = 0;
        for (ReadCommand command : commands) {
            bytes += command.expectedBytes;
        }
        return bytes;
    }

    /** Runs the action when the command ends, successfully or not. */
    void ends(Runnable action) {
        end = action;
    }

    /** The server's error reply; null if it sent another reply, or none. */
    @Nullable
    String refusal() {
        return getOutput().hasError() ? getOutput().getError() : null;
    }

    /** Why no answer came; null if one did. */
    @Nullable
    Throwable loss() {
        return lost;
    }

    /** The command's name in lower case, as ACL rules spell it. */
    String commandName() {
        return getType().toString();
    }

    @Override
    public void complete() {
        super.complete();
        ended();
    }

    @Override
    public boolean completeExceptionally(Throwable failure) {
        lost = failure;
        boolean done = super.completeExceptionally(failure);
        ended();
        return done;
    }

    @Override
    public void cancel() {
        super.cancel();
        if (lost == null) {
            lost = new CancellationException("the connection was closed");
        }
        ended();
    }

    private void ended() {
        Runnable action = end;
        end = null;
        if (action != null) {
            action.run();
        }
    }
}
