package dev.lockstep.readthrough.internal.follow.rule;

import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Matches the tables of a rule such as {@code order_*(id)} or {@code tenant_*.product(id)}, in any case. */
public final class TablePattern {
    private static final Pattern SYSTEM_SCHEMA = Pattern.compile("mysql|sys|(information|performance)_schema|pg_.*");
    private static final Set<String> OWN_TABLES = Set.of("lockstep_gate", "lockstep_lock", "lockstep_alive");

    public final Rule rule;
    private final Pattern schemas;
    private final Pattern tables;

    /** @param defaultSchemas for a rule without a schema */
    public TablePattern(Rule rule, List<String> defaultSchemas) {
        this.rule = rule;
        SqlIdentifier schema = rule.schema();
        schemas = schema == null
                ? Pattern.compile(
                        defaultSchemas.stream().map(Pattern::quote).collect(Collectors.joining("|")),
                        Pattern.CASE_INSENSITIVE)
                : schema.toRegex();
        tables = rule.table().toRegex();
    }

    /** A view among shards usually unites them. But a view under the very name of the other tenants' tables hides a tenant's rows. */
    public boolean includesViews() {
        return !rule.table().isPattern();
    }

    public static boolean isInternal(String schema, String table) {
        return SYSTEM_SCHEMA.matcher(schema).matches() || OWN_TABLES.contains(table);
    }

    /** Also for a rule without an asterisk. */
    public boolean matches(String schema, String table) {
        return schemas.matcher(schema).matches() && tables.matcher(table).matches();
    }

    /** The text at the pattern's first asterisk; null if the table does not match. */
    public @Nullable String match(String schema, String table) {
        Matcher schemaMatch = schemas.matcher(schema);
        Matcher tableMatch = tables.matcher(table);
        if (!schemaMatch.matches() || !tableMatch.matches() || isInternal(schema, table)) {
            return null;
        }
        return (schemaMatch.groupCount() > 0 ? schemaMatch : tableMatch).group(1);
    }
}
