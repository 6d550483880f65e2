package dev.lockstep.drill.internal.database;

import java.sql.Connection;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A process without a cache. It only writes, and shows how soon writers can be back after a fault of the database. */
final class NoCaching implements Caching {

    @Override
    public @Nullable String get(int row) {
        return null;
    }

    @Override
    public Map<Integer, String> getAll(List<Integer> rows) {
        return Map.of();
    }

    @Override
    public void beforeCommit(Connection transaction, Changed changed) {}

    @Override
    public void afterCommit(Changed changed) {}

    @Override
    public Counts counts() {
        return Counts.NONE;
    }
}
