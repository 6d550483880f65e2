package dev.lockstep.readthrough.internal.follow.sql;

import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/** Remembers the scans of the most recently used statements of one database. Thread-safe. */
public final class QueryCache {

    /** Of all remembered statements together. */
    static final int MAX_CHARACTERS = 500_000;

    private final boolean isMysql;
    private final SequencedMap<String, Query> queriesBySql = new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);
    private int characters;

    public QueryCache(boolean isMysql) {
        this.isMysql = isMysql;
    }

    boolean isMysql() {
        return isMysql;
    }

    Query scan(String sql) {
        Query query = find(sql);
        if (query == null) {
            query = SqlScanner.scan(sql, isMysql);
            remember(sql, query);
        }
        return query;
    }

    private synchronized @Nullable Query find(String sql) {
        return queriesBySql.get(sql);
    }

    private synchronized void remember(String sql, Query query) {
        if (sql.length() <= SqlScanner.MAX_LENGTH && queriesBySql.put(sql, query) == null) {
            characters += sql.length();
        }
        while (characters > MAX_CHARACTERS) {
            characters -= queriesBySql.sequencedKeySet().removeFirst().length();
        }
    }

    synchronized int size() {
        return queriesBySql.size();
    }
}
