package dev.lockstep.sync.verify;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The fields of a hash, with their values and when they expire, or the members of a set: whole or by a scan. */
final class UnorderedContent extends Content {
    /* A scan returns every element that exists throughout at least once. It may return one twice if the hash table shrinks
     * meanwhile. If it returned as many elements as the value has, it returned each once. If it returned more, the reader must
     * deduplicate them. Expired fields that are not removed yet are counted but not returned. So if fields expire, only a reading
     * with one command is free of doubt. */

    private final boolean hash;
    private final boolean fieldExpiry;
    private final boolean small;

    private String cursor = "0";
    private boolean more = true;
    private boolean fieldsExpire;
    private List<byte[]> names = new ArrayList<>();

    /** @param fieldExpiry whether to ask when fields expire */
    UnorderedContent(byte[] key, boolean hash, boolean fieldExpiry, Size size, ElementHasher hasher) {
        super(key, size, hasher);
        this.hash = hash;
        this.fieldExpiry = hash && fieldExpiry;
        this.small = size.isSmall();
    }

    @Override
    List<ReadCommand> next(Allowance allowed) {
        List<ReadCommand> commands = new ArrayList<>(2);
        if (!names.isEmpty()) {
            commands.add(expiries());
        }
        if (more) {
            commands.add(elements(allowed.pagesPerScan()));
        }
        return commands;
    }

    private ReadCommand elements(int pagesAllowed) {
        more = false; // unless a cursor comes
        Size size = size();
        int pages = size.guessed() ? 1 : pagesAllowed;
        long count = small ? size.elements() : pages * size.page();
        ReadCommand command = small
                ? ReadCommand.of((bytes, depth, index) -> element(bytes, index), hash ? "HGETALL" : "SMEMBERS", key)
                : ReadCommand.of(this::scanned, hash ? "HSCAN" : "SSCAN", key, cursor, "COUNT", count);
        long keptNames = fieldExpiry ? Math.min(count, size.elements()) * Size.ELEMENT_OVERHEAD : 0;
        return command.expecting(size.bytesOf(pages) + keptNames);
    }

    private void scanned(@Nullable ByteBuffer bytes, int depth, int index) {
        if (depth == 2) {
            element(bytes, index);
        } else {
            cursor = ReadConnection.text(bytes);
            more = !cursor.equals("0");
        }
    }

    private void element(@Nullable ByteBuffer bytes, int index) {
        if (bytes == null) {
            return;
        }
        if (hash && index % 2 == 1) {
            hasher.body(bytes).end(Part.VALUE);
            return;
        }
        elementsRead++;
        hasher.name(bytes);
        if (!hash) {
            hasher.end(Part.VALUE);
        } else if (fieldExpiry) {
            names.add(ReadConnection.copy(bytes));
        }
    }

    private ReadCommand expiries() {
        List<byte[]> fields = names;
        names = new ArrayList<>();
        List<Object> words = new ArrayList<>(List.of("HPEXPIRETIME", key, "FIELDS", fields.size()));
        words.addAll(fields);
        return ReadCommand.of(
                        new StreamedReply.Tokens() {
                            @Override
                            public void text(@Nullable ByteBuffer bytes, int depth, int index) {}

                            @Override
                            public void number(long expiresAt, int depth, int index) {
                                if (expiresAt >= 0) {
                                    fieldsExpire = true;
                                    hasher.name(ByteBuffer.wrap(fields.get(index)))
                                            .body(expiresAt)
                                            .end(Part.FIELD_EXPIRY);
                                }
                            }
                        },
                        words.toArray())
                .expecting(fields.size() * Size.ELEMENT_OVERHEAD);
    }

    @Override
    boolean mayHaveDuplicates() {
        return !small && (elementsRead > size().elements() || fieldsExpire);
    }
}
