package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.InfoText;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The reply of a server to one command. Immutable as long as nobody changes the bytes of a {@link Bulk}. */
public sealed interface Reply {

    /** The bytes of a bulk string; null for any other reply. */
    default byte @Nullable [] bytes() {
        return null;
    }

    /** The text of a status or a bulk string; null for any other reply. */
    default @Nullable String string() {
        byte[] bytes = bytes();
        if (this instanceof Status status) {
            return status.text();
        }
        return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
    }

    /** The integer, or {@code otherwise} for any other reply. */
    default long number(long otherwise) {
        return this instanceof Count count ? count.value() : otherwise;
    }

    /** The elements of an array; none for any other reply. */
    default List<Reply> elements() {
        return List.of();
    }

    /** One element of an array; {@link Nil} if there is no such element. */
    default Reply element(int index) {
        return index < elements().size() ? elements().get(index) : Nil.NIL;
    }

    /** The bulk strings of an array. */
    default List<byte[]> bulks() {
        return elements().stream().map(Reply::bytes).filter(Objects::nonNull).toList();
    }

    /** An array of names and values, as {@code HGETALL} returns it, in its order. */
    default Map<String, Reply> fields() {
        List<Reply> pairs = elements();
        Map<String, Reply> fields = new LinkedHashMap<>();
        for (int i = 0; i + 1 < pairs.size(); i += 2) {
            fields.put(String.valueOf(pairs.get(i).string()), pairs.get(i + 1));
        }
        return fields;
    }

    /** The value of one of the {@link #fields}; {@link Nil} if there is none. */
    default Reply field(String name) {
        return fields().getOrDefault(name, Nil.NIL);
    }

    /** A reply to {@code INFO}. It has no fields if the server refused. */
    default InfoText info() {
        return new InfoText(Objects.requireNonNullElse(string(), ""));
    }

    /** A reply to {@code INFO replication}; null if it cannot be parsed. */
    default @Nullable ReplicationInfo replication() {
        try {
            return ReplicationInfo.parse(String.valueOf(string()));
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    /** The replication ID and offset in a reply to {@code INFO replication}; null unless the server is a primary. */
    default @Nullable Position primaryPosition() {
        ReplicationInfo info = replication();
        return info != null && info.role() == Role.PRIMARY ? info.position() : null;
    }

    /** A word such as {@code OK}. */
    record Status(String text) implements Reply {

        /** The most frequent replies are shared constants. */
        public static final Status OK = new Status("OK");

        public static final Status QUEUED = new Status("QUEUED");
    }

    /** An error reply, whose first word is its code. */
    record Failure(String text) implements Reply {

        /** The error code. If EXEC discarded a transaction and names the cause, this is the code of that cause. */
        public ErrorCode code() {
            return ErrorCode.of(text);
        }

        public boolean is(ErrorCode code) {
            return code() == code;
        }

        /** Whether the command has not run, and may succeed later. No command may be skipped, so any other error stops a copy. */
        public boolean isTransient() {
            return code().isTransient();
        }

        /** Whether the node does not serve the key now, because its slot moves or has moved. */
        public boolean isSlotMove() {
            return code().isRedirect() || is(ErrorCode.TRYAGAIN);
        }

        /**
         * Returns the exception to throw for a transient error.
         *
         * @param advice is appended to the message if the error is permanent
         * @throws ErrorReplyException if it is permanent
         */
        public RetryLaterException toRetryOrThrow(Message message, String advice) {
            if (!isTransient()) {
                throw new ErrorReplyException(message + advice, text);
            }
            return new RetryLaterException(message, code());
        }
    }

    /** An integer. */
    record Count(long value) implements Reply {
        private static final Count[] SMALL = new Count[256];

        static {
            for (int i = 0; i < SMALL.length; i++) {
                SMALL[i] = new Count(i);
            }
        }

        static Count of(long value) {
            return value >= 0 && value < SMALL.length ? SMALL[(int) value] : new Count(value);
        }
    }

    /** A bulk string. The receiver of the reply owns the array. */
    @SuppressWarnings("ArrayRecordComponent") // nobody compares replies
    record Bulk(byte[] bytes) implements Reply {
        /** Omits the content, which may be secret. */
        @Override
        public String toString() {
            return "Bulk[" + bytes.length + " bytes]";
        }
    }

    /** A null reply: a missing value, or an aborted transaction. */
    record Nil() implements Reply {

        public static final Nil NIL = new Nil();
    }

    /** Several replies, such as those of a transaction. */
    record Many(List<Reply> elements) implements Reply {}
}
