package dev.lockstep.readthrough.internal.follow.catalog;

import dev.lockstep.readthrough.internal.cache.format.Digest;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.log.SettingNames;
import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import dev.lockstep.readthrough.internal.follow.sql.Query;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The tables and views that caches with {@code follow=auto} can depend on. On MySQL, names are in lower case. Immutable.
 *
 * <p>Readers verify loads against it, and a follower derives its deletions from it. Both use the same proof token only if their
 * {@link #digest} is equal.
 */
public final class FollowedSchema {

    /** Before the catalog has been read, and on a database without a log. */
    public static final FollowedSchema UNKNOWN = new FollowedSchema("", false, List.of(), Set.of(), Map.of());

    /** A table or view. Exactly one of {@code table}, {@code view} and {@code problem} is set. */
    public record Relation(
            String schema,
            String name,
            @Nullable Table table,
            @Nullable Query view,
            @Nullable String problem) {

        static Relation unfollowed(String schema, String name, String problem) {
            return new Relation(schema, name, null, null, problem);
        }
    }

    /**
     * A followed table.
     *
     * @param ruleName the name under which a {@link ChangeBuffer.Batch} reports any change of it
     * @param keyColumns the columns whose changed values the log shows, the most selective first
     */
    public record Table(String ruleName, List<KeyColumn> keyColumns) {}

    /** @param ruleName the name under which a {@link ChangeBuffer.Batch} reports its changed values */
    public record KeyColumn(String name, String ruleName, KeyKind kind) {}

    private final String server;
    private final boolean isMysql;
    private final List<Relation> relations;
    private final Map<String, List<Relation>> relationsByName;
    private final Set<String> storedFunctions;
    private final Map<String, String> remediesByName;
    private final String digest;

    /** @param remediesByName how to follow the other tables; not part of the digest */
    FollowedSchema(
            String server,
            boolean isMysql,
            List<Relation> relations,
            Set<String> storedFunctions,
            Map<String, String> remediesByName) {
        this.server = server;
        this.isMysql = isMysql;
        this.relations = List.copyOf(relations);
        this.storedFunctions = Set.copyOf(storedFunctions);
        this.remediesByName = Map.copyOf(remediesByName);
        relationsByName =
                relations.stream().collect(Collectors.groupingBy(Relation::name, TreeMap::new, Collectors.toList()));
        digest = Digest.of(
                relations.stream().map(FollowedSchema::definitionOf).toList() + " " + new TreeSet<>(storedFunctions));
    }

    private static String definitionOf(Relation relation) {
        Query view = relation.view;
        return relation.schema + "." + relation.name + " " + definitionOf(relation.table) + " "
                + (view == null ? "" : view.reads() + " " + new TreeSet<>(view.callableNames()) + view.problem());
    }

    /** Part of a stored key, so this text must not follow the names in the code. */
    private static String definitionOf(@Nullable Table table) {
        if (table == null) {
            return "null";
        }
        List<String> columns = table.keyColumns.stream()
                .map(column ->
                        "KeyColumn[name=%s, channel=%s, kind=%s]".formatted(column.name, column.ruleName, column.kind))
                .toList();
        return "Table[channel=%s, keyColumns=%s]".formatted(table.ruleName, columns);
    }

    /** The ID of the server whose catalog this is. */
    public String server() {
        return server;
    }

    public String digest() {
        return digest;
    }

    public List<Relation> relations() {
        return relations;
    }

    /** Whether a name in this query may mean different relations on different connections. */
    public boolean needsSearchPath(Query query) {
        // On MySQL even one match is ambiguous, since the follower's user may not see the other schemas.
        int minAmbiguous = isMysql ? 1 : 2;
        return query.reads().stream()
                .anyMatch(read -> read.schema() == null && named(read.table()).size() >= minAmbiguous);
    }

    /** The relation that a query reads, or else one whose problem says how to follow it. The search path is null if it is unknown. */
    public Relation resolve(Query.TableRead read, @Nullable List<String> searchPath) {
        List<Relation> candidates = named(read.table());
        List<String> schemas = read.schema() == null ? searchPath : List.of(read.schema());
        if (schemas == null && !isMysql && candidates.size() == 1) {
            return candidates.get(0);
        }
        for (String schema : schemas == null ? List.<String>of() : schemas) {
            List<Relation> found = candidates.stream()
                    .filter(relation -> relation.schema.equals(schema))
                    .toList();
            if (!found.isEmpty()) {
                return found.size() == 1
                        ? found.getFirst()
                        : Relation.unfollowed(
                                schema, read.table(), "is ambiguous: several table names differ only in letter case");
            }
        }
        // No followed relation matches. The advice names the schema only on MySQL, where that may be the reason.
        String schema = schemas == null || schemas.size() != 1 || !isMysql ? "" : schemas.get(0);
        String name = schema.isEmpty() ? read.table() : schema + "." + read.table();
        String remedy = remediesByName.getOrDefault(read.table(), "Add " + name + " to " + SettingNames.TABLES);
        return Relation.unfollowed(schema, read.table(), "is not followed. " + remedy);
    }

    private List<Relation> named(String name) {
        return relationsByName.getOrDefault(name, List.of());
    }

    /** A stored function that this query may call; null if there is none. */
    public @Nullable String storedFunctionIn(Query query) {
        return query.callableNames().stream()
                .filter(storedFunctions::contains)
                .min(String::compareTo)
                .orElse(null);
    }
}
