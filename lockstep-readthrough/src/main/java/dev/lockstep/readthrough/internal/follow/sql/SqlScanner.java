package dev.lockstep.readthrough.internal.follow.sql;

import static dev.lockstep.readthrough.internal.follow.sql.Token.at;

import dev.lockstep.readthrough.internal.follow.sql.Query.TableRead;
import dev.lockstep.readthrough.internal.follow.sql.Token.Category;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds the tables and rows that a query reads. A query reaches a table only through a FROM clause, the keyword TABLE, or a function. So
 * this parses each FROM clause completely, accepts only known functions, and merely searches all other syntax for subqueries.
 */
public final class SqlScanner {

    /** In characters. */
    public static final int MAX_LENGTH = 100_000;

    private static final Set<String> SET_OPERATORS = Set.of("union", "intersect", "except");
    private static final Set<String> SESSION_COMMANDS = Set.of("set", "use");
    private static final Set<String> WRITE_COMMANDS = Set.of("insert", "update", "delete", "merge", "replace");

    private final boolean isMysql;
    private final List<TableRead> reads = new ArrayList<>();
    private final Set<String> callableNames = new HashSet<>();
    private @Nullable String problem;

    private SqlScanner(boolean isMysql) {
        this.isMysql = isMysql;
    }

    /** Never throws: a statement that is not understood has a {@link Query#problem}. */
    public static Query scan(String sql, boolean isMysql) {
        if (sql.length() > MAX_LENGTH) {
            return Query.notUnderstood("has more than " + MAX_LENGTH + " characters");
        }
        SqlScanner scanner = new SqlScanner(isMysql);
        try {
            scanner.scanStatement(SqlLexer.tokenize(sql, isMysql));
        } catch (UnsupportedSqlException e) {
            return Query.notUnderstood(String.valueOf(e.getMessage()));
        }
        return new Query(List.copyOf(scanner.reads), Set.copyOf(scanner.callableNames), scanner.problem);
    }

    private void scanStatement(List<Token> all) throws UnsupportedSqlException {
        List<Token> tokens = at(all, all.size() - 1).is(";") ? all.subList(0, all.size() - 1) : all;
        if (tokens.stream().anyMatch(token -> token.is(";"))) {
            throw new UnsupportedSqlException("contains several SQL commands");
        }
        if (at(tokens, 0).isAny(SESSION_COMMANDS)
                && tokens.stream().noneMatch(token -> token.is("(") || token.is("for"))) {
            return; // it reads nothing
        }
        requireQuery(tokens);
        scanGroup(tokens, Set.of());
    }

    static boolean isQuery(List<Token> tokens) {
        Token first = at(tokens, 0);
        if (first.is("(")) {
            // Otherwise it is a join that begins with a subquery.
            return isQuery(first.inner())
                    && (tokens.size() == 1 || at(tokens, 1).isAny(SET_OPERATORS) || FromClause.isEnd(tokens, 1));
        }
        return first.is("select") || first.is("with") || first.is("values");
    }

    private static void requireQuery(List<Token> tokens) throws UnsupportedSqlException {
        if (!isQuery(tokens)) {
            throw new UnsupportedSqlException(
                    at(tokens, 0).isAny(WRITE_COMMANDS) ? Query.WRITE_PROBLEM : "is not a SELECT");
        }
    }

    /** @param outerTables the names of the common table expressions in scope */
    private void scanGroup(List<Token> all, Set<String> outerTables) throws UnsupportedSqlException {
        Set<String> commonTables = outerTables;
        List<Token> tokens = all;
        if (at(all, 0).is("with")) {
            commonTables = new HashSet<>(outerTables);
            tokens = all.subList(scanWithClause(all, commonTables), all.size());
            requireQuery(tokens);
        }
        for (int i = 0; i < tokens.size(); i++) {
            Token token = tokens.get(i);
            noteCallsAndImpurity(tokens, i);
            if (token.is("select")) {
                int end = i + 1;
                while (end < tokens.size()
                        && !tokens.get(end).is("select")
                        && !tokens.get(end).isAny(SET_OPERATORS)) {
                    end++;
                }
                scanSelect(tokens.subList(i, end), commonTables);
            } else if (token.category() == Category.GROUP) {
                scanGroup(token.inner(), commonTables);
            } else if (token.is("from") && isClause(tokens, i) && isOrphan(tokens, i)) {
                throw new UnsupportedSqlException("has a FROM without its SELECT");
            }
        }
    }

    /**
     * Whether a set operator stands between this FROM and its SELECT. PostgreSQL allows one as a label, as in {@code select 1 as union from
     * t}, where the scan would end the SELECT early and miss the table.
     */
    private static boolean isOrphan(List<Token> tokens, int from) {
        int i = from - 1;
        while (i >= 0
                && !tokens.get(i).is("select")
                && !tokens.get(i).isAny(SET_OPERATORS)
                && !tokens.get(i).is("from")) {
            i--;
        }
        return at(tokens, i).isAny(SET_OPERATORS);
    }

    /**
     * Scans {@code WITH [RECURSIVE] name [(columns)] AS [[NOT] MATERIALIZED] (query), ...}, and adds each name once it is in scope. Returns
     * the index of the main query.
     */
    private int scanWithClause(List<Token> tokens, Set<String> commonTables) throws UnsupportedSqlException {
        boolean isRecursive = at(tokens, 1).is("recursive");
        int i = isRecursive ? 1 : 0; // the token before the next name
        do {
            Token name = at(tokens, i + 1);
            i += at(tokens, i + 2).is("(") ? 3 : 2; // past the name and any columns
            boolean hasAs = at(tokens, i++).is("as");
            while (at(tokens, i).is("not") || at(tokens, i).is("materialized")) {
                i++;
            }
            Token body = at(tokens, i++);
            if (!name.isName() || !hasAs || !body.is("(")) {
                throw new UnsupportedSqlException("has an unsupported WITH clause");
            }
            if (isRecursive) {
                commonTables.add(name.name());
            }
            requireQuery(body.inner());
            scanGroup(body.inner(), commonTables);
            commonTables.add(name.name());
        } while (at(tokens, i).is(","));
        return i;
    }

    /** Records a name that may call a stored function, and sets the problem if the token makes the result depend on more than tables. */
    private void noteCallsAndImpurity(List<Token> tokens, int index) {
        Token token = tokens.get(index);
        Token previous = at(tokens, index - 1);
        // A name after AS or after a subquery is an alias with a list of columns.
        boolean isCall = at(tokens, index + 1).is("(")
                && !previous.is("as")
                && (token.isName() || token.category() == Category.OPAQUE)
                && !(previous.is("(") && isQuery(previous.inner()) && isColumnList(tokens.get(index + 1)));
        if (token.isName() && (isCall || previous.is("."))) {
            callableNames.add(token.lowerCaseName());
        }
        if (isCall && !token.isAny(SqlVocabulary.PURE)) {
            problem = "calls " + (token.isName() ? token.name() + "()" : "a function with a quoted name");
        } else if (token.isAny(SqlVocabulary.IMPURE) || (!isMysql && token.is("user"))) {
            problem = "uses " + token.text().toUpperCase(Locale.ROOT);
        } else if (token.is("value") && at(tokens, index + 1).is("for")) {
            problem = "uses a sequence";
        } else if (!isMysql
                && token.category() == Category.VALUE
                && SqlVocabulary.RELATIVE_TIMES.contains(token.lowerCaseName().strip())) {
            problem = "uses the current time";
        }
    }

    private static boolean isColumnList(Token group) {
        return !group.inner().isEmpty() && group.inner().stream().allMatch(token -> token.isName() || token.is(","));
    }

    private void scanSelect(List<Token> select, Set<String> commonTables) throws UnsupportedSqlException {
        for (int i = 0; i < select.size(); i++) {
            if (select.get(i).is("from") && isClause(select, i)) {
                reads.addAll(FromClause.parse(select.subList(i + 1, select.size()), commonTables, isMysql));
            }
        }
    }

    /** Whether this FROM is not part of IS DISTINCT FROM. */
    private static boolean isClause(List<Token> tokens, int from) {
        return !at(tokens, from - 1).is("distinct")
                || !(at(tokens, from - 2).is("is") || at(tokens, from - 2).is("not"));
    }
}
