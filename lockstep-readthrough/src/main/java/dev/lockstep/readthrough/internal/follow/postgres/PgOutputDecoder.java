package dev.lockstep.readthrough.internal.follow.postgres;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.log.ClearCause;
import dev.lockstep.readthrough.internal.follow.log.LogGapException;
import dev.lockstep.readthrough.internal.follow.log.RowInvalidation;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Decodes the messages of PostgreSQL's pgoutput plugin, version 1, into cache invalidations. Confined to the thread that reads them. */
final class PgOutputDecoder {

    static final String HEARTBEAT_PREFIX = "lockstep";

    private final Map<Integer, List<PostgresTables.Dependency>> dependenciesByOid;

    private final ChangeBuffer buffer;
    /** For each table, the positions of each dependency's columns in its rows; -1 for a missing column. */
    private final Map<Integer, List<List<Integer>>> keyIndexesByOid = new HashMap<>();

    PgOutputDecoder(Map<Integer, List<PostgresTables.Dependency>> dependenciesByOid, ChangeBuffer buffer) {
        this.dependenciesByOid = dependenciesByOid;
        this.buffer = buffer;
    }

    /** Adds the message's invalidations to the buffer. Returns whether it was a heartbeat. */
    boolean decode(ByteBuffer message) throws LogGapException {
        char kind = (char) message.get();
        switch (kind) {
            // Begin: the transaction ID follows the LSN and the timestamp.
            case 'B' -> buffer.beginTransaction(message.getInt(message.position() + 2 * Long.BYTES));
            case 'R' -> decodeRelation(message);
            case 'I', 'U', 'D' -> decodeRowChange(message);
            case 'T' -> decodeTruncate(message);
            case 'M' -> {
                return decodeHeartbeat(message);
            }
            case 'C', 'O', 'Y' -> {} // a commit, an origin, a type
            default ->
                throw new LogGapException(
                        ClearCause.NO_KEYS, "the WAL stream contains a message of unknown type " + kind);
        }
        return false;
    }

    /** The server describes a table's columns before its first row, and again after they have changed. */
    private void decodeRelation(ByteBuffer message) {
        int tableOid = message.getInt();
        readCString(message); // its schema
        readCString(message); // its name
        message.get(); // its replica identity
        List<String> names = new ArrayList<>();
        for (int left = message.getShort(); left > 0; left--) {
            message.get(); // the column's flags
            names.add(readCString(message));
            message.getLong(); // its type
        }
        keyIndexesByOid.put(tableOid, keyIndexes(tableOid, names));
    }

    private List<List<Integer>> keyIndexes(int tableOid, List<String> columnNames) {
        return dependenciesByOid.getOrDefault(tableOid, List.of()).stream()
                .map(dependency ->
                        dependency.columns().stream().map(columnNames::indexOf).toList())
                .toList();
    }

    /** Reads the rows once for each dependency of the table. One without an invalidation, as of {@code table(*)}, clears its cache. */
    private void decodeRowChange(ByteBuffer message) {
        int tableOid = message.getInt();
        Iterator<List<Integer>> allKeyIndexes = keyIndexesByOid
                .computeIfAbsent(tableOid, oid -> keyIndexes(oid, List.of()))
                .iterator();
        for (PostgresTables.Dependency dependency : dependenciesByOid.getOrDefault(tableOid, List.of())) {
            List<Integer> keyIndexes = allKeyIndexes.next();
            RowInvalidation invalidation = dependency.invalidation();
            if (invalidation == null) {
                buffer.addClear(dependency.cache(), ClearCause.TABLE, dependency.table());
            } else if (!tryInvalidateKeys(message.duplicate(), keyIndexes, invalidation)) {
                buffer.addClear(
                        dependency.cache(),
                        ClearCause.NO_KEYS,
                        "the WAL stream is missing "
                                + (dependency.columns().size() == 1 ? "the column " : "one of the columns ")
                                + String.join(", ", dependency.columns()) + " of "
                                + dependency.table());
            }
        }
    }

    /** Invalidates the keys of the old and the new row. Returns false if the message lacks a key column. */
    private boolean tryInvalidateKeys(ByteBuffer rows, List<Integer> keyIndexes, RowInvalidation invalidation) {
        // The new row omits unchanged TOAST values, so it starts with the values of the old one.
        Map<Integer, @Nullable String> valueByIndex = new HashMap<>();
        while (rows.hasRemaining()) {
            rows.get(); // K or O for the old row, N for the new row
            for (int i = 0, count = rows.getShort(); i < count; i++) {
                byte kind = rows.get(); // t: text, n: null, u: unchanged TOAST value
                if (kind != 'u' && keyIndexes.contains(i)) {
                    valueByIndex.put(i, kind == 't' ? readLengthPrefixed(rows) : null);
                } else if (kind == 't') {
                    int length = rows.getInt();
                    rows.position(rows.position() + length);
                }
            }
            if (!valueByIndex.keySet().containsAll(keyIndexes)) {
                return false;
            }
            List<@Nullable String> values = new ArrayList<>(keyIndexes.size());
            keyIndexes.forEach(index -> values.add(valueByIndex.get(index)));
            invalidation.addTo(buffer, values);
        }
        return true;
    }

    private void decodeTruncate(ByteBuffer message) {
        int tableCount = message.getInt();
        message.get(); // the option flags
        for (int i = 0; i < tableCount; i++) {
            dependenciesByOid
                    .getOrDefault(message.getInt(), List.of())
                    .forEach(dependency -> buffer.addTruncation(dependency.cache(), dependency.table()));
        }
    }

    private boolean decodeHeartbeat(ByteBuffer message) {
        message.position(message.position() + 1 + Long.BYTES); // the flags and the LSN
        String token = readCString(message).equals(HEARTBEAT_PREFIX) ? readLengthPrefixed(message) : "";
        boolean isHeartbeat = token.matches("[0-9]{1,18}"); // any user may write a message
        if (isHeartbeat) {
            buffer.addHeartbeat(Long.parseLong(token));
        }
        return isHeartbeat;
    }

    private static String readLengthPrefixed(ByteBuffer message) {
        byte[] bytes = new byte[message.getInt()];
        message.get(bytes);
        return new String(bytes, UTF_8);
    }

    private static String readCString(ByteBuffer message) {
        int length = 0;
        while (message.get(message.position() + length) != 0) {
            length++;
        }
        byte[] bytes = new byte[length];
        message.get(bytes).get(); // and the terminating zero
        return new String(bytes, UTF_8);
    }
}
