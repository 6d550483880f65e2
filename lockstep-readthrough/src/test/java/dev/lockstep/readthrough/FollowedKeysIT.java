package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.PATIENCE;
import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static dev.lockstep.readthrough.FollowingPod.awaitNewProof;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Draws key formats, spellings, changes and migrations for each type of column, with the database as the judge. Choose other draws with
 * {@code -Dlockstep.seed}.
 */
@Tag("full")
@Execution(ExecutionMode.SAME_THREAD) // on MySQL, all followers read the log of the whole server
class FollowedKeysIT {
    private static final long SEED = Long.getLong("lockstep.seed", 1);
    private static final Duration BOUND = Duration.ofSeconds(1);
    private static final int STEPS = 14;

    /** The key of a query over all rows. */
    private static final Object ALL = Optional.empty();

    @AutoClose
    private static final LocalDatabase SERVER = TestDatabase.newServer();

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private record Format(String rule, int columns, Function<List<String>, Object> key) {}

    private static final List<Format> FORMATS = List.of(
            new Format("c0", 1, values -> values.get(0)),
            new Format("'Key:' + c0", 1, values -> "Key:" + values.get(0)),
            new Format("c0, c1", 2, values -> values),
            new Format("c0 + ', ' + c1 + '!'", 2, values -> values.get(0) + ", " + values.get(1) + "!"));

    private record StoredRow(int id, String table, List<String> values) {}

    /** The database's answers after a change that began and ended at these times. */
    private record State(long beganNanos, long committedNanos, Map<Object, String> answers) {}

    private record Read(long startNanos, long endNanos, Object key, String value) {}

    private final List<KeyColumnType> types = new ArrayList<>();
    private final List<String> tables = new CopyOnWriteArrayList<>();
    private final List<StoredRow> rows = new ArrayList<>();
    private final Map<Object, List<String>> valuesByKey = new LinkedHashMap<>();
    private final Map<Object, String> conditionByKey = new LinkedHashMap<>(Map.of(ALL, "true"));
    private final List<String> script = new ArrayList<>();
    private Random random;
    private TestDatabase database;
    private int counter;

    static IntStream typeIndexes() {
        return IntStream.range(0, KeyColumnType.all().size());
    }

    @ParameterizedTest
    @MethodSource("typeIndexes")
    void noReadIsOlderThanTheBoundAndUntouchedRowsStayCached(int typeIndex) throws Exception {
        random = new Random(new SplittableRandom(SEED * 100 + typeIndex).nextLong());
        Format format = pick(FORMATS);
        types.addAll(List.of(KeyColumnType.all().get(typeIndex), pick(KeyColumnType.all()))
                .subList(0, format.columns));
        boolean sharded = random.nextBoolean();
        String rule = (sharded ? "t_*(" : "t_0(") + format.rule + ")";
        script.add("-- seed " + SEED + ", " + rule);
        database = FollowingPod.databaseOn(
                SERVER, "keys" + typeIndex, SERVER.isMysql() ? "" : "create publication lockstep for all tables");
        addTable();
        for (int i = 0; i < 60; i++) {
            List<String> values = drawValues();
            valuesByKey.put(format.key.apply(values), values);
            conditionByKey.put(format.key.apply(values), assignments(values, " and "));
        }
        IntStream.range(0, 8).forEach(any -> insert());
        CacheSpec<String> spec = random.nextBoolean() ? TEXT : TEXT.near(1_000, Duration.ofMillis(20));
        List<State> states = new ArrayList<>();
        AtomicBoolean stopped = new AtomicBoolean();
        try (FollowingPod pod = new FollowingPod(redis.uri(), database.url);
                Connection judge = database.open()) {
            // Nothing expires in the first cache, so only the follower can explain its values.
            ReadThrough<Object, String> exact =
                    pod.caches.cache("exact", this::query, spec.follow(rule, FollowingPod.LONG_BOUND));
            ReadThrough<Object, String> bounded = pod.caches.cache("bounded", this::query, spec.follow(rule, BOUND));
            states.add(stateAfter(System.nanoTime(), judge));
            FutureTask<List<Read>> reads = new FutureTask<>(() -> readUntil(stopped, bounded));
            new Thread(reads).start();
            awaitNewProof(bounded);
            awaitNewProof(exact);
            for (int step = 0; step < STEPS; step++) {
                await().atMost(PATIENCE)
                        .pollInterval(Duration.ofMillis(10))
                        .until(() -> exact.getAll(conditionByKey.keySet()).keySet().stream()
                                .allMatch(key -> exact.peek(key).isFound()));
                long beganNanos = System.nanoTime();
                boolean migrates = step % 5 == 4;
                if (migrates) {
                    migrate(sharded);
                    states.add(stateAfter(beganNanos, judge));
                }
                List<List<String>> touched = changeRow();
                State state = stateAfter(beganNanos, judge);
                states.add(state);
                awaitNewProof(exact);
                if (!migrates) {
                    assertThat(valuesByKey.keySet())
                            .as("%s", script)
                            .filteredOn(key -> touched.stream().allMatch(row -> areDistinct(row, valuesByKey.get(key))))
                            .allMatch(key -> exact.peek(key).isFound(), "still cached");
                }
                assertThat(exact.getAll(conditionByKey.keySet()))
                        .as("%s", script)
                        .containsAllEntriesOf(state.answers);
            }
            stopped.set(true);
            assertThat(reads.get())
                    .as("%s", script)
                    .isNotEmpty()
                    .filteredOn(read -> !isWithinBound(read, states))
                    .isEmpty();
            assertThat(bounded.stats().hits()).isPositive();
        } finally {
            stopped.set(true);
        }
    }

    private List<Read> readUntil(AtomicBoolean stopped, ReadThrough<Object, String> cache) throws InterruptedException {
        List<Read> reads = new ArrayList<>();
        while (!stopped.get()) {
            for (Object key : conditionByKey.keySet()) {
                long startNanos = System.nanoTime();
                String value = cache.get(key);
                reads.add(new Read(startNanos, System.nanoTime(), key, value));
                Thread.sleep(2);
            }
        }
        return reads;
    }

    private static boolean isWithinBound(Read read, List<State> states) {
        return IntStream.range(0, states.size())
                .anyMatch(i -> states.get(i).answers.get(read.key).equals(read.value)
                        && read.endNanos - states.get(i).beganNanos >= 0
                        && (i == states.size() - 1
                                || read.startNanos - states.get(i + 1).committedNanos <= BOUND.toNanos()));
    }

    private State stateAfter(long beganNanos, Connection judge) throws SQLException {
        State state = new State(beganNanos, System.nanoTime(), new HashMap<>());
        for (Object key : conditionByKey.keySet()) {
            state.answers.put(key, query(judge, key));
        }
        return state;
    }

    private String query(Connection connection, Object key) throws SQLException {
        return Sql.queryString(
                connection,
                tables.stream()
                        .map(table -> "select v from " + table + " where " + conditionByKey.get(key))
                        .collect(Collectors.joining(" union all ", "select coalesce(sum(v), 0) from (", ") found")));
    }

    /** Whether both have only exact spellings, and differ in some column. */
    private boolean areDistinct(List<String> row, List<String> key) {
        List<Integer> rowGroups = groupsOf(row);
        List<Integer> keyGroups = groupsOf(key);
        return !rowGroups.contains(-1) && !keyGroups.contains(-1) && !rowGroups.equals(keyGroups);
    }

    private List<Integer> groupsOf(List<String> values) {
        return IntStream.range(0, types.size())
                .mapToObj(i -> types.get(i).groupOf(values.get(i)))
                .toList();
    }

    /** Returns the key values of the row, before and after. */
    private List<List<String>> changeRow() {
        int kind = random.nextInt(4);
        if (kind == 0 || rows.isEmpty()) {
            return List.of(insert());
        }
        StoredRow row = rows.remove(random.nextInt(rows.size()));
        if (kind == 1) {
            run("delete from " + row.table + " where id = " + row.id);
            return List.of(row.values);
        }
        List<String> values = kind == 2 ? row.values : drawValues();
        run("update " + row.table + " set v = " + random.nextInt(1 << 20) + ", " + assignments(values, ", ")
                + " where id = " + row.id);
        rows.add(new StoredRow(row.id, row.table, values));
        return List.of(row.values, values);
    }

    private List<String> insert() {
        StoredRow row = new StoredRow(++counter, pick(tables), drawValues());
        run("insert into " + row.table + " (id, v, " + perColumn(i -> "c" + i, ", ") + ") values (" + row.id + ", "
                + random.nextInt(1 << 20) + ", "
                + perColumn(i -> types.get(i).literal().formatted(row.values.get(i)), ", ") + ")");
        rows.add(row);
        return row.values;
    }

    /** On MySQL, half of the migrations are not logged. */
    private void migrate(boolean sharded) {
        String alter = (SERVER.isMysql() && random.nextBoolean() ? "set sql_log_bin = 0; " : "") + "alter table "
                + pick(tables);
        int kind = random.nextInt(3);
        if (kind == 0) {
            run(alter + " add x" + ++counter + " int default 17" + (SERVER.isMysql() ? " first" : ""));
        } else if (kind == 1) {
            run(alter + " drop spare, add spare int default 17"
                    + (SERVER.isMysql() && random.nextBoolean() ? " first" : ""));
        } else if (sharded) {
            addTable();
        } else {
            run(alter
                    + (SERVER.isMysql() ? " modify c0 " : " alter c0 type ")
                    + pick(types.get(0).compatible()).sql());
        }
    }

    private void addTable() {
        String table = "t_" + tables.size();
        run("create table " + table + " (id int primary key, spare int, "
                + perColumn(i -> "c" + i + " " + types.get(i).sql(), ", ") + ", v int)"
                + (SERVER.isMysql() ? "" : "; alter table " + table + " replica identity full"));
        tables.add(table);
    }

    private List<String> drawValues() {
        return types.stream()
                .map(type ->
                        pick(!type.inexact().isEmpty() && random.nextInt(5) == 0 ? type.inexact() : pick(type.exact())))
                .toList();
    }

    private String assignments(List<String> values, String separator) {
        return perColumn(i -> "c" + i + " = " + types.get(i).literal().formatted(values.get(i)), separator);
    }

    private String perColumn(IntFunction<String> text, String separator) {
        return IntStream.range(0, types.size()).mapToObj(text).collect(Collectors.joining(separator));
    }

    private void run(String statements) {
        script.add(statements);
        FollowingPod.run(database, statements);
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
