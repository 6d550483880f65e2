package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.format.internal.command.RespBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** One command to a server, and its outcome. Its reply goes piece by piece to the caller's {@link StreamedReply.ReplyHandler}. */
public final class ReadCommand {

    private static final byte[] NO_PREFIX = {};

    /** The assumed size of a reply without payload. */
    private static final long SHORT_REPLY_BYTES = 64;

    private final StreamedReply.ReplyHandler handler;
    private final boolean optional;
    private final Object[] args;
    private long expectedBytes;
    private @Nullable String refusal;

    private ReadCommand(StreamedReply.ReplyHandler handler, boolean optional, Object[] args) {
        this.handler = handler;
        this.optional = optional;
        this.args = args;
        expecting(0);
    }

    /** @param args the name, then the arguments: texts, bytes or integers */
    public static ReadCommand of(StreamedReply.ReplyHandler handler, Object... args) {
        return new ReadCommand(handler, /* optional= */ false, args);
    }

    /** As {@link #of}, for an optional command that a server may lack or refuse. */
    public static ReadCommand ifAllowed(StreamedReply.ReplyHandler handler, Object... args) {
        return new ReadCommand(handler, /* optional= */ true, args);
    }

    void writeTo(RespBuffer out) {
        out.writeHeader('*', args.length);
        for (Object arg : args) {
            if (arg instanceof Long number && number >= 0) {
                out.writeBulk(NO_PREFIX, number);
            } else {
                byte[] bytes =
                        arg instanceof byte[] given ? given : arg.toString().getBytes(StandardCharsets.UTF_8);
                out.writeBulk(bytes, 0, bytes.length);
            }
        }
    }

    StreamedReply.ReplyHandler handler() {
        return handler;
    }

    public boolean isOptional() {
        return optional;
    }

    /** Creates an ASKING. A {@link Pipeline} splits commands by their expected sizes, so a size of 0 keeps it with the next command. */
    public static ReadCommand asking() {
        ReadCommand asking = of(StreamedReply.ReplyHandler.IGNORE_TEXT, "ASKING");
        asking.expectedBytes = 0;
        return asking;
    }

    /** Sets the estimated payload size of the reply. The key's length is added, since a name may take as much memory as a value. */
    public ReadCommand expecting(long bytes) {
        expectedBytes = SHORT_REPLY_BYTES + bytes + keyBytes();
        return this;
    }

    private int keyBytes() {
        for (Object arg : args) {
            if (arg instanceof byte[] key) {
                return key.length;
            }
        }
        return 0;
    }

    long expectedBytes() {
        return expectedBytes;
    }

    public static long expectedBytes(List<ReadCommand> commands) {
        long bytes = 0;
        for (ReadCommand command : commands) {
            bytes += command.expectedBytes;
        }
        return bytes;
    }

    void setRefusal(String error) {
        refusal = error;
    }

    /** The server's error reply; null if it sent another reply, or none. */
    public @Nullable String refusal() {
        return refusal;
    }

    String name() {
        return args[0].toString();
    }

    /** The command's name in lower case, as ACL rules spell it. */
    public String commandName() {
        return name().toLowerCase(Locale.ROOT);
    }
}
