package dev.lockstep.readthrough.internal.follow.mysql;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.shyiko.mysql.binlog.event.DeleteRowsEventData;
import com.github.shyiko.mysql.binlog.event.Event;
import com.github.shyiko.mysql.binlog.event.EventData;
import com.github.shyiko.mysql.binlog.event.EventHeaderV4;
import com.github.shyiko.mysql.binlog.event.EventType;
import com.github.shyiko.mysql.binlog.event.QueryEventData;
import com.github.shyiko.mysql.binlog.event.TableMapEventData;
import com.github.shyiko.mysql.binlog.event.UpdateRowsEventData;
import com.github.shyiko.mysql.binlog.event.WriteRowsEventData;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.log.ClearCause;
import dev.lockstep.readthrough.internal.follow.log.LogGapException;
import dev.lockstep.readthrough.internal.follow.rule.TablePattern;
import java.io.Serializable;
import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Translates binlog events into cache invalidations, which it adds to a buffer: the keys of changed rows, or a clear of the whole cache if
 * the keys are unknown. A <em>followed</em> table is one that a cache depends on. DDL on one, or an unknown event, is a gap.
 *
 * <p>Row events name their table by an ID, which a TABLE_MAP event of the same transaction has announced. Other changes arrive as SQL text.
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
            "VIEW_CHANGE",
            "TRANSACTION_PAYLOAD");

    /** The index of {@code version} in {@code lockstep_gate}, where followers write their heartbeats, as positive numbers. */
    private static final int HEARTBEAT_COLUMN = 1;

    /** LOG_EVENT_IGNORABLE_F, as on the event with which MariaDB begins an encrypted file. The server decrypts what it sends. */
    private static final int IGNORABLE_FLAG = 0x80;

    /** A followed table or {@code lockstep_gate}, as announced by a TABLE_MAP event. */
    private record MappedTable(
            String name, int columnCount, List<MysqlTables.Dependency> dependencies, boolean isGate) {}

    private final ChangeBuffer buffer;
    private final MysqlTables.Table gateTable;
    private final boolean isMariaDb;
    private final Map<TablePattern, String> cacheByPattern;
    private final Supplier<MysqlTables> tableMetadata;
    private final Map<Long, MappedTable> tablesById = new HashMap<>();
    private final Map<String, List<MysqlTables.Dependency>> dependenciesByTable = new HashMap<>();

    // Set with the metadata: the caches with valid rules, and what finds the followed schemas and tables in SQL text.
    private Set<String> cacheNames = Set.of();
    private Pattern schemaPattern = StatementEffect.MATCH_NOTHING;
    private @Nullable Pattern tablePattern;

    /** @param tableMetadata blocks until the metadata is read, which happens after the log is opened so that no DDL is missed */
    BinlogEventHandler(
            ChangeBuffer buffer,
            MysqlTables.Table gateTable,
            boolean isMariaDb,
            Map<TablePattern, String> cacheByPattern,
            Supplier<MysqlTables> tableMetadata) {
        this.buffer = buffer;
        this.gateTable = gateTable;
        this.isMariaDb = isMariaDb;
        this.cacheByPattern = cacheByPattern;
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
            cacheNames = tables.rules().keysByCache().keySet();
            Set<String> schemaNames = new HashSet<>();
            Set<String> tableNames = new HashSet<>();
            for (MysqlTables.Table table : tables.dependenciesByTable().keySet()) {
                schemaNames.add(table.schema());
                tableNames.add(table.name());
            }
            for (TablePattern pattern : cacheByPattern.keySet()) {
                Optional.ofNullable(pattern.rule.schema()).ifPresent(schema -> schemaNames.add(schema.text()));
                tableNames.add(pattern.rule.table().text());
            }
            schemaPattern = StatementEffect.namePattern(schemaNames);
            tablePattern = StatementEffect.namePattern(tableNames);
        }
        return tablePattern;
    }

    /** Whether the rows of this table need to be decoded. */
    boolean needsRows(TableMapEventData table) {
        ensureMetadataLoaded();
        String key = tableKey(table.getDatabase(), table.getTable());
        return dependenciesByTable.containsKey(key) || key.equals(loggedTableKey(gateTable));
    }

    boolean needsRows(long tableId) {
        return tablesById.containsKey(tableId);
    }

    void onEvent(Event event) throws LogGapException {
        Pattern tableNames = ensureMetadataLoaded();
        EventData data = event.getData();
        switch (data) {
            case TableMapEventData table -> onTableMap(table);
            case WriteRowsEventData rows -> {
                for (Serializable[] row : rows.getRows()) {
                    onRowChanged(rows.getTableId(), null, new RowImage(rows.getIncludedColumns(), row));
                }
            }
            case DeleteRowsEventData rows -> {
                for (Serializable[] row : rows.getRows()) {
                    onRowChanged(rows.getTableId(), new RowImage(rows.getIncludedColumns(), row), null);
                }
            }
            case UpdateRowsEventData rows -> {
                for (Map.Entry<Serializable[], Serializable[]> row : rows.getRows()) {
                    RowImage before = new RowImage(rows.getIncludedColumnsBeforeUpdate(), row.getKey());
                    onRowChanged(rows.getTableId(), before, new RowImage(rows.getIncludedColumns(), row.getValue()));
                }
            }
            case QueryEventData query -> onQuery(query, tableNames);
            case null, default -> onOtherEvent(event);
        }
    }

    private void onQuery(QueryEventData query, Pattern tableNames) throws LogGapException {
        // Another schema may have a table of the same name, so a table's name counts only beside a followed schema's.
        boolean mentionsFollowedSchema = schemaPattern
                .matcher(query.getDatabase() + " " + query.getSql())
                .find();
        onStatement(query.getSql(), mentionsFollowedSchema ? tableNames : StatementEffect.MATCH_NOTHING);
        if (mentionsFollowedSchema && StatementEffect.mayReplaceView(query.getSql())) {
            cacheNames.forEach(
                    cache -> buffer.addClear(cache, ClearCause.DDL, "a DDL statement may have replaced an SQL view"));
        }
    }

    private void onOtherEvent(Event event) throws LogGapException {
        EventType type = event.getHeader().getEventType();
        if (type == EventType.PARTIAL_UPDATE_ROWS_EVENT) {
            for (MappedTable table : tablesById.values()) {
                String detail = "the binlog contains a partial JSON update that may affect " + table.name;
                table.dependencies.forEach(each -> buffer.addClear(each.cache(), ClearCause.NO_KEYS, detail));
            }
        } else if (type == EventType.XID) {
            tablesById.clear(); // each transaction names its tables again
        } else if (!IGNORED_EVENT_TYPES.contains(type.name())
                && !EventType.isRowMutation(type)
                && (event.<EventHeaderV4>getHeader().getFlags() & IGNORABLE_FLAG) == 0) {
            throw new LogGapException(ClearCause.NO_KEYS, "the binlog contains an unsupported event of type " + type);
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
        // A table that a cache's pattern matches, but that the metadata lacks, has unknown keys.
        cacheByPattern.forEach((pattern, cache) -> {
            if (cacheNames.contains(cache)
                    && dependencies.stream()
                            .noneMatch(dependency -> dependency.cache().equals(cache))
                    && pattern.match(table.getDatabase(), table.getTable()) != null) {
                buffer.addClear(
                        cache,
                        ClearCause.NO_KEYS,
                        table.getDatabase() + "." + table.getTable()
                                + " changed, but is not tracked yet. The table is new, or the database user that"
                                + " reads the binlog has no access to it");
            }
        });
    }

    /** Handles a statement that was logged as SQL text. It may have altered a followed table, or changed rows whose keys are unknown. */
    private void onStatement(String sql, Pattern tableNames) throws LogGapException {
        StatementEffect effect = StatementEffect.of(sql, tableNames);
        if (effect == StatementEffect.CHANGES_TABLE && !tryClearTruncated(sql)) {
            String word = StatementEffect.firstWord(sql);
            throw new LogGapException(
                    word.equals("TRUNCATE") ? ClearCause.TRUNCATE : ClearCause.DDL,
                    word + " was run on a followed table");
        }
        if (effect == StatementEffect.CHANGES_ROWS) {
            String detail = "the binlog contains a statement-format " + StatementEffect.firstWord(sql)
                    + " instead of row events; use binlog_format=ROW in every session";
            cacheNames.forEach(cache -> buffer.addClear(cache, ClearCause.NO_KEYS, detail));
        }
    }

    /** A truncation changes no definition, so the caches of other tables can stay. Returns false if the statement may do more. */
    private boolean tryClearTruncated(String sql) {
        String table = StatementEffect.truncatedTable(sql);
        List<MysqlTables.Dependency> affected = dependenciesByTable.entrySet().stream()
                .filter(entry -> table != null && entry.getKey().endsWith(tableKey("", table)))
                .flatMap(entry -> entry.getValue().stream())
                .toList();
        affected.forEach(dependency -> buffer.addTruncation(dependency.cache(), String.valueOf(table)));
        return !affected.isEmpty();
    }

    /** A row before or after a change. It may lack columns, and has the values of the included ones only. */
    @SuppressWarnings("ArrayRecordComponent")
    private record RowImage(BitSet included, Serializable[] values) {

        boolean has(int column) {
            return included.get(column);
        }

        @Nullable
        Serializable get(int column) {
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
        for (MysqlTables.Dependency dependency : table.dependencies) {
            switch (dependency) {
                case MysqlTables.KeyColumns keyed -> invalidateKeys(table, keyed, before, after);
                case MysqlTables.WholeTable whole -> buffer.addClear(whole.cache(), ClearCause.TABLE, table.name);
                case MysqlTables.CascadeParent parent -> {
                    if (before != null && cascades(parent, before, after)) {
                        buffer.addClear(parent.cache(), ClearCause.CASCADE, table.name);
                    }
                }
            }
        }
    }

    /** Whether a delete or an update also changes child rows, which the binlog omits. */
    private static boolean cascades(MysqlTables.CascadeParent parent, RowImage before, @Nullable RowImage after) {
        return after == null ? parent.onDelete() : anyColumnDiffers(parent.cascadingColumns(), before, after);
    }

    private static boolean anyColumnDiffers(List<Integer> columns, RowImage before, RowImage after) {
        return columns.stream()
                .anyMatch(column -> after.has(column)
                        && !(before.has(column) && Objects.deepEquals(before.get(column), after.get(column))));
    }

    private void invalidateKeys(
            MappedTable table, MysqlTables.KeyColumns dependency, @Nullable RowImage before, @Nullable RowImage after) {
        // MariaDB has hidden columns at the end, and MySQL may have one in front.
        boolean layoutMatches = isMariaDb
                ? table.columnCount >= dependency.columnCount()
                : table.columnCount == dependency.columnCount();
        RowImage first = Objects.requireNonNullElse(before, after);
        if (!layoutMatches || !dependency.columns().stream().allMatch(column -> first.has(column.index()))) {
            buffer.addClear(
                    dependency.cache(), ClearCause.NO_KEYS, "the binlog is missing the key column of " + table.name);
            return;
        }
        for (RowImage row : before == null || after == null ? List.of(first) : List.of(before, after)) {
            List<@Nullable String> values = new ArrayList<>(dependency.columns().size());
            for (MysqlTables.KeyColumn column : dependency.columns()) {
                // The row after an update may leave out what has not changed.
                Serializable value = (row.has(column.index()) ? row : first).get(column.index());
                values.add(value == null ? null : MysqlTypes.toText(value, column.isUuid(), column.unsignedBits()));
            }
            dependency.invalidation().addTo(buffer, values);
        }
    }
}
