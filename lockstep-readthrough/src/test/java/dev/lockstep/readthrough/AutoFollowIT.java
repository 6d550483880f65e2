package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.LONG_BOUND;
import static dev.lockstep.readthrough.FollowingPod.PATIENCE;
import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static dev.lockstep.readthrough.FollowingPod.awaitNewProof;
import static dev.lockstep.readthrough.FollowingPod.awaitStatus;
import static dev.lockstep.readthrough.FollowingPod.awaitValue;
import static dev.lockstep.readthrough.FollowingPod.fill;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Caches with {@code follow("auto")}. Unless a test has a short bound, nothing expires, so only the log can explain a new value. */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD) // on MySQL, all followers read the log of the whole server
class AutoFollowIT {

    private static final CacheSpec<String> AUTO = TEXT.follow("auto", LONG_BOUND);
    private static final CacheSpec<String> SHORT = TEXT.follow("auto", Duration.ofSeconds(2));
    private static final String PRICE = "select price from product where id = %s";
    private static final String CATEGORY =
            "select c.name from product p join category c on c.id = p.category_id where p.id = %s";
    private static final String TABLES = """
            create table category (id int primary key, name varchar(20));
            create table product (id int primary key, category_id int, price int);
            create table secret (id int primary key, word varchar(20));
            create view cheap as select id, price from product where price < 100;
            insert into category values (1, 'tools'), (2, 'toys');
            insert into product values (1, 1, 10), (2, 2, 20), (3, 2, 30);
            insert into secret values (1, 'old');
            """;
    private static final AtomicInteger NUMBER = new AtomicInteger();

    @AutoClose
    private static final LocalDatabase SERVER = TestDatabase.newServer();

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final TestDatabase database = newDatabase();

    @AutoClose
    private final FollowingPod pod = newPod(database);

    private static TestDatabase newDatabase() {
        TestDatabase created = FollowingPod.databaseOn(SERVER, "auto" + NUMBER.incrementAndGet(), TABLES);
        FollowingPod.publish(created, "product, category");
        return created;
    }

    private FollowingPod newPod(TestDatabase of) {
        return newPod(redis.uri(), of);
    }

    private static FollowingPod newPod(String redisUri, TestDatabase of) {
        FollowingPod created = new FollowingPod(redisUri, of.url);
        if (SERVER.isMysql()) {
            created.caches.followTables("product, category, later*");
        }
        return created;
    }

    private static ReadThrough<Integer, String> proven(ReadThrough<Integer, String> cache) {
        awaitStatus(cache, FollowStatus::isProven);
        return cache;
    }

    /** The first load of a method has no plan, so its value lasts only until any table changes. */
    private static ReadThrough<Integer, String> learned(ReadThrough<Integer, String> cache) {
        proven(cache);
        await().atMost(PATIENCE)
                .until(() -> cache.get(99).isEmpty() && !cache.plans().isEmpty());
        return cache;
    }

    @Test
    void aLookupByKeyIsEvictedWithItsRowOnly() throws SQLException {
        ReadThrough<Integer, String> prices = learned(pod.cache("prices", PRICE, AUTO));
        fill(prices, 1);
        fill(prices, 2);
        assertThat(prices.get(4)).isEmpty();

        database.run("update product set price = 11 where id = 1", "insert into product values (4, 1, 40)");

        awaitValue(prices, 1, "11");
        awaitValue(prices, 4, "40");
        assertThat(prices.peek(2).isFound()).isTrue();
        assertThat(prices.plans()).containsExactly(Map.entry("", "follows product(id=#key)"));
    }

    @Test
    void aFullRedisKeepsItsHitsAndLosesChangedValues() throws SQLException {
        Duration bound = Duration.ofSeconds(6);
        try (FollowingPod restricted = podWithDocumentedRights()) {
            ReadThrough<Integer, String> prices =
                    learned(restricted.cache("prices", PRICE, TEXT.follow("auto", bound)));
            fill(prices, 1);
            fill(prices, 2);

            fillRedis();
            // Longer than a follower's election lasts, and then its last proof.
            await().pollDelay(bound.plusSeconds(6)).atMost(PATIENCE).until(() -> true);

            assertHit(prices, 1, "10");
            database.run("update product set price = 11 where id = 1");
            awaitNewProof(prices);
            assertThat(prices.get(1)).isEqualTo("11");
            assertHit(prices, 2, "20");
            assertThat(FollowingPod.status(prices).lastEmptying()).isNull();
        }
    }

    @Test
    void aPodThatStartsWhileRedisIsFullTakesOver() throws SQLException {
        ReadThrough<Integer, String> first = learned(pod.cache("prices", PRICE, AUTO));
        fill(first, 1);
        fill(first, 2);
        fillRedis();

        try (FollowingPod next = podWithDocumentedRights()) {
            ReadThrough<Integer, String> prices = next.cache("prices", PRICE, AUTO);
            awaitStatus(prices, FollowStatus::isFollower);
            awaitNewProof(prices);
            pod.caches.close();

            database.run("update product set price = 11 where id = 1");
            awaitValue(prices, 1, "11");
            awaitNewProof(prices);
            assertHit(prices, 2, "20");
        }
    }

    private FollowingPod podWithDocumentedRights() {
        redis.primary()
                .command(("ACL SETUSER app on >secret ~prices:* ~lockstep:cache:* +ping +info +client|id"
                                + " +get +set +del +eval +getex +time +pttl +pexpireat")
                        .split(" ", -1));
        return newPod(redis.uri().replace("://", "://app:secret@"), database);
    }

    /** Goes so far past the limit that no deletion makes room. */
    private void fillRedis() {
        redis.primary().command("SETRANGE", "ballast", "16000000", "x");
        redis.primary().command("CONFIG", "SET", "maxmemory", "8mb");
    }

    private static void assertHit(ReadThrough<Integer, String> cache, int key, String value) {
        await().atMost(PATIENCE)
                .untilAsserted(
                        () -> { // a slow reply makes a read bypass Redis
                            long hits = cache.stats().hits();
                            assertThat(cache.get(key)).isEqualTo(value);
                            assertThat(cache.stats().hits()).isEqualTo(hits + 1);
                        });
    }

    @Test
    void joinsListsAndViewsGoWithTheirTables() throws SQLException {
        ReadThrough<Integer, String> categories = learned(pod.cache("categories", CATEGORY, AUTO));
        ReadThrough<Integer, String> counts =
                learned(pod.cache("counts", "select nullif(count(*), 0) from cheap where price > %s", AUTO));
        assertThat(fill(categories, 1)).isEqualTo("tools");
        assertThat(fill(counts, 15)).isEqualTo("2");

        database.run("update product set price = 300 where id = 3");
        awaitValue(counts, 15, "1");
        assertThat(categories.peek(1).isFound()).isTrue();

        database.run("update category set name = 'saws' where id = 1");
        awaitValue(categories, 1, "saws");
        assertThat(categories.plans()).containsValue("follows category, product(id=#key)");
        assertThat(counts.plans()).containsValue("follows product");
    }

    @Test
    void aChangeDuringAnUnpredictedLoadIsNotMissed() throws SQLException {
        AtomicBoolean changed = new AtomicBoolean();
        ReadThrough<Integer, String> marker = learned(pod.cache("marker", CATEGORY, AUTO));
        ReadThrough<Integer, String> branching = learned(pod.caches.cache(
                "branching",
                (connection, id) -> {
                    String value = Sql.queryString(connection, (id == 1 ? CATEGORY : PRICE).formatted(id));
                    if (id == 1 && !changed.getAndSet(true)) {
                        database.run("update category set name = 'saws' where id = 1");
                        awaitNewProof(marker);
                    }
                    return value;
                },
                AUTO));

        assertThat(branching.get(1)).isEqualTo("tools");

        assertThat(fill(branching, 1)).isEqualTo("saws");
    }

    @Test
    void aRareBranchCostsOtherValuesNoHitsAndPodsAcceptEachOthersEntries() throws SQLException {
        Loader<Integer, String> loader =
                (connection, id) -> Sql.queryString(connection, (id == 1 ? CATEGORY : PRICE).formatted(id));
        ReadThrough<Integer, String> first = learned(pod.caches.cache("branching", loader, AUTO));
        first.get(1);
        database.run("update category set name = 'saws' where id = 1");
        awaitValue(first, 1, "saws");
        awaitNewProof(first);
        List.of(1, 2, 3).forEach(id -> fill(first, id));

        try (FollowingPod other = newPod(database)) {
            ReadThrough<Integer, String> second = proven(other.caches.cache("branching", loader, AUTO));
            assertThat(second.getAll(List.of(2, 1, 3)).values()).containsExactly("20", "saws", "30");
            assertThat(second.stats().loads()).isZero();
            assertThat(second.plans()).isEqualTo(first.plans());

            database.run("update category set name = 'axes' where id = 1");
            awaitValue(second, 1, "axes");
            assertThat(first.peek(2).isFound()).isTrue();
        }
    }

    @Test
    void thePlanOfALoaderThatWritesWarnsThatTheWriteIsRepeated() throws SQLException {
        ReadThrough<Integer, String> paid = pod.caches.cache(
                "paid",
                (connection, id) -> {
                    try (var update = connection.prepareStatement("update category set name = name where id = 0")) {
                        return "changed " + update.executeUpdate();
                    }
                },
                SHORT);

        await().atMost(PATIENCE)
                .until(() -> !paid.get(1).isEmpty() && !paid.plans().isEmpty());

        assertThat(paid.plans().get("")).contains("writes to the database", "repeats the write", "database=none");
    }

    @Test
    void whatCannotBeFollowedLivesAtMostTheBoundAndThePlanSaysWhy() throws SQLException {
        ReadThrough<Integer, String> prices = learned(pod.cache("prices", PRICE, SHORT));
        ReadThrough<Integer, String> words =
                learned(pod.cache("words", "select word from secret where id = %s", SHORT));
        ReadThrough<Integer, String> dated = learned(pod.cache("dated", PRICE + " and now() is not null", SHORT));
        ReadThrough<Integer, String> unseen =
                learned(pod.caches.cache("unseen", (connection, id) -> id == 1 ? "one" : "", SHORT));
        List.of(prices, words, dated, unseen).forEach(cache -> fill(cache, 1));

        await().atMost(PATIENCE)
                .until(() -> !words.peek(1).isFound()
                        && !dated.peek(1).isFound()
                        && !unseen.peek(1).isFound());

        assertThat(prices.peek(1).isFound()).isTrue();
        assertThat(dated.plans().get(""))
                .contains("follows product(id=#key), and also uses a short TTL", "calls now()");
        assertThat(unseen.plans().get("")).contains("no query");
        assertThat(words.plans().get(""))
                .contains(
                        "read secret",
                        SERVER.isMysql()
                                ? "lockstep.follow.tables"
                                : "alter publication lockstep add table only public.secret;");
    }

    @Test
    void thePlanDoesNotAdviseFollowingAMaterializedView() throws SQLException {
        assumeFalse(SERVER.isMysql(), "MySQL has no materialized views");
        database.run("create materialized view summary as select id, price from product");
        ReadThrough<Integer, String> summaries =
                pod.cache("summaries", "select price from summary where id = %s", SHORT);

        assertThat(learned(summaries).plans().get(""))
                .contains("does not log the changes of a materialized view")
                .doesNotContain("lockstep.follow.tables", "alter publication");
    }

    @Test
    void oneMessageHasTheSqlForAllTablesOfALoadAndThePlanForgetsIt() throws SQLException {
        assumeFalse(SERVER.isMysql(), "MySQL has no publication");
        database.run("create table tag (secret_id int, name text)", "insert into tag values (1, 'old')");
        ReadThrough<Integer, String> tags = learned(
                pod.cache("tags", "select name from secret s join tag t on t.secret_id = s.id where s.id = %s", AUTO));
        fill(tags, 1);
        fill(tags, 2);

        Pattern.compile("alter [^;]+;")
                .matcher(tags.plans().get(""))
                .results()
                .forEach(sql -> database.run(sql.group()));

        AtomicInteger unusedKey = new AtomicInteger(100);
        await().atMost(PATIENCE)
                .until(() -> tags.get(unusedKey.incrementAndGet()).isEmpty()
                        && tags.plans().containsValue("follows secret(id=#key), tag"));
        tags.get(2); // finds an entry from before
        assertThat(tags.plans()).containsValue("follows secret(id=#key), tag");
        fill(tags, 1);
        database.run("update tag set name = 'new'");
        awaitValue(tags, 1, "new");
    }

    @Test
    void allPodsLearnOfATableThatAMigrationAdds() throws SQLException {
        try (FollowingPod second = newPod(database);
                FollowingPod third = newPod(database)) {
            String query = "select price from later where id = %s";
            List<ReadThrough<Integer, String>> caches = List.of(
                    proven(pod.cache("later", query, AUTO)),
                    proven(second.cache("later", query, AUTO)),
                    proven(third.cache("later", query, AUTO)));

            database.run("create table later (id int primary key, price int)", "insert into later values (1, 10)");
            if (!SERVER.isMysql()) {
                database.run("alter publication lockstep add table later");
            }

            AtomicInteger unusedKey = new AtomicInteger(100);
            for (ReadThrough<Integer, String> cache : caches) {
                await().atMost(PATIENCE)
                        .until(() -> cache.get(unusedKey.incrementAndGet()).isEmpty()
                                && cache.plans().containsValue("follows later(id=#key)"));
                awaitNewProof(cache);
            }
            fill(caches.get(0), 1);
            assertThat(caches).allMatch(cache -> cache.peek(1).isFound());
            database.run("update later set price = 11");
            caches.forEach(cache -> awaitValue(cache, 1, "11"));
        }
    }

    @Test
    void aTruncationEvictsTheValuesOfItsTable() throws SQLException {
        ReadThrough<Integer, String> prices = learned(pod.cache("prices", PRICE, AUTO));
        ReadThrough<Integer, String> names =
                learned(pod.cache("names", "select name from category where id = %s", AUTO));
        fill(prices, 1);
        fill(names, 1);

        database.run("truncate table category");

        await().atMost(PATIENCE).until(() -> names.get(1).isEmpty());
        if (SERVER.isMysql()) { // in PostgreSQL's catalog it looks like DDL, which empties all caches
            assertThat(prices.peek(1).isFound()).isTrue();
        }
    }

    @Test
    void cascadesAndTriggersEvictAndAStoredFunctionIsBounded() throws SQLException {
        database.run("alter table product add foreign key (category_id) references category (id) on delete cascade");
        if (SERVER.isMysql()) {
            database.run(
                    "create trigger renames after update on secret for each row update category set name = new.word where id = 1",
                    "create function word_of(k int) returns varchar(20) reads sql data return (select word from secret where id = k)");
        } else {
            database.run(
                    "create function renames() returns trigger language plpgsql as 'begin update category set name = new.word where id = 1; return new; end'",
                    "create trigger renames after update on secret for each row execute function renames()",
                    "create function word_of(k int) returns text language sql as 'select word from secret where id = k'");
        }
        ReadThrough<Integer, String> prices = learned(pod.cache("prices", PRICE, AUTO));
        ReadThrough<Integer, String> categories = learned(pod.cache("categories", CATEGORY, AUTO));
        ReadThrough<Integer, String> words =
                learned(pod.cache("words", "select word_of(id) from category where id = %s", SHORT));
        List.of(categories, words).forEach(cache -> fill(cache, 1));
        fill(prices, 2);

        database.run("update secret set word = 'new'");
        awaitValue(categories, 1, "new");
        awaitValue(words, 1, "new");

        database.run("delete from category where id = 2");
        awaitValue(prices, 2, "");
        assertThat(words.plans().get("")).contains("calls word_of()");
    }

    @Test
    void aLookupByKeyLoadsAsSeldomAsWithARule() throws SQLException {
        for (int id = 4; id <= 20; id++) {
            database.run("insert into product values (" + id + ", 1, 0)");
        }
        List<ReadThrough<Integer, String>> caches = List.of(
                proven(pod.cache("auto", PRICE, AUTO)),
                proven(pod.cache("rule", PRICE, TEXT.follow("product(id)", LONG_BOUND))));
        caches.forEach(FollowingPod::awaitNewProof);
        Random random = new Random(1);
        int reads = 2_500;
        for (int i = 1; i <= reads; i++) {
            int id = 1 + random.nextInt(20);
            caches.forEach(cache -> cache.get(id));
            if (i % 50 == 0) {
                String price = "" + (100 + i);
                database.run("update product set price = " + price + " where id = " + id);
                caches.forEach(cache -> awaitValue(cache, id, price));
            }
        }

        assertThat(caches.get(0).stats().loads())
                .isLessThan(caches.get(1).stats().loads() + reads * 2 / 100);
    }

    @Test
    void callersThatLoadByThemselvesNameTheirArguments() throws SQLException {
        ReadThrough<Integer, String> cache = proven(pod.caches.cache("texts", AUTO));
        for (int id : List.of(3, 2, 1)) {
            ReadThrough<Integer, String> call = cache.calledBy("describe", List.of("en", List.of(id)));
            await().atMost(PATIENCE).until(() -> isHitOrLoad(call, 100 + id, PRICE.formatted(id)));
        }

        database.run("update product set price = 11 where id = 1");

        await().atMost(PATIENCE).until(() -> !cache.peek(101).isFound());
        assertThat(cache.peek(102).isFound()).isTrue();
        assertThat(cache.plans()).containsEntry("describe", "follows product(id=#1)");
    }

    private boolean isHitOrLoad(ReadThrough<Integer, String> cache, int key, String query) throws SQLException {
        try (Lookup<String> lookup = cache.lookUp(key);
                Connection connection = database.open()) {
            if (!lookup.isFound()) {
                lookup.fill(Sql.queryString(lookup.observe(connection), query));
            }
            return lookup.isFound();
        }
    }

    @Test
    void nearHitsAndRefreshedValuesKeepTheirDependencies() throws SQLException {
        ReadThrough<Integer, String> near = learned(pod.cache("near", CATEGORY, AUTO.near(100, Duration.ofMillis(50))));
        ReadThrough<Integer, String> refreshed = learned(pod.cache(
                "refreshed", CATEGORY, AUTO.expiry(Duration.ofSeconds(20)).refreshAhead(Duration.ofSeconds(17))));
        await().atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(5))
                .until(() -> near.get(1) != null && near.stats().nearHits() > 0);
        await().atMost(PATIENCE)
                .until(() -> refreshed.get(1) != null && refreshed.stats().refreshes() > 0);
        assertThat(refreshed.peek(1).isFound()).isTrue();

        database.run("update category set name = 'saws' where id = 1");

        awaitValue(near, 1, "saws");
        awaitNewProof(refreshed);
        assertThat(refreshed.get(1)).isEqualTo("saws");
    }

    @Test
    void databasesThatShareARedisKeepTheirTokensApart() throws SQLException {
        try (FollowingPod other = newPod(newDatabase())) {
            ReadThrough<Integer, String> prices = learned(pod.cache("prices", PRICE, AUTO));
            ReadThrough<Integer, String> staging = learned(other.cache("staging", PRICE, AUTO));
            fill(prices, 1);
            fill(staging, 1);

            database.run("update product set price = 11 where id = 1");

            awaitValue(prices, 1, "11");
            assertThat(staging.peek(1).isFound()).isTrue();
        }
    }

    @Test
    void allTokensExpireAndWritesCreateNone() throws SQLException {
        ReadThrough<Integer, String> prices = learned(pod.cache("prices", PRICE, AUTO));
        fill(prices, 1);
        var commands = pod.redis.primary().sync();
        long keyCount = commands.dbsize();

        for (int id = 10; id < 500; id += 10) {
            database.run("insert into product values (" + id + ", 1, 1)");
        }
        awaitNewProof(prices);

        assertThat(commands.dbsize()).isLessThanOrEqualTo(keyCount);
        assertThat(commands.keys("*~auto*")).isNotEmpty().allMatch(key -> commands.pttl(key) != -1);
    }

    @Test
    void theTablesAreChosenBeforeTheFirstCache() throws SQLException {
        assertThatThrownBy(() -> pod.caches.followTables("product category"))
                .hasMessageContainingAll("product category", "commas");
        pod.cache("prices", PRICE, AUTO);

        assertThatThrownBy(() -> pod.caches.followTables("product")).hasMessageContaining("before creating the first");
    }
}
