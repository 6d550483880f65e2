package dev.lockstep.drill.internal.database;

import java.sql.Connection;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A no-op cache for the baseline writers of a drill, which show how soon writers can recover from a database fault. */
final class NoCacheAdapter implements CacheAdapter {

    @Override
    public @Nullable String get(int row) {
        return null;
    }

    @Override
    public Map<Integer, String> getAll(List<Integer> rows) {
        return Map.of();
    }

    @Override
    public void beforeCommit(Connection transaction, ChangedRows changed) {}

    @Override
    public void afterCommit(ChangedRows changed) {}

    @Override
    public Counts counts() {
        return Counts.NONE;
    }
}
