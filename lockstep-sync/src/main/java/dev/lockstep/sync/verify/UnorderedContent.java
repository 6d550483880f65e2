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

    private String cursor = "0";
    private boolean more = true;
    private boolean fieldsExpire;
    private List<byte[]> names = new ArrayList<>();

    /** @param fieldExpiry whether to ask when fields expire */
    UnorderedContent(byte[] key, boolean hash, boolean fieldExpiry, Size size, ElementHasher hasher) {
        super(key, size, hasher);
        this.hash = hash;
        this.fieldExpiry = hash && fieldExpiry;
    }

    @Override
    List<ReadCommand> next() {
        if (!names.isEmpty()) {
            return List.of(expiries());
        }
        if (!more) {
            return List.of();
        }
        if (size.isSmall()) {
            more = false;
            return List.of(
                    ReadCommand.of((bytes, depth, index) -> element(bytes, index), hash ? "HGETALL" : "SMEMBERS", key));
        }
        return List.of(ReadCommand.of(this::scanned, hash ? "HSCAN" : "SSCAN", key, cursor, "COUNT", size.page()));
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
                words.toArray());
    }

    @Override
    boolean mayHaveDuplicates() {
        return !size.isSmall() && (elementsRead > size.elements() || fieldsExpire);
    }
}
