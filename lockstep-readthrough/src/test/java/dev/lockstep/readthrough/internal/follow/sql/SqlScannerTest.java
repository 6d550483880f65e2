package dev.lockstep.readthrough.internal.follow.sql;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SqlScannerTest {

    /** Such as {@code a(id=?1) b}. */
    private static String readsOf(String sql, boolean isMysql) {
        Query query = SqlScanner.scan(sql.replace("\\n", "\n"), isMysql);
        assertThat(query.problem()).isNull();
        return query.reads().stream()
                .map(read -> (read.schema() == null ? "" : read.schema() + ".")
                        + read.table()
                        + read.filters().stream().map(SqlScannerTest::describe).collect(Collectors.joining()))
                .sorted()
                .collect(Collectors.joining(" "));
    }

    private static String describe(Query.Filter filter) {
        return filter.values().stream()
                .map(value -> value instanceof Query.Parameter parameter ? "?" + parameter.index() : value.toString())
                .collect(Collectors.joining(",", "(" + filter.column() + "=", ")"));
    }

    @ParameterizedTest
    @CsvSource(delimiterString = " -> ", quoteCharacter = '~', textBlock = """
            select * from a where id = ? -> a(id=?1)
            SELECT ? FROM s.A t WHERE ? = t.ID AND x IN (1, 'k'); -> s.a(id=?2)(x=1,k)
            select * from a where (x, y) in ((?, ?)) -> a(x=?1)(y=?2)
            select '?' /* ? */ from a -- ?\\n where (id = ?) for update -> a(id=?1)
            select * from a where id = 1 or x = 2 -> a
            select * from a where id = 1 and x = 2 or y = 3 -> a
            select * from a where id = 1 and x = 2 xor y = 3 -> a
            select * from a where id = 1 and x = 2 || y = 3 -> a
            select * from a where not id = 1 and x not in (1) and y = 1 + ? and z >= 1 -> a
            select * from a where x between 1 and id = 1 -> a
            select * from a where case when x and id = 1 and y then 0 else 1 end = 1 -> a
            select * from a where true = 1 -> a
            select * from a where (select 1 from b where x and id = 1) -> a b(id=1)
            select * from a where (x, y) in (select 1, 2) -> a
            select * from a group by id having id = 1 -> a
            select * from a join b on a.id = 1 and b.x = 2 -> a(id=1) b(x=2)
            select * from a left join b on a.id = 1 and b.x = 2 -> a b(x=2)
            select * from a right join b on a.id = 1 and b.x = 2 -> a b
            select * from a full join b on a.id = 1 and b.x = 2 -> a b
            select * from a join b join c on x = 1 -> a b c
            select * from (a full join b using (id)), c where id = 1 -> a b c
            select * from s.a, t.a where a.id = 1 -> s.a t.a
            select * from a offset, b where id = 1 -> a(id=1) b(id=1)
            select * from ((select * from a) t join b on b.x = 1) -> a b(x=1)
            select * from a where id = 1 = false -> a
            select * from a where id > (1) and a + y = 1 and 1 = 1 -> a
            select value, today from a -> a
            select * from (select 1) as t (x), (select 1) u (y), a -> a
            select * from a t, (select 1 from b) u -> a b
            select * from a left join b on b.x = 1, c -> a b(x=1) c
            select * from a join b on b.x = 1 cross join c -> a b(x=1) c
            select * from a window join b on b.x = 1 -> a b(x=1)
            select * from a where (x, y) in ((select 1, 2)) and (select x, y from b) in ((1, 2)) -> a b
            select * from a where (select x, y, z) in ((1, 2, 3)) -> a
            select * from a where id = 1 union values (1) -> a(id=1)
            with t as (select 1) select * from t, (with b as (select 1) select 1) u union select 1 from b -> b
            select * from a full join b using (id) where id = 1 -> a b
            select * from a natural full join b where id = 1 -> a b
            select * from (a left join b on b.x = 1), c where c.id = 2 -> a b(x=1) c(id=2)
            select * from a b, b a where a.id = 1 -> a b(id=1)
            select * from a where exists (select 1 from b where a.id = 1) -> a b
            select (select 1 from b) from a order by (select 1 from c) limit (select 1 from d) -> a b c d
            select 1 from a union select 1 from b where id = 1 -> a b(id=1)
            select * from (select * from a) t where id = 1 -> a
            select extract(year from x), x is distinct from y from a -> a
            with a as (select * from a), b as (select * from a) select * from b, s.b where id = 1 -> a s.b(id=1)
            with recursive t as (select 1 from a union select 1 from t) select * from t -> a
            select * from (with b as (select 1) select * from b) t, b -> b
            """)
    void findsTablesAndTheEqualitiesThatRestrictThem(String sql, String expected) {
        for (boolean isMysql : List.of(false, true)) {
            assertThat(readsOf(sql, isMysql)).isEqualTo(expected);
        }
    }

    @Test
    void readsEachDialectsOwnSyntax() {
        assertThat(readsOf("select * from \"A\" where \"Id\" = ? and x ?? 'k' and y = ?", false))
                .isEqualTo("A(Id=?1)(y=?2)");
        assertThat(readsOf(
                        "select * from `A` force index (k) # ?\n where `Id` = ? and x = \"y\" and z = 'a\\\\b'", true))
                .isEqualTo("a(id=?1)");
        assertThat(readsOf("select 'a\\\\' from only", true)).isEqualTo("only");
        assertThat(readsOf("select 1--1 from a", true)).isEqualTo("a");
        assertThat(readsOf("select 1 -- x\r from a", false)).isEqualTo("a");
        assertThat(readsOf("select 1 -- x\r from a\n from b", true)).isEqualTo("b");
        assertThat(readsOf("select 1 # 2 from a", false)).isEqualTo("a");
        assertThat(readsOf("select * from a T, b t where t.id = 1", true)).isEqualTo("a b(id=1)");
        assertThat(readsOf("select 1 from dual", true)).isEmpty();
        assertThat(readsOf("set search_path = acme", false)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiterString = " -> ", quoteCharacter = '~', textBlock = """
            both -> select price_of(id) from a -> calls price_of()
            both -> select s.lower(x) from a -> calls lower()
            both -> select * from rows_of(1) -> calls rows_of()
            both -> select * from a where x < now() -> calls now()
            both -> select * from a where x < current_date -> CURRENT_DATE
            both -> select * from a where id in (table b) -> TABLE
            both -> select * from a for update skip locked -> LOCKED
            both -> select * into b from a -> INTO
            both -> select next value for s -> sequence
            both -> update a set x = 1 -> writes
            both -> set x = (select 1 from a) -> not a SELECT
            both -> with t as (delete from a returning *) select * from t -> writes
            both -> with t as (select 1) delete from a -> writes
            both -> with t select 1 -> WITH
            both -> set statement x = 1 for select 1 from a -> not a SELECT
            both -> select * from a left join b join c on b.x = c.x and y = 1 on a.id = b.id -> unsupported FROM clause
            both -> select * from (a where id = 1) -> unsupported FROM clause
            both -> select * from a t group, b -> unsupported FROM clause
            both -> select (select 1) f(2) -> calls f()
            both -> select (1) f(x) -> calls f()
            both -> select * from s.* -> unsupported FROM clause
            both -> select 1 from a; select 1 from b -> several SQL commands
            both -> {call p()} -> unsupported character {
            both -> select 1from a -> begins with a digit
            both -> select 1 /* /* */ from a */ from b -> comment
            both -> select 'x from a -> unclosed quote
            both -> select (1 from a -> unbalanced
            both -> select * from a for system_time all -> unsupported FROM clause
            both -> select * from a t (x, id) where id = 1 -> unsupported FROM clause
            postgresql -> select 1 as union from a -> FROM without its SELECT
            postgresql -> select * from only a -> unsupported FROM clause
            postgresql -> select * from a where x < 'now' -> current time
            postgresql -> select user from a -> USER
            postgresql -> select $$ from a $$ from b -> unsupported character $
            postgresql -> select e'\\' from a' from b -> backslash
            mysql -> select '\\' from a' from b -> backslash
            mysql -> select 1 /*! from a */ -> executable comment
            mysql -> select 1 /*M! from a */ -> executable comment
            mysql -> select * from a where id = @id -> unsupported character @
            mysql -> select "f"(1) -> quoted name
            """)
    void saysWhyAStatementMayDependOnMore(String dialect, String sql, String problem) {
        for (boolean isMysql : dialect.equals("both") ? List.of(false, true) : List.of(dialect.equals("mysql"))) {
            assertThat(SqlScanner.scan(sql, isMysql).problem()).contains(problem);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiterString = " -> ", textBlock = """
            select * from a join b on b.a_id = a.id where a.id = ? -> (a_id=?1)
            select * from a, c, b where b.a_id = c.a_id and a.id = c.a_id and a.id = 1 -> (a_id=1)
            select * from a left join b on b.id = a.parent where a.id = ? -> none
            select * from b left join a on b.a_id = a.id and a.id = ? -> none
            select * from b where id = ?::uuid and x = uuid_to_bin(?, 1) and y = lower(z) -> (id=)(x=)
            select * from b where id = unhex(replace(?, '-', '')) and x = '1'::int and y = abs(abs(z)) and z = y::int and w = 1 + - y -> (id=)(x=)
            """)
    void passesFiltersAlongJoinsAndThroughConversions(String sql, String expected) {
        assertThat(SqlScanner.scan(sql, false).reads().stream()
                        .filter(read -> read.table().equals("b"))
                        .flatMap(read -> read.likelyFilters().stream())
                        .map(SqlScannerTest::describe)
                        .collect(Collectors.joining()))
                .isEqualTo(expected.replace("none", ""));
    }

    @Test
    void namesWhatMayBeAStoredFunction() {
        assertThat(SqlScanner.scan("select LOWER(x), a.total from a", false).callableNames())
                .containsExactlyInAnyOrder("lower", "total");
    }

    @Test
    void limitsSizeAndNesting() {
        assertThat(SqlScanner.scan("select 1" + ", 1".repeat(1_000_000), true).problem())
                .contains("100000 characters");
        assertThat(SqlScanner.scan("select " + "(".repeat(40_000) + ")".repeat(40_000), true)
                        .problem())
                .contains("64 levels");
        assertThat(SqlScanner.scan("select 1 from a" + ", a".repeat(30_000), true)
                        .problem())
                .contains("100 tables");
        assertThat(SqlScanner.scan("select 1 from a where x = 1" + " and x = 1".repeat(9_000), true)
                        .reads()
                        .get(0)
                        .filters())
                .hasSize(16);
    }

    @Test
    void theCacheOfScansIsBounded() {
        QueryCache cache = new QueryCache(true);
        String sql = "select * from a where x = '" + "x".repeat(1_000) + "' and id = ";
        Query recent = cache.scan(sql + 0);
        for (int i = 1; i < 5_000; i++) {
            cache.scan(sql + i);
            assertThat(cache.scan(sql + 0)).isSameAs(recent);
        }

        assertThat(cache.size()).isBetween(100, QueryCache.MAX_CHARACTERS / sql.length());
    }

    @Test
    void acceptsOrRefusesAnyTextWithoutThrowing() {
        Random random = new Random(Long.getLong("lockstep.seed", 1));
        QueryGenerator generator = new QueryGenerator(random);
        String alphabet = "()[]'\"`\\.,;?*/-#= \0\né1e";
        int accepted = 0;
        for (int i = 0; i < 20_000; i++) {
            StringBuilder sql = new StringBuilder(generator.mutate(generator.next()));
            for (int edits = random.nextInt(4); edits > 0; edits--) {
                int at = random.nextInt(sql.length());
                sql.replace(
                        at,
                        random.nextInt(10) == 0 ? sql.length() : at + 1,
                        "" + alphabet.charAt(random.nextInt(alphabet.length())));
            }
            accepted += SqlScanner.scan(sql.toString(), random.nextBoolean()).problem() == null ? 1 : 0;
        }

        assertThat(accepted).isBetween(1_000, 19_000);
    }
}
