package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.readthrough.Loader;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The cache loader of a database drill.  It delays some loads, and tells a reader which of its values came from a database replica.
 *
 * <p>Each value includes a description of its load. That explains a stale read, and distinguishes a caller's own load from one that the
 * cache stored or shared.
 */
record ItemLoader(ItemTable table, DatabaseWorkload workload, LongSupplier nanoClock)
        implements Loader<Integer, String> {
    /** Where it is bound, it receives the values that the thread loads from a database replica, by row. */
    static final ScopedValue<Map<Integer, String>> FROM_REPLICA = ScopedValue.newInstance();

    /** Who loaded a value, when, and from which kind of server; empty if the value does not say. */
    static String origin(@Nullable String value) {
        int space = value == null ? -1 : value.indexOf(' ');
        return value == null || space < 0 ? "" : value.substring(space + 1);
    }

    @Override
    public String load(Connection database, Integer row) throws SQLException, InterruptedException {
        long startNanos = nanoClock.getAsLong();
        ItemTable.LoadedRow loaded = table.load(database, row);
        TimeUnit.MILLISECONDS.sleep(workload.nextLoadDelayMillis());
        String value = loaded.version().text() + " " + Thread.currentThread().getName() + " loaded it from "
                + (loaded.fromReplica() ? "a replica" : "the primary") + " between " + Formats.timestamp(startNanos)
                + " and "
                + Formats.timestamp(nanoClock.getAsLong());
        if (loaded.fromReplica() && FROM_REPLICA.isBound()) {
            FROM_REPLICA.get().put(row, value);
        }
        return value;
    }
}
