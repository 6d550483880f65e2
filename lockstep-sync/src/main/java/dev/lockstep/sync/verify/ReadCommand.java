package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.command.RespBytes;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** One command to a server, and its outcome. Its reply goes piece by piece to the caller's {@link StreamedReply.Tokens}. */
final class ReadCommand {

    private static final byte[] NO_PREFIX = {};

    /** What a command with a short reply counts for. */
    private static final long SHORT = 64;

    private final StreamedReply.Tokens tokens;
    private final boolean optional;
    private final Object[] words;
    private long expectedBytes = SHORT;
    private @Nullable String refusal;

    private ReadCommand(StreamedReply.Tokens tokens, boolean optional, Object[] words) {
        this.tokens = tokens;
        this.optional = optional;
        this.words = words;
    }

    /** @param words the name, then the arguments: texts, bytes or integers */
    static ReadCommand of(StreamedReply.Tokens tokens, Object... words) {
        return new ReadCommand(tokens, false, words);
    }

    /** As {@link #of}, for an optional command that a server may lack or refuse. */
    static ReadCommand ifAllowed(StreamedReply.Tokens tokens, Object... words) {
        return new ReadCommand(tokens, true, words);
    }

    void writeTo(RespBytes out) {
        out.header('*', words.length);
        for (Object word : words) {
            if (word instanceof Long number && number >= 0) {
                out.bulk(NO_PREFIX, number);
            } else {
                byte[] bytes =
                        word instanceof byte[] given ? given : word.toString().getBytes(StandardCharsets.UTF_8);
                out.bulk(bytes, 0, bytes.length);
            }
        }
    }

    StreamedReply.Tokens tokens() {
        return tokens;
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

    void refused(String error) {
        refusal = error;
    }

    /** The server's error reply; null if it sent another reply, or none. */
    @Nullable
    String refusal() {
        return refusal;
    }

    /** The command's name in lower case, as ACL rules spell it. */
    String commandName() {
        return words[0].toString().toLowerCase(Locale.ROOT);
    }
}
