package dev.lockstep.readthrough.internal.follow.catalog;

import dev.lockstep.readthrough.internal.follow.catalog.CatalogListing.Entry;
import dev.lockstep.readthrough.internal.follow.catalog.CatalogListing.Name;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema.KeyColumn;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema.Relation;
import dev.lockstep.readthrough.internal.follow.log.ChangeLog;
import dev.lockstep.readthrough.internal.follow.log.LogContext;
import dev.lockstep.readthrough.internal.follow.log.SettingNames;
import dev.lockstep.readthrough.internal.follow.rule.KeyCatalog;
import dev.lockstep.readthrough.internal.follow.rule.KeyFormat;
import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import dev.lockstep.readthrough.internal.follow.rule.SqlIdentifier;
import dev.lockstep.readthrough.internal.follow.rule.TablePattern;
import dev.lockstep.readthrough.internal.follow.sql.Query;
import dev.lockstep.readthrough.internal.follow.sql.SqlScanner;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the tables that caches with {@code follow=auto} may depend on, for one {@link ChangeLog}. Confined to one thread.
 *
 * <p>First, {@link #addRules} gives the log one rule for each table and one for each key column. Each rule has its own name in place of a
 * cache's, so that a truncation, a cascade or a wrong set-up affects only the values that depend on it. Once the log has resolved the
 * rules, {@link #schemaOf} describes the result. From then on, each heartbeat asks {@link #hasChanged}.
 */
public final class TableDiscovery {

    /** Keeps the names of these rules apart from those of caches. */
    private static final String RULE_PREFIX = "\0";

    /**
     * All that a {@link FollowedSchema} depends on, besides the resolution of the rules.
     *
     * @param others unfollowed relations with the name of a table or view, which they may hide on a search path
     * @param mysqlViews their definitions; empty on PostgreSQL, where an entry's version shows a change
     */
    private record Listing(
            List<Entry> tables,
            List<Entry> views,
            List<Entry> others,
            Map<Name, List<String>> keyColumns,
            Map<Name, String> mysqlViews,
            Set<String> functions) {}

    private final boolean isMysql;
    private final List<String> defaultSchemas;

    /** Empty for the tables of PostgreSQL's publication. */
    private final List<TablePattern> selection;

    // Filled by addRules(), for schemaOf() and hasChanged(). A remedy tells the user how to follow a table.
    private final Map<Entry, Set<SqlIdentifier>> keyColumnsByTable = new LinkedHashMap<>();
    private final Map<String, String> remediesByName = new HashMap<>();
    private Map<Name, String> viewDefinitions = Map.of();
    private @Nullable Listing listing;
    private String server = "";

    /** @param selection empty for the default: the publication on PostgreSQL, and the default schema on MySQL */
    public TableDiscovery(LogContext context, List<Rule> selection) {
        isMysql = context.isMysql();
        defaultSchemas = context.schemas();
        this.selection = (isMysql && selection.isEmpty() ? Rule.parseTables("*") : selection)
                .stream().map(rule -> new TablePattern(rule, defaultSchemas)).toList();
    }

    /** Reads and remembers the catalog. Returns these rules together with those of the discovered tables. */
    public Map<String, List<Rule>> addRules(
            String serverId, CatalogListing.Queries queries, Map<String, List<Rule>> rulesByCache) throws SQLException {
        readAndRememberCatalog(serverId, queries);
        Map<String, List<Rule>> rules = new HashMap<>(rulesByCache);
        for (Entry table : Objects.requireNonNull(listing).tables) {
            rules.put(ruleNameOf(table, null), List.of(ruleFor(table, null)));
            for (SqlIdentifier column : Objects.requireNonNull(keyColumnsByTable.get(table))) {
                rules.put(ruleNameOf(table, column), List.of(ruleFor(table, column)));
            }
        }
        return rules;
    }

    private void readAndRememberCatalog(String serverId, CatalogListing.Queries queries) throws SQLException {
        server = serverId;
        CatalogListing catalog = new CatalogListing(isMysql, queries);
        List<Entry> all = catalog.relations(schemaPatterns());
        Listing current = list(catalog, all);
        listing = current;
        viewDefinitions = isMysql ? current.mysqlViews : catalog.viewDefinitions(current.views);
        if (!isMysql) {
            all.forEach(entry -> remediesByName.merge(
                    entry.name(),
                    remedyFor(entry),
                    (first, second) -> defaultSchemas.contains(entry.schema()) ? second : first));
        }
        current.tables.forEach(table -> keyColumnsByTable.put(table, keyColumnsOf(table, current)));
    }

    /** The columns of the table's indexes, and then those that the user has listed for it. */
    private Set<SqlIdentifier> keyColumnsOf(Entry table, Listing current) {
        Set<SqlIdentifier> columns = new LinkedHashSet<>();
        current.keyColumns
                .getOrDefault(table.fullName(), List.of())
                .forEach(column -> columns.add(new SqlIdentifier(column, /* quoted= */ true)));
        patternsOf(table)
                .flatMap(pattern -> pattern.rule.columns().stream())
                .forEach(column -> columns.add(isMysql ? column : column.foldedForPostgresql()));
        return columns;
    }

    /** Whether {@link #addRules} would now give another result. */
    public boolean hasChanged(CatalogListing.Queries queries) throws SQLException {
        CatalogListing catalog = new CatalogListing(isMysql, queries);
        return !list(catalog, catalog.relations(schemaPatterns())).equals(listing);
    }

    private List<String> schemaPatterns() {
        return Stream.concat(
                        defaultSchemas.stream().map(schema -> new SqlIdentifier(schema, /* quoted= */ true)),
                        selection.stream().map(pattern -> pattern.rule.schema()).filter(Objects::nonNull))
                .map(SqlIdentifier::toLike)
                .distinct()
                .toList();
    }

    private Listing list(CatalogListing catalog, List<Entry> all) throws SQLException {
        List<Entry> tables = all.stream().filter(this::isSelected).toList();
        Set<String> schemas = new LinkedHashSet<>(defaultSchemas);
        tables.forEach(table -> schemas.add(table.schema()));
        List<Entry> views = all.stream()
                .filter(entry -> entry.isView() && schemas.contains(entry.schema()))
                .toList();
        Set<Entry> known = Stream.concat(tables.stream(), views.stream()).collect(Collectors.toSet());
        Set<String> names = known.stream().map(entry -> fold(entry.name())).collect(Collectors.toSet());
        return new Listing(
                tables,
                views,
                all.stream()
                        .filter(entry -> names.contains(fold(entry.name())) && !known.contains(entry))
                        .toList(),
                catalog.keyColumns(tables),
                isMysql ? catalog.viewDefinitions(views) : Map.of(),
                catalog.storedFunctions());
    }

    private boolean isSelected(Entry entry) {
        return !entry.isView()
                && !TablePattern.isInternal(entry.schema(), entry.name())
                && (selection.isEmpty()
                        ? entry.isPublished()
                        : patternsOf(entry).findAny().isPresent());
    }

    private Stream<TablePattern> patternsOf(Entry table) {
        return selection.stream().filter(pattern -> pattern.matches(table.schema(), table.name()));
    }

    /** The rule {@code schema.table(column)}; without a column, {@code schema.table(*)}. */
    private static Rule ruleFor(Entry table, @Nullable SqlIdentifier column) {
        List<String> noTextAroundColumn = List.of("", "");
        return new Rule(
                new SqlIdentifier(table.schema(), /* quoted= */ true),
                new SqlIdentifier(table.name(), /* quoted= */ true),
                /* prefix= */ null,
                column == null ? null : new KeyFormat(List.of(column), noTextAroundColumn, /* isTuple= */ false),
                /* isTableEntry= */ true);
    }

    private static String ruleNameOf(Entry table, @Nullable SqlIdentifier column) {
        return RULE_PREFIX + ruleFor(table, column);
    }

    private static String adviceToList(Entry table) {
        return "Add " + table.schema() + "." + table.name() + " to " + SettingNames.TABLES;
    }

    private String remedyFor(Entry table) {
        String listIt = adviceToList(table);
        if (table.isView()) {
            return "To track this view, list at least one table of the schema " + table.schema() + " in "
                    + SettingNames.TABLES;
        }
        if (!table.isLogged()) {
            return "PostgreSQL does not log the changes of a materialized view, or of an unlogged or foreign table. To"
                    + " cache for longer, read ordinary tables instead";
        }
        if (table.isPublished()) {
            return listIt;
        }
        if (!table.isSafeToPublish() && !table.takesFullIdentity()) {
            return selection.isEmpty()
                    ? SettingNames.TABLES_ADVICE
                    : listIt + "; the SQL to publish it safely is then printed at the next startup";
        }
        String sql = "alter publication lockstep add table " + table.quotedName() + ";";
        if (!table.isSafeToPublish()) {
            sql = "alter table " + table.quotedName() + " replica identity full; " + sql;
        }
        return selection.isEmpty() ? "To follow it, run: " + sql : listIt + ", and run: " + sql;
    }

    /** Describes what the log follows, given how it has resolved the result of {@link #addRules}. */
    public FollowedSchema schemaOf(ChangeLog.ResolvedRules resolved) {
        Listing current = Objects.requireNonNull(listing);
        List<Relation> relations = new ArrayList<>();
        keyColumnsByTable.forEach((table, columns) -> relations.add(toRelation(table, columns, resolved)));
        for (Entry view : current.views) {
            relations.add(toRelation(view, viewDefinitions.getOrDefault(view.fullName(), "")));
        }
        for (Entry other : current.others) {
            relations.add(unfollowed(other, "is not followed. " + (isMysql ? adviceToList(other) : remedyFor(other))));
        }
        return new FollowedSchema(server, isMysql, relations, current.functions, remediesByName);
    }

    private Relation toRelation(Entry view, String definition) {
        if (definition.isEmpty()) {
            return unfollowed(
                    view,
                    "is a view whose definition Lockstep cannot read. Grant SHOW VIEW to the database user that reads"
                            + " the change log");
        }
        Query query = SqlScanner.scan(definition, isMysql);
        return new Relation(fold(view.schema()), fold(view.name()), /* table= */ null, query, /* problem= */ null);
    }

    private Relation toRelation(Entry table, Set<SqlIdentifier> columns, ChangeLog.ResolvedRules resolved) {
        String error = resolved.errorsByCache().get(ruleNameOf(table, null));
        if (error != null) {
            return unfollowed(table, "cannot be followed. " + error);
        }
        if (table.hasRowPolicy()) {
            return unfollowed(
                    table,
                    "has row-level security policies that follow=auto cannot analyze. Use an explicit follow rule for"
                            + " that table");
        }
        List<KeyColumn> keys = new ArrayList<>();
        for (SqlIdentifier column : columns) {
            KeyCatalog catalog = resolved.keysByCache().get(ruleNameOf(table, column));
            KeyKind kind = catalog == null
                    ? KeyKind.OPAQUE
                    : catalog.kindsByRule().get(0).get(0); // one rule with one column
            if (kind != KeyKind.OPAQUE) {
                keys.add(new KeyColumn(fold(column.text()), ruleNameOf(table, column), kind));
            }
        }
        FollowedSchema.Table followed = new FollowedSchema.Table(ruleNameOf(table, null), keys);
        return new Relation(fold(table.schema()), fold(table.name()), followed, /* view= */ null, /* problem= */ null);
    }

    private Relation unfollowed(Entry entry, String problem) {
        return Relation.unfollowed(fold(entry.schema()), fold(entry.name()), problem);
    }

    private String fold(String name) {
        return isMysql ? name.toLowerCase(Locale.ROOT) : name;
    }
}
