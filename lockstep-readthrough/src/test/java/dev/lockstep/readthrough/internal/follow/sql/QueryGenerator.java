package dev.lockstep.readthrough.internal.follow.sql;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/** Draws queries over three small tables, in forms that could hide a table or fake an equality. A database refuses some of them. */
final class QueryGenerator {

    /** The first column is the primary key. */
    static final Map<String, List<String>> TABLES = new TreeMap<>(
            Map.of("a", List.of("id", "x", "y"), "b", List.of("id", "x", "z"), "c", List.of("id", "y", "w")));

    /** Few values, so that conditions often match. */
    static final int VALUES = 4;

    private record Source(String alias, List<String> columns) {}

    private final Random random;
    private int aliasCount;

    QueryGenerator(Random random) {
        this.random = random;
    }

    String next() {
        aliasCount = 0;
        return switch (random.nextInt(12)) {
            case 0 -> select(List.of(), 1) + pick(" union ", " union all ", " except ") + select(List.of(), 1);
            case 1 -> "(" + select(List.of(), 1) + ") union (" + select(List.of(), 1) + ")";
            // The common table expression hides a table.
            case 2 ->
                "with a (id, x, y) as (select id, x, " + pick("z from b", "y from a") + " where " + pick("x", "id")
                        + " = " + value() + ") " + select(List.of(), 1);
            case 3 -> select(List.of(), 2) + " order by 1, 2 limit 2";
            default -> select(List.of(), 2);
        };
    }

    /** Replaces, removes or swaps a word. */
    String mutate(String sql) {
        List<String> words = new ArrayList<>(List.of(sql.split(" ")));
        int index = random.nextInt(words.size());
        String other = pick(
                "or",
                "not",
                "(",
                ")",
                ",",
                "left",
                "right",
                "is true",
                "= 0",
                "+ 1",
                "-",
                "/* x */",
                "-- x\n",
                "'",
                "||",
                "xor",
                "from",
                "distinct",
                "all");
        switch (random.nextInt(4)) {
            case 0 -> words.set(index, other);
            case 1 -> words.add(index, other);
            case 2 -> words.remove(index);
            default -> words.add(random.nextInt(words.size()), words.remove(index));
        }
        return String.join(" ", words);
    }

    /** Has the columns {@code id} and {@code x}. */
    private String select(List<Source> outer, int depth) {
        List<Source> own = new ArrayList<>();
        String from = joins(own, depth);
        if (random.nextInt(8) == 0) {
            from += " , " + source(own, depth);
        }
        List<Source> visible = new ArrayList<>(own);
        visible.addAll(outer);
        String second = depth > 0 && random.nextInt(8) == 0
                ? "( select max(x) from ( " + select(List.of(), depth - 1) + " ) s )"
                : column(own);
        String where = random.nextInt(8) == 0 ? "" : " where " + condition(visible, 2, depth);
        return random.nextInt(8) == 0
                ? "select count(*) as id , sum( " + second + " ) as x from " + from + where
                        + pick("", " having count(*) = " + value())
                : "select " + column(own) + " as id , " + second + " as x from " + from + where;
    }

    private String joins(List<Source> sources, int depth) {
        StringBuilder sql = new StringBuilder(source(sources, depth));
        while (sources.size() < 3 && random.nextInt(5) < 2) {
            String kind = pick(" join ", " join ", " left join ", " left join ", " right join ", " full join ");
            switch (random.nextInt(10)) {
                case 0 -> sql.append(pick(" cross join ", " natural" + kind)).append(source(sources, depth));
                case 1 -> sql.append(kind).append(source(sources, depth)).append(" using ( id )");
                case 2, 3 -> {
                    List<Source> inner = new ArrayList<>();
                    String nested = source(inner, depth) + pick(" join ", " left join ", " right join ")
                            + source(inner, depth) + " on " + condition(inner, 1, 0);
                    sources.addAll(inner);
                    sql.append(kind)
                            .append(pick("( " + nested + " )", nested))
                            .append(" on ")
                            .append(condition(sources, 1, 0));
                }
                default ->
                    sql.append(kind)
                            .append(source(sources, depth))
                            .append(" on ")
                            .append(condition(sources, 1, 0));
            }
        }
        return sql.toString();
    }

    private String source(List<Source> sources, int depth) {
        String alias = "t" + aliasCount++;
        if (depth > 0 && random.nextInt(8) == 0) {
            sources.add(new Source(alias, List.of("id", "x")));
            return "( " + select(List.of(), depth - 1) + " ) " + alias;
        }
        String table = pick("a", "b", "c");
        // An alias may be the name of another table.
        String name = random.nextInt(4) == 0 ? pick("a", "b", "c") : alias;
        sources.add(new Source(name, TABLES.get(table)));
        return name.equals(table) ? table : table + pick(" ", " as ") + name;
    }

    private String condition(List<Source> sources, int nesting, int depth) {
        int form = random.nextInt(nesting > 0 ? 24 : 12);
        if (form < 12) {
            return comparison(sources, form, depth);
        }
        String left = condition(sources, nesting - 1, depth);
        String right = condition(sources, nesting - 1, depth);
        return switch (form) {
            case 12, 13 -> left + " or " + right;
            case 14 -> "( " + left + " or " + right + " ) and " + comparison(sources, 0, 0);
            case 15 -> "not ( " + left + " and " + right + " )";
            case 16 ->
                "case when " + left + " and " + comparison(sources, 0, 0) + " and " + right + " then 1 else 0 end = 0";
            case 17 -> "( " + left + " and " + right + " ) is not true";
            case 18 -> "( " + left + " ) and ( " + right + " )";
            default -> left + " and " + right;
        };
    }

    private String comparison(List<Source> sources, int form, int depth) {
        String column = column(sources);
        return switch (form) {
            case 3 -> value() + " = " + column;
            case 4 -> column + pick(" in ( ", " not in ( ") + value() + " , " + pick(value(), column(sources)) + " )";
            case 5, 6 -> column + " = " + column(sources);
            case 7 -> column + pick(" < ", " <= ", " >= ", " <> ", " != ", " + 1 = ", " = 1 + ", " = - ") + value();
            case 8 -> column + " between 0 and " + column(sources) + pick("", " = " + value());
            case 9 -> "( " + column + " , " + column(sources) + " ) in ( ( " + value() + " , " + value() + " ) )";
            case 10 ->
                depth == 0
                        ? column + " is null"
                        : pick("exists ( ", "not exists ( ") + select(sources, depth - 1) + " )";
            default -> column + " = " + value();
        };
    }

    private String column(List<Source> sources) {
        Source source = sources.get(random.nextInt(sources.size()));
        String name = source.columns.get(random.nextInt(source.columns.size()));
        return random.nextInt(5) == 0 ? name : source.alias + "." + name;
    }

    private String value() {
        return String.valueOf(random.nextInt(VALUES));
    }

    private String pick(String... choices) {
        return choices[random.nextInt(choices.length)];
    }
}
