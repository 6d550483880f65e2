package dev.lockstep.drill;

import dev.lockstep.readthrough.Loader;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Loads rows, some of them slowly, and remembers for each thread what a replica has answered.
 *
 * <p>A caller whose own load went to a replica would get the same old value without a cache. Any other caller can get that value
 * only because the cache has kept it.
 */
final class ItemLoader implements Loader<Integer, String> {
    private static final ThreadLocal<Map<Integer, RowVersion>> FROM_REPLICA = ThreadLocal.withInitial(HashMap::new);

    private final Items items;
    private final DatabaseWorkload workload;

    ItemLoader(Items items, DatabaseWorkload workload) {
        this.items = items;
        this.workload = workload;
    }

    /** Call this before a read. After the read, the map has the rows that replicas returned to this thread. */
    static Map<Integer, RowVersion> watch() {
        Map<Integer, RowVersion> answers = FROM_REPLICA.get();
        answers.clear();
        return answers;
    }

    @Override
    public String load(Connection database, Integer row) throws SQLException, InterruptedException {
        Items.Answer answer = items.load(database, row);
        if (answer.fromReplica()) {
            FROM_REPLICA.get().put(row, answer.version());
        }
        TimeUnit.MILLISECONDS.sleep(workload.loadMillis());
        return answer.version().text();
    }
}
