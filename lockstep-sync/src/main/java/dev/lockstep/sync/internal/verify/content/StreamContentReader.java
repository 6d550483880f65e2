package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.sync.internal.verify.content.IdRanges.Range;
import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.internal.verify.side.ReadConnection;
import dev.lockstep.sync.internal.verify.side.ServerTraits;
import dev.lockstep.sync.internal.verify.side.StreamedReply;
import dev.lockstep.sync.verify.Part;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads and hashes a Redis stream: its metadata, entries, groups, consumers and pending entries, but no idle times.
 *
 * <p>The first round asks for the metadata, the groups and a page of entries. Later rounds add the consumers and pending entries of those
 * groups. Each kind of reply has a handler, which gets it piece by piece, with the nesting {@code depth} and the {@code index} in its
 * array. {@code hasher.name(a).body(b).end(part)} adds one element to the digest of a part; parts let a report say what differs.
 */
public final class StreamContentReader extends ContentReader {

    public static final List<String> HEADER_FIELDS =
            List.of("last-generated-id", "max-deleted-entry-id", "entries-added");

    private static final List<String> HEADER_FIELDS_BEFORE_7 = List.of("last-generated-id");
    private static final int PENDING_PAGE = 1_000;
    /** The owner that a copy gives to pending entries without a consumer if the target lacks XNACK. It counts as no consumer. */
    private static final ByteBuffer STAND_IN_CONSUMER =
            ByteBuffer.wrap(Loss.STAND_IN_CONSUMER.getBytes(StandardCharsets.US_ASCII));

    private final ServerTraits server;

    private boolean started;
    /** The ID ranges of the entries that are still unread. */
    private final IdRanges unread = new IdRanges();

    private final List<Group> groups = new ArrayList<>();

    StreamContentReader(byte[] key, ServerTraits server, ContentSize size, ElementHasher hasher) {
        super(key, size, hasher);
        this.server = server;
    }

    @Override
    List<ReadCommand> nextCommands(ReadBudget budget) {
        ContentSize size = size();
        List<ReadCommand> commands = new ArrayList<>();
        if (!started) {
            started = true;
            commands.add(ReadCommand.of(new Header(), "XINFO", "STREAM", key));
            commands.add(ReadCommand.of(new Groups(), "XINFO", "GROUPS", key));
        }
        long pagesLeft = size.pagesFrom(elementsRead);
        long count = size.elementsPerPage();
        for (Range range : unread.take(pagesLeft, budget.pages())) {
            Entries page = new Entries(range, count);
            commands.add(ReadCommand.of(page, "XRANGE", key, range.start(), range.end(), "COUNT", count)
                    .expecting(size.bytesOf(1)));
        }
        long bytesLeft = (long) budget.pages() * ContentSize.PAGE_BYTES - ReadCommand.expectedBytes(commands);
        for (int i = 0; i < groups.size() && bytesLeft > 0; i++) {
            List<ReadCommand> ofGroup = groups.get(i).next(bytesLeft);
            commands.addAll(ofGroup);
            bytesLeft -= ReadCommand.expectedBytes(ofGroup);
        }
        return commands;
    }

    /** Handles one page of XRANGE. Each entry is [id, [field, value, …]], so the ID has depth 2. */
    private final class Entries implements StreamedReply.ReplyHandler {
        private final Range range;
        private final long pageSize;
        private int entryCount;
        private String firstId = "";

        Entries(Range range, long pageSize) {
            this.range = range;
            this.pageSize = pageSize;
        }

        @Override
        public void onText(@Nullable ByteBuffer bytes, int depth, int index) {
            if (bytes == null) {
                return;
            }
            if (depth == 2) {
                if (++entryCount == 1) {
                    firstId = ReadConnection.text(bytes);
                }
                // The page is full, so the rest of its range may have more entries.
                if (entryCount == pageSize) {
                    unread.continueAfter(range, firstId, ReadConnection.text(bytes));
                }
                hasher.name(bytes);
            } else {
                hasher.body(bytes);
            }
        }

        @Override
        public void onArrayEnd(int depth, int index) {
            if (depth == 1) {
                hasher.end(Part.VALUE);
                elementsRead++;
            }
        }
    }

    /** The reply to XINFO STREAM: names and values in turn. */
    private final class Header implements StreamedReply.ReplyHandler {

        private final List<String> wanted = server.streamCounters() ? HEADER_FIELDS : HEADER_FIELDS_BEFORE_7;
        private String name = "";

        @Override
        public void onText(@Nullable ByteBuffer bytes, int depth, int index) {
            if (depth != 1 || bytes == null) {
                return;
            }
            if (index % 2 == 0) {
                name = ReadConnection.text(bytes);
            } else if (wanted.contains(name)) {
                if (name.equals("last-generated-id")) {
                    unread.expectUpTo(ReadConnection.text(bytes));
                }
                hashName().body(bytes).end(Part.STREAM);
            }
        }

        @Override
        public void number(long number, int depth, int index) {
            if (depth == 1 && index % 2 == 1 && wanted.contains(name)) {
                hashName().body(number).end(Part.STREAM);
            }
        }

        private ElementHasher hashName() {
            return hasher.name(ByteBuffer.wrap(name.getBytes(StandardCharsets.UTF_8)));
        }
    }

    /** Handles XINFO GROUPS: each group's name, last-delivered-id and, if known, entries-read. */
    private final class Groups implements StreamedReply.ReplyHandler {
        private static final long UNKNOWN = -1;
        private String field = "";
        private Group group = new Group(new byte[0]);
        private long entriesRead = UNKNOWN;

        @Override
        public void onText(@Nullable ByteBuffer bytes, int depth, int index) {
            if (depth != 2) {
                return;
            }
            if (index % 2 == 0) {
                field = ReadConnection.text(bytes);
            } else if (field.equals("name") && bytes != null) {
                group = new Group(ReadConnection.copy(bytes));
                groups.add(group);
                hasher.name(bytes);
            } else if (field.equals("last-delivered-id") && bytes != null) {
                group.unread.expectUpTo(ReadConnection.text(bytes));
                hasher.body(bytes);
            }
        }

        @Override
        public void number(long number, int depth, int index) {
            if (depth == 2 && server.readCounts() && field.equals("entries-read")) {
                entriesRead = number;
            } else if (depth == 2 && field.equals("pending")) {
                group.pendingLeft = number;
            }
        }

        @Override
        public void onArrayEnd(int depth, int index) {
            if (depth == 1) {
                hasher.end(Part.GROUP);
                if (entriesRead != UNKNOWN) {
                    hasher.name(ByteBuffer.wrap(group.name)).body(entriesRead).end(Part.READ_COUNT);
                    hasher.name(ByteBuffer.wrap(group.name)).end(Part.COUNTED); // records that the count is known
                }
                entriesRead = UNKNOWN;
            }
        }
    }

    /** Reads one group's consumers, and its pending entries page by page. */
    private final class Group {
        private final byte[] name;
        private boolean started;
        private final IdRanges unread = new IdRanges();
        private long pendingLeft;

        Group(byte[] name) {
            this.name = name;
        }

        /** Returns the group's next commands, for replies of about {@code bytesLeft} bytes at most. */
        List<ReadCommand> next(long bytesLeft) {
            List<ReadCommand> commands = new ArrayList<>();
            if (!started) {
                started = true;
                commands.add(ReadCommand.of(new Consumers(name), "XINFO", "CONSUMERS", key, name));
            }
            long left = Math.max(0, pendingLeft);
            int maxRanges = (int) Math.max(1, bytesLeft / (PENDING_PAGE * ContentSize.ELEMENT_OVERHEAD_BYTES));
            for (Range range : unread.take(1 + left / PENDING_PAGE, maxRanges)) {
                Pending page = new Pending(this, range);
                commands.add(ReadCommand.of(page, "XPENDING", key, name, range.start(), range.end(), PENDING_PAGE)
                        .expecting(Math.min(left, PENDING_PAGE) * ContentSize.ELEMENT_OVERHEAD_BYTES));
            }
            return commands;
        }
    }

    private final class Consumers implements StreamedReply.ReplyHandler {
        private final byte[] group;
        private String field = "";

        Consumers(byte[] group) {
            this.group = group;
        }

        @Override
        public void onText(@Nullable ByteBuffer bytes, int depth, int index) {
            if (index % 2 == 0) {
                field = ReadConnection.text(bytes);
            } else if (field.equals("name") && bytes != null && !bytes.equals(STAND_IN_CONSUMER)) {
                hasher.name(ByteBuffer.wrap(group)).name(bytes).end(Part.CONSUMER);
            }
        }

        @Override
        public void number(long number, int depth, int index) {}
    }

    /** Handles one page of XPENDING. Each entry is [id, consumer, idle time, delivery count]. */
    private final class Pending implements StreamedReply.ReplyHandler {
        private static final int ID_INDEX = 0;
        private static final int DELIVERY_COUNT_INDEX = 3;
        private final Group group;
        private final Range range;
        private String firstId = "";
        private byte[] id = {};
        private byte[] owner = {};

        Pending(Group group, Range range) {
            this.range = range;
            this.group = group;
        }

        @Override
        public void onText(@Nullable ByteBuffer bytes, int depth, int index) {
            if (bytes == null) {
                return;
            }
            if (index == ID_INDEX) {
                id = ReadConnection.copy(bytes);
            } else {
                owner = bytes.equals(STAND_IN_CONSUMER) ? new byte[0] : ReadConnection.copy(bytes);
            }
        }

        @Override
        public void number(long number, int depth, int index) {
            if (index == DELIVERY_COUNT_INDEX) {
                // Hashed without and with the delivery count, to recognize a difference in the count alone.
                hashIdAndOwner().end(Part.OWNER);
                hashIdAndOwner().body(number).end(Part.PENDING);
                hasher.setDeliveryCount(number);
            }
        }

        private ElementHasher hashIdAndOwner() {
            return hasher.name(ByteBuffer.wrap(group.name))
                    .name(ByteBuffer.wrap(id))
                    .body(ByteBuffer.wrap(owner));
        }

        @Override
        public void onArrayEnd(int depth, int index) {
            if (depth == 1) {
                group.pendingLeft--;
                if (index == 0) {
                    firstId = new String(id, StandardCharsets.US_ASCII);
                }
                if (index + 1 == PENDING_PAGE) { // a full page, so the range may have more
                    group.unread.continueAfter(range, firstId, new String(id, StandardCharsets.US_ASCII));
                }
            }
        }
    }
}
