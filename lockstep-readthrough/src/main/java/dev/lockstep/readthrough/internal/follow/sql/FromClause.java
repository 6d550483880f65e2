package dev.lockstep.readthrough.internal.follow.sql;

import static dev.lockstep.readthrough.internal.follow.sql.Token.at;

import dev.lockstep.readthrough.internal.follow.sql.Equalities.Equality;
import dev.lockstep.readthrough.internal.follow.sql.Query.Filter;
import dev.lockstep.readthrough.internal.follow.sql.Query.TableRead;
import dev.lockstep.readthrough.internal.follow.sql.Token.Category;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Parses the tables of one SELECT, and gives each the <em>filters</em> that select its rows: the equalities with constants in ON and WHERE.
 * A filter that is left out only makes a value depend on more rows. Subqueries are left to the {@link SqlScanner}.
 *
 * <p>A token in brackets is one group, so {@code accept("(")} consumes all up to the closing bracket.
 */
final class FromClause {

    private static final int MAX_SOURCES = 100;
    private static final int MAX_HOPS = 3;
    private static final int MAX_LIKELY_FILTERS = 16;

    private static final Set<String> JOIN_WORDS =
            SqlVocabulary.words("natural inner cross left right full outer join straight_join");
    private static final Set<String> INDEX_HINTS = Set.of("use", "force", "ignore");
    private static final Set<String> LOCK_MODES = Set.of("update", "share", "no", "key");

    /** One item of the FROM list. Its read is null for a subquery, a function or a common table expression. */
    private record Source(String alias, @Nullable TableRead read) {}

    /** The rows of {@code to} matter only if their column equals that of a row of {@code from}. */
    private record Link(TableRead from, String fromColumn, TableRead to, String toColumn) {}

    private final List<Token> tokens;
    private final Set<String> commonTables;
    private final boolean isMysql;
    private final List<Source> sources = new ArrayList<>();
    private final List<Link> links = new ArrayList<>();
    private int position;
    /** After USING or NATURAL, an unqualified column belongs to several tables. */
    private boolean mergesColumns;

    private FromClause(List<Token> tokens, Set<String> commonTables, boolean isMysql) {
        this.tokens = tokens;
        this.commonTables = commonTables;
        this.isMysql = isMysql;
    }

    /** @param tokens from after FROM to the end of the SELECT */
    static List<TableRead> parse(List<Token> tokens, Set<String> commonTables, boolean isMysql)
            throws UnsupportedSqlException {
        FromClause clause = new FromClause(tokens, commonTables, isMysql);
        clause.readJoins();
        if (clause.accept("where")) {
            int start = clause.position;
            while (!isEnd(tokens, clause.position)) {
                clause.position++;
            }
            clause.restrict(tokens.subList(start, clause.position), clause.sources, clause.sources);
        }
        clause.passFiltersAlongLinks();
        List<TableRead> reads = new ArrayList<>();
        for (Source source : clause.sources) {
            if (source.read != null) {
                reads.add(source.read);
            }
        }
        return reads;
    }

    /** Whether the next clause begins here. Not all of these keywords are reserved, so an alias may look like one. */
    static boolean isEnd(List<Token> tokens, int index) {
        Token next = at(tokens, index + 1);
        return index >= tokens.size()
                || switch (tokens.get(index).text()) {
                    case "where", "having", "limit", "fetch" -> true;
                    case "group", "order" -> next.is("by");
                    case "offset" -> next.category() == Category.VALUE;
                    case "window" -> next.isName() && at(tokens, index + 2).is("as");
                    case "for" -> next.isAny(LOCK_MODES);
                    case "lock" -> next.is("in") && at(tokens, index + 2).is("share");
                    default -> false;
                };
    }

    private void readJoins() throws UnsupportedSqlException {
        do {
            int first = sources.size();
            readSource();
            // In "a LEFT JOIN b JOIN c ON x ON y", and without ON, the order of the joins is not that of the text.
            boolean isInOrder = true;
            while (isJoin()) {
                isInOrder &= readJoin(first, isInOrder);
            }
        } while (accept(","));
        if (!isEnd(tokens, position)) {
            throw unknownSyntax();
        }
    }

    private boolean isJoin() {
        int end = position;
        while (at(tokens, end).isAny(JOIN_WORDS)) {
            if (at(tokens, end++).text().endsWith("join")) {
                return true;
            }
        }
        return false;
    }

    /**
     * Reads one join. Returns false if its condition is still to come, so that later conditions cannot be assigned to their tables.
     *
     * @param first the index of the first source that its condition can name
     */
    private boolean readJoin(int first, boolean isInOrder) throws UnsupportedSqlException {
        List<String> words = new ArrayList<>();
        do {
            words.add(tokens.get(position).text());
        } while (!tokens.get(position++).text().endsWith("join"));
        int right = sources.size();
        readSource();
        if (words.contains("natural") || (accept("using") && accept("("))) {
            mergesColumns = true;
            return true;
        }
        if (!accept("on")) {
            return words.contains("cross");
        }
        int start = position;
        while (!isEnd(tokens, position) && !isJoin() && !peek().is(",") && !peek().is("on")) {
            position++;
        }
        // An outer join keeps its outer side's rows that fail the condition, so LEFT restricts only the right side.
        if (isInOrder && !words.contains("right") && !words.contains("full")) {
            restrict(
                    tokens.subList(start, position),
                    sources.subList(first, sources.size()),
                    sources.subList(words.contains("left") ? right : first, sources.size()));
        }
        return true;
    }

    /** Reads joins in brackets, a subquery or function, or a table. PostgreSQL's ONLY is refused, since it would pass for a table. */
    private void readSource() throws UnsupportedSqlException {
        if (sources.size() > MAX_SOURCES) {
            throw new UnsupportedSqlException("joins more than " + MAX_SOURCES + " tables");
        }
        accept("lateral");
        Token first = at(tokens, position++);
        if (first.is("(") && !SqlScanner.isQuery(first.inner())) {
            readNestedJoins(first.inner());
        } else if (first.is("(") || (first.isName() && accept("("))) {
            sources.add(new Source(readAlias(""), null));
            accept("("); // the names of its columns
        } else if (first.isName() && !(first.is("only") && !isMysql)) {
            readTable(first);
        } else {
            throw unknownSyntax();
        }
    }

    private void readNestedJoins(List<Token> inner) throws UnsupportedSqlException {
        FromClause nested = new FromClause(inner, commonTables, isMysql);
        nested.readJoins();
        if (nested.position < inner.size()) {
            throw unknownSyntax();
        }
        sources.addAll(nested.sources);
        links.addAll(nested.links);
        mergesColumns |= nested.mergesColumns;
    }

    private void readTable(Token first) throws UnsupportedSqlException {
        boolean isQualified = accept(".");
        Token name = isQualified ? at(tokens, position++) : first;
        if (!name.isName()) {
            throw unknownSyntax();
        }
        boolean isTable = isQualified || !(commonTables.contains(name.name()) || (isMysql && name.is("dual")));
        String schema = isQualified ? fold(first) : null;
        TableRead read = isTable ? new TableRead(schema, fold(name), new ArrayList<>(), new ArrayList<>()) : null;
        sources.add(new Source(readAlias(name.name()), read));
        while (isIndexHint()) {
            position += 3; // such as USE, INDEX and the group of names
        }
    }

    private boolean isIndexHint() {
        return isMysql && peek().isAny(INDEX_HINTS) && at(tokens, position + 2).is("(");
    }

    private String readAlias(String otherwise) {
        boolean isAlias = accept("as")
                || !(isEnd(tokens, position) || isJoin() || isIndexHint() || peek().is("on") || peek().is("using"));
        return isAlias && peek().isName() ? tokens.get(position++).name() : otherwise;
    }

    /**
     * Adds a condition's equalities to the tables' filters. An unqualified column goes to all tables: if two had it, the query would fail.
     *
     * @param visible the sources that the condition can name
     * @param restricted those of them whose rows matter only if they pass it
     */
    private void restrict(List<Token> condition, List<Source> visible, List<Source> restricted) {
        Equalities equalities = Equalities.of(condition);
        for (Equality equality : equalities.constants) {
            tablesNamed(equality.qualifier(), visible, restricted)
                    .forEach(table -> table.filters().add(filterOf(equality)));
        }
        for (Equality equality : equalities.conversions) {
            tablesNamed(equality.qualifier(), visible, restricted)
                    .forEach(table -> table.likelyFilters().add(filterOf(equality)));
        }
        for (Equalities.Link link : equalities.links) {
            for (TableRead from : tablesNamed(link.fromQualifier(), visible, visible)) {
                tablesNamed(link.toQualifier(), visible, restricted)
                        .forEach(to -> links.add(new Link(from, fold(link.fromColumn()), to, fold(link.toColumn()))));
            }
        }
    }

    private Filter filterOf(Equality equality) {
        return new Filter(fold(equality.column()), equality.values());
    }

    /** The tables among the candidates to which a column with this qualifier may belong; none if that is ambiguous. */
    private List<TableRead> tablesNamed(@Nullable Token qualifier, List<Source> visible, List<Source> candidates) {
        Predicate<Source> isNamed = source -> qualifier == null || source.alias.equals(qualifier.name());
        boolean isUnique = qualifier == null
                ? !mergesColumns
                : visible.stream().filter(isNamed).count() == 1;
        List<TableRead> tables = new ArrayList<>();
        for (Source source : candidates) {
            if (isUnique && source.read != null && isNamed.test(source)) {
                tables.add(source.read);
            }
        }
        return tables;
    }

    /** In {@code p.id = ? and o.product_id = p.id}, the parameter also selects the rows of {@code o}. */
    private void passFiltersAlongLinks() {
        for (int hop = 0; hop < MAX_HOPS; hop++) {
            for (Link link : links) {
                for (Filter filter : link.from.allFilters()) {
                    Filter passed = new Filter(link.toColumn, filter.values());
                    List<Filter> known = link.to.likelyFilters();
                    if (filter.column().equals(link.fromColumn)
                            && known.size() < MAX_LIKELY_FILTERS
                            && !link.to.allFilters().contains(passed)) {
                        known.add(passed);
                    }
                }
            }
        }
    }

    private String fold(Token name) {
        return isMysql ? name.name().toLowerCase(Locale.ROOT) : name.name();
    }

    private Token peek() {
        return at(tokens, position);
    }

    private boolean accept(String text) {
        boolean matches = peek().is(text);
        position += matches ? 1 : 0;
        return matches;
    }

    private static UnsupportedSqlException unknownSyntax() {
        return new UnsupportedSqlException("has an unsupported FROM clause");
    }
}
