package dev.lockstep.sync.internal.server;

import java.util.List;

/** The reply of a server to one command. Immutable as long as nobody changes the bytes of a {@link Bulk}. */
public sealed interface Reply {

    /** The most frequent replies are shared constants. */
    Status OK = new Status("OK");

    Status QUEUED = new Status("QUEUED");
    Nil NIL = new Nil();

    /** A word such as {@code OK}. */
    record Status(String text) implements Reply {}

    /** An error reply, whose first word is its code. */
    record Failure(String text) implements Reply {

        /** Whether it has this code, such as {@code MOVED}. */
        public boolean is(String kind) {
            return text.startsWith(kind) && (text.length() == kind.length() || text.charAt(kind.length()) == ' ');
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
        /** A server's data may be secret. */
        @Override
        public String toString() {
            return "Bulk[" + bytes.length + " bytes]";
        }
    }

    /** A null reply: a missing value, or an aborted transaction. */
    record Nil() implements Reply {}

    /** Several replies, such as those of a transaction. */
    record Many(List<Reply> elements) implements Reply {}
}
