package dev.lockstep.drill.internal.database;

import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.readthrough.Loader;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Loads rows, some of them slowly, and remembers for each thread what a replica has answered.
 *
 * <p>Each value names its load. That explains an old read, and tells a caller's own load from one that the cache kept or passed on.
 */
final class ItemLoader implements Loader<Integer, String> {
    private static final ThreadLocal<Map<Integer, String>> FROM_REPLICA = ThreadLocal.withInitial(HashMap::new);

    private final Items items;
    private final DatabaseWorkload workload;
    private final LongSupplier clock;

    ItemLoader(Items items, DatabaseWorkload workload, LongSupplier clock) {
        this.items = items;
        this.workload = workload;
        this.clock = clock;
    }

    /** Who loaded a value, when, and from which kind of server; empty if the value does not say. */
    static String origin(@Nullable String value) {
        int space = value == null ? -1 : value.indexOf(' ');
        return value == null || space < 0 ? "" : value.substring(space + 1);
    }

    /** Call this before a read. After the read, the map has the values that replicas returned to this thread. */
    static Map<Integer, String> watch() {
        Map<Integer, String> answers = FROM_REPLICA.get();
        answers.clear();
        return answers;
    }

    @Override
    public String load(Connection database, Integer row) throws SQLException, InterruptedException {
        long began = clock.getAsLong();
        Items.Answer answer = items.load(database, row);
        TimeUnit.MILLISECONDS.sleep(workload.loadMillis());
        String value = answer.version().text() + " " + Thread.currentThread().getName() + " loaded it from "
                + (answer.fromReplica() ? "a replica" : "the primary") + " between " + Words.at(began) + " and "
                + Words.at(clock.getAsLong());
        if (answer.fromReplica()) {
            FROM_REPLICA.get().put(row, value);
        }
        return value;
    }
}
