package dev.lockstep.readthrough.internal.log;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.shyiko.mysql.binlog.event.DeleteRowsEventData;
import com.github.shyiko.mysql.binlog.event.Event;
import com.github.shyiko.mysql.binlog.event.EventData;
import com.github.shyiko.mysql.binlog.event.EventType;
import com.github.shyiko.mysql.binlog.event.LRUCache;
import com.github.shyiko.mysql.binlog.event.QueryEventData;
import com.github.shyiko.mysql.binlog.event.TableMapEventData;
import com.github.shyiko.mysql.binlog.event.TransactionPayloadEventData;
import com.github.shyiko.mysql.binlog.event.UpdateRowsEventData;
import com.github.shyiko.mysql.binlog.event.WriteRowsEventData;
import com.github.shyiko.mysql.binlog.event.deserialization.DeleteRowsEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.EventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.EventDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.EventHeaderV4Deserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.FormatDescriptionEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.NullEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.QueryEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.RotateEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.TableMapEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.TransactionPayloadEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.UpdateRowsEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.WriteRowsEventDataDeserializer;
import com.github.shyiko.mysql.binlog.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.Serializable;
import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Translates binlog events into cache invalidations, which it adds to a buffer: the keys of changed rows, or a clear of the whole cache if
 * the keys are unknown. A <em>followed</em> table is one that a cache depends on.
 *
 * <p>After DDL on a followed table, or an unknown event, it throws {@code LogGapException}. That ends the stream and clears all its caches.
 * "The library" below is mysql-binlog-connector-java. Confined to the thread that reads the binlog.
 */
final class BinlogEventHandler {

    private static final Set<String> IGNORED_EVENT_TYPES = Set.of(
            "ROTATE",
            "FORMAT_DESCRIPTION",
            "XID",
            "GTID",
            "GTID_TAGGED",
            "ANONYMOUS_GTID",
            "PREVIOUS_GTIDS",
            "HEARTBEAT",
            "HEARTBEAT_V2",
            "ROWS_QUERY",
            "XA_PREPARE",
            "ANNOTATE_ROWS",
            "BINLOG_CHECKPOINT",
            "MARIADB_GTID",
            "MARIADB_GTID_LIST",
            "INTVAR",
            "RAND",
            "USER_VAR",
            "VIEW_CHANGE");

    /** The index of {@code version} in {@code lockstep_gate}, where log readers write heartbeats to measure their progress. */
    private static final int HEARTBEAT_COLUMN = 1;

    /** The library holds all rows of a compressed transaction at once. */
    private static final int MAX_COMPRESSED_BYTES = 256 << 10;

    private static final int TABLE_ID_BYTES = 6;

    /** A followed table or {@code lockstep_gate}, as announced by a TABLE_MAP event. */
    private record MappedTable(
            String name, int columnCount, List<MysqlTables.Dependency> dependencies, boolean isGate) {}

    private final ChangeBuffer buffer;
    private final MysqlTables.Table gateTable;
    private final boolean isMariaDb;
    private final Supplier<MysqlTables> tableMetadata;
    private final Map<Long, MappedTable> tablesById = new HashMap<>();
    private final Map<String, List<MysqlTables.Dependency>> dependenciesByTable = new HashMap<>();
    private Set<String> cacheNames = Set.of();
    private Pattern schemaPattern = StatementEffect.MATCH_NOTHING;
    private @Nullable Pattern tablePattern;

    /** @param tableMetadata blocks until the metadata is read, which happens after the log is opened so that no DDL is missed */
    BinlogEventHandler(
            ChangeBuffer buffer, MysqlTables.Table gateTable, boolean isMariaDb, Supplier<MysqlTables> tableMetadata) {
        this.buffer = buffer;
        this.gateTable = gateTable;
        this.isMariaDb = isMariaDb;
        this.tableMetadata = tableMetadata;
    }

    /**
     * The lookup key of a table, spelled as in binlog events. The library decodes names with the JVM's default charset, and a server may
     * log them in lower case.
     */
    private static String loggedTableKey(MysqlTables.Table table) {
        Charset libraryCharset = Charset.defaultCharset();
        return tableKey(
                new String(table.schema().getBytes(UTF_8), libraryCharset),
                new String(table.name().getBytes(UTF_8), libraryCharset));
    }

    private static String tableKey(String schema, String table) {
        return (schema + "\0" + table).toLowerCase(Locale.ROOT);
    }

    /** Loads the metadata on first use, and returns the pattern that matches the names of followed tables. */
    private Pattern ensureMetadataLoaded() {
        if (tablePattern == null) {
            MysqlTables tables = tableMetadata.get();
            tables.dependenciesByTable()
                    .forEach((table, dependencies) -> dependenciesByTable
                            .computeIfAbsent(loggedTableKey(table), any -> new ArrayList<>())
                            .addAll(dependencies));
            cacheNames = tables.rules().keyKindsByCache().keySet();
            schemaPattern = StatementEffect.namePattern(tables.dependenciesByTable().keySet().stream()
                    .map(MysqlTables.Table::schema)
                    .toList());
            tablePattern = StatementEffect.namePattern(tables.dependenciesByTable().keySet().stream()
                    .map(MysqlTables.Table::name)
                    .toList());
        }
        return tablePattern;
    }

    /**
     * Creates a decoder that skips the rows of unrelated tables. That saves work, and avoids failures on column types that the library does
     * not know.
     */
    @SuppressWarnings("rawtypes") // as the library has it
    EventDeserializer newDecoder() {
        Map<Long, TableMapEventData> tables = new LRUCache<>(100, 0.75f, 10_000);
        Map<EventType, EventDataDeserializer> rowDeserializers = new EnumMap<>(EventType.class);
        for (boolean extended : new boolean[] {false, true}) {
            rowDeserializers.put(
                    extended ? EventType.EXT_WRITE_ROWS : EventType.WRITE_ROWS,
                    new WriteRowsEventDataDeserializer(tables).setMayContainExtraInformation(extended));
            rowDeserializers.put(
                    extended ? EventType.EXT_UPDATE_ROWS : EventType.UPDATE_ROWS,
                    new UpdateRowsEventDataDeserializer(tables).setMayContainExtraInformation(extended));
            rowDeserializers.put(
                    extended ? EventType.EXT_DELETE_ROWS : EventType.DELETE_ROWS,
                    new DeleteRowsEventDataDeserializer(tables).setMayContainExtraInformation(extended));
        }
        Map<EventType, EventDataDeserializer> deserializers = new EnumMap<>(rowDeserializers);
        deserializers.put(EventType.FORMAT_DESCRIPTION, new FormatDescriptionEventDataDeserializer());
        deserializers.put(EventType.ROTATE, new RotateEventDataDeserializer());
        deserializers.put(EventType.QUERY, new QueryEventDataDeserializer());
        deserializers.put(EventType.TABLE_MAP, new TableMapEventDataDeserializer());
        EventDeserializer decoder = new EventDeserializer(
                new EventHeaderV4Deserializer(), new NullEventDataDeserializer(), deserializers, tables);
        decoder.setCompatibilityMode(EventDeserializer.CompatibilityMode.CHAR_AND_BINARY_AS_BYTE_ARRAY);
        // The decoder keeps using this map. Wrap the deserializers only now, after the mode has been applied to the
        // originals.
        rowDeserializers.forEach((type, delegate) -> deserializers.put(type, in -> decodeRelevantRows(in, delegate)));
        deserializers.put(EventType.TABLE_MAP, this::decodeTableMap);
        deserializers.put(EventType.TRANSACTION_PAYLOAD, BinlogEventHandler::uncompress);
        return decoder;
    }

    /**
     * Decodes a TABLE_MAP event. For an unrelated table it decodes only the ID and name, since the library does not know all column types.
     */
    private EventData decodeTableMap(ByteArrayInputStream in) throws IOException {
        byte[] event = in.read(in.available());
        ByteArrayInputStream head = new ByteArrayInputStream(event);
        TableMapEventData table = new TableMapEventData();
        table.setTableId(head.readLong(TABLE_ID_BYTES));
        head.read(3); // flags, and the length of the name
        table.setDatabase(head.readZeroTerminatedString());
        head.read(1);
        table.setTable(head.readZeroTerminatedString());
        ensureMetadataLoaded();
        String key = tableKey(table.getDatabase(), table.getTable());
        if (!dependenciesByTable.containsKey(key) && !key.equals(loggedTableKey(gateTable))) {
            return table;
        }
        try {
            return new TableMapEventDataDeserializer().deserialize(new ByteArrayInputStream(event));
        } catch (RuntimeException e) {
            throw new IOException(
                    table.getTable()
                            + " has a type of column that the binlog library does not know, such as COMPRESSED",
                    e);
        }
    }

    private @Nullable EventData decodeRelevantRows(ByteArrayInputStream in, EventDataDeserializer<?> delegate)
            throws IOException {
        byte[] event = in.read(in.available());
        return tablesById.containsKey(new ByteArrayInputStream(event).readLong(TABLE_ID_BYTES))
                ? delegate.deserialize(new ByteArrayInputStream(event))
                : null;
    }

    private static EventData uncompress(ByteArrayInputStream in) throws IOException {
        if (in.available() > MAX_COMPRESSED_BYTES) {
            throw new IOException("the log has a compressed transaction that is too large to read");
        }
        TransactionPayloadEventDataDeserializer decoder = new TransactionPayloadEventDataDeserializer();
        decoder.setCompatibilityModes(EnumSet.of(EventDeserializer.CompatibilityMode.CHAR_AND_BINARY_AS_BYTE_ARRAY));
        return decoder.deserialize(in);
    }

    void onEvent(Event event) throws LogGapException {
        Pattern tableNames = ensureMetadataLoaded();
        EventData data = event.getData();
        EventType type = event.getHeader().getEventType();
        if (data instanceof TableMapEventData table) {
            onTableMap(table);
        } else if (data instanceof WriteRowsEventData rows) {
            rows.getRows()
                    .forEach(
                            row -> onRowChanged(rows.getTableId(), null, new RowImage(rows.getIncludedColumns(), row)));
        } else if (data instanceof DeleteRowsEventData rows) {
            rows.getRows()
                    .forEach(
                            row -> onRowChanged(rows.getTableId(), new RowImage(rows.getIncludedColumns(), row), null));
        } else if (data instanceof UpdateRowsEventData rows) {
            rows.getRows()
                    .forEach(row -> onRowChanged(
                            rows.getTableId(),
                            new RowImage(rows.getIncludedColumnsBeforeUpdate(), row.getKey()),
                            new RowImage(rows.getIncludedColumns(), row.getValue())));
        } else if (data instanceof TransactionPayloadEventData compressed) {
            for (Event inside : compressed.getUncompressedEvents()) {
                onEvent(inside);
            }
        } else if (data instanceof QueryEventData query) {
            // Another schema may have a table of the same name.
            boolean mentionsFollowedSchema = schemaPattern
                    .matcher(query.getDatabase() + " " + query.getSql())
                    .find();
            onStatement(query.getSql(), mentionsFollowedSchema ? tableNames : StatementEffect.MATCH_NOTHING);
        } else if (type == EventType.PARTIAL_UPDATE_ROWS_EVENT) {
            tablesById
                    .values()
                    .forEach(table -> table.dependencies.forEach(dependency -> buffer.addClear(
                            dependency.cache(),
                            ClearCause.NO_KEYS,
                            "a partial update of JSON, perhaps in " + table.name)));
        } else if (type == EventType.XID) {
            tablesById.clear(); // each transaction names its tables again
        } else if (!IGNORED_EVENT_TYPES.contains(type.name()) && !EventType.isRowMutation(type)) {
            throw new LogGapException(ClearCause.NO_KEYS, "the log has an event of the type " + type);
        }
    }

    private void onTableMap(TableMapEventData table) {
        String key = tableKey(table.getDatabase(), table.getTable());
        List<MysqlTables.Dependency> dependencies = dependenciesByTable.getOrDefault(key, List.of());
        boolean isGate = key.equals(loggedTableKey(gateTable));
        if (isGate || !dependencies.isEmpty()) {
            tablesById.put(
                    table.getTableId(),
                    new MappedTable(table.getTable(), table.getColumnTypes().length, dependencies, isGate));
        } else {
            tablesById.remove(table.getTableId());
        }
    }

    /** Handles a statement that was logged as SQL text. It may have altered a followed table, or changed rows whose keys are unknown. */
    private void onStatement(String sql, Pattern tableNames) throws LogGapException {
        StatementEffect effect = StatementEffect.of(sql, tableNames);
        if (effect == StatementEffect.CHANGES_TABLE) {
            String word = StatementEffect.firstWord(sql);
            throw new LogGapException(
                    word.equals("TRUNCATE") ? ClearCause.TRUNCATE : ClearCause.DDL,
                    word + " has the name of a followed table in its text");
        }
        if (effect == StatementEffect.CHANGES_ROWS) {
            String detail = "the log has the statement " + StatementEffect.firstWord(sql) + " instead of rows";
            cacheNames.forEach(cache -> buffer.addClear(cache, ClearCause.NO_KEYS, detail));
        }
    }

    /** A row before or after a change. It may lack columns. */
    private static final class RowImage {
        private final BitSet included;
        private final Serializable[] values;

        RowImage(BitSet included, Serializable[] values) {
            this.included = included;
            this.values = values;
        }

        boolean has(int column) {
            return included.get(column);
        }

        @Nullable
        Serializable get(int column) {
            // The array holds only the included columns, so the index is the number of included columns before this
            // one.
            return values[included.get(0, column).cardinality()];
        }
    }

    /** Handles one changed row. {@code before} is null for an insert, and {@code after} for a delete. */
    private void onRowChanged(long tableId, @Nullable RowImage before, @Nullable RowImage after) {
        MappedTable table = tablesById.get(tableId);
        if (table == null) {
            return;
        }
        if (table.isGate
                && after != null
                && after.has(HEARTBEAT_COLUMN)
                && after.get(HEARTBEAT_COLUMN) instanceof Long token
                && token > 0) {
            buffer.addHeartbeat(token);
        }
        // A key column names the keys to invalidate. A whole-table dependency always clears the cache. The parent of a
        // foreign key clears it only if the change cascades, since the binlog omits cascaded changes.
        for (MysqlTables.Dependency dependency : table.dependencies) {
            if (dependency instanceof MysqlTables.KeyColumn keyed) {
                invalidateKeys(table, keyed, before, after);
            } else if (!(dependency instanceof MysqlTables.CascadeParent parent)) {
                buffer.addClear(dependency.cache(), ClearCause.TABLE, table.name);
            } else if (before != null
                    && (after == null
                            ? parent.onDelete()
                            : anyColumnDiffers(parent.cascadingColumns(), before, after))) {
                buffer.addClear(dependency.cache(), ClearCause.CASCADE, table.name);
            }
        }
    }

    private static boolean anyColumnDiffers(List<Integer> columns, RowImage before, RowImage after) {
        return columns.stream()
                .anyMatch(column -> after.has(column)
                        && !(before.has(column) && Objects.deepEquals(before.get(column), after.get(column))));
    }

    private void invalidateKeys(
            MappedTable table, MysqlTables.KeyColumn dependency, @Nullable RowImage before, @Nullable RowImage after) {
        // MariaDB has hidden columns at the end, and MySQL may have one in front.
        boolean layoutMatches = isMariaDb
                ? table.columnCount >= dependency.columnCount()
                : table.columnCount == dependency.columnCount();
        // The row after an update may leave out what has not changed.
        if (!layoutMatches || !Objects.requireNonNullElse(before, after).has(dependency.columnIndex())) {
            buffer.addClear(dependency.cache(), ClearCause.NO_KEYS, "the log lacks the key's column of " + table.name);
            return;
        }
        for (RowImage row : Arrays.asList(before, after)) {
            Serializable value =
                    row == null || !row.has(dependency.columnIndex()) ? null : row.get(dependency.columnIndex());
            if (value != null) {
                buffer.addKey(dependency.cache(), keyText(value, dependency.unsignedBits()));
            }
        }
    }

    /**
     * Formats a column value as a cache key, without trailing spaces. {@code unsignedBits} is the width of an unsigned integer column; 0
     * for other columns.
     */
    private static String keyText(Serializable value, int unsignedBits) {
        if (value instanceof byte[] bytes) {
            int length = bytes.length;
            while (length > 0 && bytes[length - 1] == ' ') {
                length--;
            }
            return new String(bytes, 0, length, UTF_8);
        }
        long number = ((Number) value).longValue();
        return unsignedBits == 0
                ? Long.toString(number)
                : Long.toUnsignedString(number & (-1L >>> (Long.SIZE - unsignedBits)));
    }
}
