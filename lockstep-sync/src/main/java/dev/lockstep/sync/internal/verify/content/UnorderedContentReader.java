package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.internal.verify.side.ReadConnection;
import dev.lockstep.sync.internal.verify.side.StreamedReply;
import dev.lockstep.sync.verify.Part;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads and hashes a Redis hash or set: a small one with one command, and any other with HSCAN or SSCAN. The expiry times of the fields
 * that one round returns are requested in the next.
 *
 * <p>{@code hasher.name(a).body(b).end(part)} adds one element to the digest of either the values or the field expiry times.
 */
final class UnorderedContentReader extends ContentReader {
    /* HSCAN and SSCAN may return an element twice if the hash table shrinks meanwhile. That shows as more elements than HLEN or SCARD
     * reported, and the caller must then deduplicate. If fields expire, the test is unreliable, since HLEN counts expired fields that a
     * scan omits. So such a scan always counts as having duplicates. */

    private final boolean isHash;
    private final boolean readsFieldExpiry;
    private final boolean small;

    private String cursor = "0";
    private boolean hasMore = true;
    private boolean hasExpiringFields;
    private List<byte[]> fieldsAwaitingExpiry = new ArrayList<>();

    private UnorderedContentReader(
            byte[] key, boolean isHash, boolean readsFieldExpiry, ContentSize size, ElementHasher hasher) {
        super(key, size, hasher);
        this.isHash = isHash;
        this.readsFieldExpiry = readsFieldExpiry;
        this.small = size.isSmall();
    }

    static UnorderedContentReader ofSet(byte[] key, ContentSize size, ElementHasher hasher) {
        return new UnorderedContentReader(key, /* isHash= */ false, /* readsFieldExpiry= */ false, size, hasher);
    }

    static UnorderedContentReader ofHash(byte[] key, boolean readsFieldExpiry, ContentSize size, ElementHasher hasher) {
        return new UnorderedContentReader(key, /* isHash= */ true, readsFieldExpiry, size, hasher);
    }

    @Override
    List<ReadCommand> nextCommands(ReadBudget budget) {
        List<ReadCommand> commands = new ArrayList<>(2);
        if (!fieldsAwaitingExpiry.isEmpty()) {
            commands.add(expiriesCommand());
        }
        if (hasMore) {
            commands.add(elementsCommand(budget.pagesPerScan()));
        }
        return commands;
    }

    private ReadCommand elementsCommand(int pagesAllowed) {
        hasMore = false; // unless a cursor comes
        ContentSize size = size();
        // With a guessed size, a page may be far larger than intended, so only one is requested.
        int pages = size.guessed() ? 1 : pagesAllowed;
        long count = small ? size.elements() : pages * size.elementsPerPage();
        ReadCommand command = small
                ? ReadCommand.of((bytes, _, index) -> onElement(bytes, index), isHash ? "HGETALL" : "SMEMBERS", key)
                : ReadCommand.of(this::onScanReply, isHash ? "HSCAN" : "SSCAN", key, cursor, "COUNT", count);
        long fieldNameBytes =
                readsFieldExpiry ? Math.min(count, size.elements()) * ContentSize.ELEMENT_OVERHEAD_BYTES : 0;
        return command.expecting(size.bytesOf(pages) + fieldNameBytes);
    }

    private void onScanReply(@Nullable ByteBuffer bytes, int depth, int index) {
        if (depth == 2) { // the reply is [cursor, [element, …]]
            onElement(bytes, index);
        } else {
            cursor = ReadConnection.text(bytes);
            hasMore = !cursor.equals("0");
        }
    }

    private void onElement(@Nullable ByteBuffer bytes, int index) {
        if (bytes == null) {
            return;
        }
        if (isHash && index % 2 == 1) {
            hasher.body(bytes).end(Part.VALUE);
            return;
        }
        elementsRead++;
        hasher.name(bytes);
        if (!isHash) {
            hasher.end(Part.VALUE);
        } else if (readsFieldExpiry) {
            fieldsAwaitingExpiry.add(ReadConnection.copy(bytes));
        }
    }

    private ReadCommand expiriesCommand() {
        List<byte[]> fields = fieldsAwaitingExpiry;
        fieldsAwaitingExpiry = new ArrayList<>();
        List<Object> args = new ArrayList<>(List.of("HPEXPIRETIME", key, "FIELDS", fields.size()));
        args.addAll(fields);
        StreamedReply.ReplyHandler handler = new StreamedReply.ReplyHandler() {
            @Override
            public void onText(@Nullable ByteBuffer bytes, int depth, int index) {}

            @Override
            public void number(long expiresAtMillis, int depth, int index) {
                if (expiresAtMillis >= 0) {
                    hasExpiringFields = true;
                    ByteBuffer field = ByteBuffer.wrap(fields.get(index));
                    hasher.name(field).body(expiresAtMillis).end(Part.FIELD_EXPIRY);
                }
            }
        };
        return ReadCommand.of(handler, args.toArray()).expecting(fields.size() * ContentSize.ELEMENT_OVERHEAD_BYTES);
    }

    @Override
    boolean mayHaveDuplicates() {
        return !small && (elementsRead > size().elements() || hasExpiringFields);
    }
}
