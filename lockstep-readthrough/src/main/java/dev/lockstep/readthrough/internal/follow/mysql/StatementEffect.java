package dev.lockstep.readthrough.internal.follow.mysql;

import java.util.Collection;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Classifies an SQL statement in the binlog by its effect on the followed tables, those that caches depend on. */
enum StatementEffect {
    HARMLESS,
    /** It may have changed any rows, also by a trigger. */
    CHANGES_ROWS,
    /** It may have changed the definition of a followed table, too. */
    CHANGES_TABLE;

    static final Pattern MATCH_NOTHING = Pattern.compile("(?!)");

    private static final int MAX_PREFIX_CHARS = 2_000;
    /** White space and comments. Of an executable comment, which begins with {@code !} or {@code M!}, only the opening is skipped. */
    private static final Pattern COMMENTS =
            Pattern.compile("(?s)(?:\\s|(?:--|#)[^\\n]*|/\\*(?!M?!).*?\\*/|/\\*M?!\\d*)*+");

    /** Statements that change no followed table. The last are those by which Amazon RDS writes its own tables. */
    private static final Pattern NO_CHANGE = Pattern.compile(
            "(?is)(begin|commit|rollback|savepoint|xa (start|end|rollback)|grant|revoke|flush|analyze|optimize|create table"
                    + "|(insert into|delete from|update) mysql\\.rds_\\w+)\\b");

    private static final Pattern DDL = Pattern.compile("(?is)(create|alter|drop|rename|truncate)\\b");
    private static final Pattern SCHEMA_DDL =
            Pattern.compile("(?is)(drop|create\\s+or\\s+replace)\\b.*\\b(database|schema)\\b");
    private static final Pattern VIEW_DDL = Pattern.compile(
            "(?is)rename\\s+tables?\\b|(create\\s+or\\s+replace|alter|drop)\\s+(?!table\\b)[^(]*\\bview\\b");

    /** An ALTER TABLE that involves no second table. Other names in it are those of columns. */
    private static final Pattern ALTER_ONE_TABLE = Pattern.compile(
            "(?is)alter\\s+table\\s+([\\w`.]+)\\s+(add|drop|modify|change)\\b(?!.*\\b(rename|table)\\b)");

    private static final Pattern TRUNCATE =
            Pattern.compile("(?i)truncate\\s+(?:table\\s+)?(?:`?\\w+`?\\.)?`?(\\w+)`?[\\s;]*");

    private static final Pattern PLAIN_NAME = Pattern.compile("[A-Za-z0-9_*]+");

    /** Matches these names or patterns as whole words. If one has special characters, which SQL can spell in several ways, it matches everything. */
    static Pattern namePattern(Collection<String> tables) {
        return Pattern.compile(
                tables.stream().allMatch(PLAIN_NAME.asMatchPredicate())
                        ? "(?i)(?<![A-Za-z_])(" + String.join("|", tables).replace("*", "\\S{0,64}") + ")\\b"
                        : "");
    }

    static StatementEffect of(String sql, Pattern followedTables) {
        String prefix = prefixAfterComments(sql);
        if (prefix.isEmpty() || NO_CHANGE.matcher(prefix).lookingAt()) {
            return HARMLESS;
        }
        if (prefix.matches("(?is)(insert|update|delete|replace|xa commit)\\b.*")) {
            return CHANGES_ROWS;
        }
        // Search all of the text for followed tables, unless it is known in full and alters only one table.
        Matcher alter = ALTER_ONE_TABLE.matcher(prefix);
        String tableNames = prefix.length() < MAX_PREFIX_CHARS && alter.lookingAt() ? alter.group(1) : sql;
        if (followedTables.matcher(tableNames).find()
                || SCHEMA_DDL.matcher(prefix).lookingAt()) {
            return CHANGES_TABLE;
        }
        return DDL.matcher(prefix).lookingAt() ? HARMLESS : CHANGES_ROWS; // an unknown statement may write anything
    }

    private static String prefixAfterComments(String sql) {
        Matcher comments = COMMENTS.matcher(sql);
        int start = comments.lookingAt() ? comments.end() : 0;
        return sql.substring(start, Math.min(sql.length(), start + MAX_PREFIX_CHARS));
    }

    /** The table, without its schema and in lower case, if the statement is a plain TRUNCATE; else null. */
    static @Nullable String truncatedTable(String sql) {
        Matcher truncate = TRUNCATE.matcher(prefixAfterComments(sql));
        return truncate.matches() ? truncate.group(1).toLowerCase(Locale.ROOT) : null;
    }

    /** A view may read a followed table through another view, without naming it. */
    static boolean mayReplaceView(String sql) {
        return VIEW_DDL.matcher(prefixAfterComments(sql)).lookingAt();
    }

    /** The only part that is shown to the user, since the rest may contain data. */
    static String firstWord(String sql) {
        return prefixAfterComments(sql).replaceFirst("(?s)[^A-Za-z].*", "").toUpperCase(Locale.ROOT);
    }
}
