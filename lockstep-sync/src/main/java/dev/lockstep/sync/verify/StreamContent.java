package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.rdb.Loss;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads a stream: its metadata, entries, groups, consumers and pending entries, but no idle times. */
final class StreamContent extends Content {

    static final List<String> HEADER_FIELDS = List.of("last-generated-id", "max-deleted-entry-id", "entries-added");

    private static final List<String> HEADER_FIELDS_BEFORE_7 = List.of("last-generated-id");
    private static final int PENDING_PAGE = 1_000;
    /** A target without XNACK gives released entries to this consumer. It is compared as if they had no consumer. */
    private static final ByteBuffer STAND_IN_CONSUMER =
            ByteBuffer.wrap(Loss.STAND_IN_CONSUMER.getBytes(StandardCharsets.US_ASCII));

    private final ServerTraits server;

    private boolean begun;
    private String from = "-";
    private boolean more = true;
    private final Deque<Group> groups = new ArrayDeque<>();

    StreamContent(byte[] key, ServerTraits server, Size size, ElementHasher hasher) {
        super(key, size, hasher);
        this.server = server;
    }

    @Override
    List<ReadCommand> next() {
        if (!begun) {
            begun = true;
            return List.of(
                    ReadCommand.of(new Header(), "XINFO", "STREAM", key),
                    ReadCommand.of(new Groups(), "XINFO", "GROUPS", key),
                    entries());
        }
        if (more) {
            return List.of(entries());
        }
        while (!groups.isEmpty()) {
            List<ReadCommand> commands = groups.peek().next();
            if (!commands.isEmpty()) {
                return commands;
            }
            groups.poll();
        }
        return List.of();
    }

    private ReadCommand entries() {
        more = false;
        return ReadCommand.of(new Entries(), "XRANGE", key, from, "+", "COUNT", size.page());
    }

    /** Entries: an id and, one level deeper, fields and values. */
    private final class Entries implements StreamedReply.Tokens {

        @Override
        public void text(@Nullable ByteBuffer bytes, int depth, int index) {
            if (bytes == null) {
                return;
            }
            if (depth == 2) {
                from = "(" + ReadConnection.text(bytes);
                hasher.name(bytes);
            } else {
                hasher.body(bytes);
            }
        }

        @Override
        public void end(int depth, int index) {
            if (depth == 1) {
                hasher.end(Part.VALUE);
                elementsRead++;
                more = index + 1 == size.page();
            }
        }
    }

    /** The reply to XINFO STREAM: names and values in turn. */
    private final class Header implements StreamedReply.Tokens {

        private final List<String> wanted = server.streamCounters() ? HEADER_FIELDS : HEADER_FIELDS_BEFORE_7;
        private String name = "";

        @Override
        public void text(@Nullable ByteBuffer bytes, int depth, int index) {
            if (depth != 1 || bytes == null) {
                return;
            }
            if (index % 2 == 0) {
                name = ReadConnection.text(bytes);
            } else if (wanted.contains(name)) {
                hasher.name(ByteBuffer.wrap(name.getBytes(StandardCharsets.UTF_8)))
                        .body(bytes)
                        .end(Part.STREAM);
            }
        }

        @Override
        public void number(long number, int depth, int index) {
            if (depth == 1 && index % 2 == 1 && wanted.contains(name)) {
                hasher.name(ByteBuffer.wrap(name.getBytes(StandardCharsets.UTF_8)))
                        .body(number)
                        .end(Part.STREAM);
            }
        }
    }

    /** The groups: of each its name, how far it has read and, if known, how many entries that were. */
    private final class Groups implements StreamedReply.Tokens {
        private static final long UNKNOWN = -1;
        private String field = "";
        private byte[] group = {};
        private long read = UNKNOWN;

        @Override
        public void text(@Nullable ByteBuffer bytes, int depth, int index) {
            if (depth != 2) {
                return;
            }
            if (index % 2 == 0) {
                field = ReadConnection.text(bytes);
            } else if (field.equals("name") && bytes != null) {
                group = ReadConnection.copy(bytes);
                groups.add(new Group(group));
                hasher.name(bytes);
            } else if (field.equals("last-delivered-id") && bytes != null) {
                hasher.body(bytes);
            }
        }

        @Override
        public void number(long number, int depth, int index) {
            if (depth == 2 && server.readCounts() && field.equals("entries-read")) {
                read = number;
            }
        }

        @Override
        public void end(int depth, int index) {
            if (depth == 1) {
                hasher.end(Part.GROUP);
                if (read != UNKNOWN) {
                    hasher.name(ByteBuffer.wrap(group)).body(read).end(Part.READ_COUNT);
                    hasher.name(ByteBuffer.wrap(group)).end(Part.COUNTED);
                }
                read = UNKNOWN;
            }
        }
    }

    /** One group: its consumers, and page by page what is pending. */
    private final class Group {
        private final byte[] name;
        private boolean begun;
        private String after = "-";
        private boolean morePending = true;

        Group(byte[] name) {
            this.name = name;
        }

        List<ReadCommand> next() {
            List<ReadCommand> commands = new ArrayList<>();
            if (!begun) {
                begun = true;
                commands.add(ReadCommand.of(new Consumers(name), "XINFO", "CONSUMERS", key, name));
            }
            if (morePending) {
                morePending = false;
                commands.add(ReadCommand.of(new Pending(this), "XPENDING", key, name, after, "+", PENDING_PAGE));
            }
            return commands;
        }
    }

    private final class Consumers implements StreamedReply.Tokens {
        private final byte[] group;
        private String field = "";

        Consumers(byte[] group) {
            this.group = group;
        }

        @Override
        public void text(@Nullable ByteBuffer bytes, int depth, int index) {
            if (index % 2 == 0) {
                field = ReadConnection.text(bytes);
            } else if (field.equals("name") && bytes != null && !bytes.equals(STAND_IN_CONSUMER)) {
                hasher.name(ByteBuffer.wrap(group)).name(bytes).end(Part.CONSUMER);
            }
        }

        @Override
        public void number(long number, int depth, int index) {}
    }

    /** Pending entries: the id, the consumer, how long ago, how often. */
    private final class Pending implements StreamedReply.Tokens {
        private static final int ID = 0;
        private static final int TIMES = 3;
        private final Group group;
        private byte[] id = {};
        private byte[] owner = {};

        Pending(Group group) {
            this.group = group;
        }

        @Override
        public void text(@Nullable ByteBuffer bytes, int depth, int index) {
            if (bytes == null) {
                return;
            }
            if (index == ID) {
                group.after = "(" + ReadConnection.text(bytes);
                id = ReadConnection.copy(bytes);
            } else {
                owner = bytes.equals(STAND_IN_CONSUMER) ? new byte[0] : ReadConnection.copy(bytes);
            }
        }

        @Override
        public void number(long number, int depth, int index) {
            if (index == TIMES) {
                owned().end(Part.OWNER);
                owned().body(number).end(Part.PENDING);
                hasher.delivered(number);
            }
        }

        private ElementHasher owned() {
            return hasher.name(ByteBuffer.wrap(group.name))
                    .name(ByteBuffer.wrap(id))
                    .body(ByteBuffer.wrap(owner));
        }

        @Override
        public void end(int depth, int index) {
            if (depth == 1) {
                group.morePending = index + 1 == PENDING_PAGE;
            }
        }
    }
}
