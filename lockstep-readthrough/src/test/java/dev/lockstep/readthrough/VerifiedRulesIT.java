package dev.lockstep.readthrough;

import static dev.lockstep.readthrough.FollowingPod.LONG_BOUND;
import static dev.lockstep.readthrough.FollowingPod.PATIENCE;
import static dev.lockstep.readthrough.FollowingPod.TEXT;
import static dev.lockstep.readthrough.FollowingPod.awaitNewProof;
import static dev.lockstep.readthrough.FollowingPod.awaitStatus;
import static dev.lockstep.readthrough.FollowingPod.awaitValue;
import static dev.lockstep.readthrough.FollowingPod.fill;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.pool.HikariProxyConnection;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Hand-written rules are checked against the statements of each load. */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD) // on MySQL, all followers read the log of the whole server
class VerifiedRulesIT {

    private static final String NAME = "select name from dept where id = %s";
    private static final String PARENT = "select p.name from dept d join dept p on p.id = d.parent_id where d.id = %s";
    private static final AtomicInteger NUMBER = new AtomicInteger();

    @AutoClose
    private static final LocalDatabase SERVER = TestDatabase.newServer();

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private final TestDatabase database = FollowingPod.databaseOn(SERVER, "rules" + NUMBER.incrementAndGet(), """
            create table dept (id int primary key, parent_id int, name varchar(20));
            create table budget (dept_id int primary key, amount int);
            insert into dept values (1, null, 'board'), (2, 1, 'sales'), (3, 1, 'legal');
            insert into budget values (2, 200), (3, 300);
            """);

    @AutoClose
    private final FollowingPod pod = new FollowingPod(redis.uri(), database.url);

    VerifiedRulesIT() {
        FollowingPod.publish(database, "dept, budget");
    }

    @Test
    void aLoadThatContradictsItsRowRuleFollowsTheWholeTableInAllPods() throws SQLException {
        ReadThrough<String, String> parents = pod.following("parents", "dept(id)", PARENT);
        assertThat(fill(parents, "2")).isEqualTo("board");

        try (FollowingPod other = new FollowingPod(redis.uri(), database.url)) {
            ReadThrough<String, String> second = other.following("parents", "dept(id)", PARENT);
            assertThat(second.peek("2").isFound()).isTrue();

            database.run("update dept set name = 'council' where id = 1");

            awaitValue(second, "2", "council");
            awaitValue(parents, "2", "council");
        }
        assertThat(parents.plans()).containsValue("based on its SQL statements, follows any change to dept");
    }

    @Test
    void aJoinByTheRulesColumnsKeepsItsRowsAndItsFormat() throws SQLException {
        ReadThrough<String, String> amounts = pod.following(
                "amounts",
                "dept(id), budget(dept_id)",
                "select amount from dept d left join budget b on b.dept_id = d.id where d.id = %s");
        amounts.getAll(List.of("1", "3"));
        fill(amounts, "2");
        fill(amounts, "3");

        database.run("update budget set amount = 201 where dept_id = 2");

        awaitValue(amounts, "2", "201");
        assertThat(amounts.peek("3").isFound()).isTrue();
        assertThat(amounts.plans()).isEmpty();
        assertThat(pod.redis.primary().sync().get("amounts:~v2:3"))
                .endsWith("=300")
                .doesNotContain("(");
    }

    @Test
    void aTableThatTheRulesLeaveOutChangesNothing() throws SQLException {
        ReadThrough<String, String> amounts = pod.cache(
                "amounts",
                "select amount from dept d, budget b where b.dept_id = d.id and d.id = %s",
                TEXT.follow("dept(id)", Duration.ofSeconds(2)));
        ReadThrough<String, String> bounded =
                pod.cache("bounded", "select 1 + %s", TEXT.follow("auto", Duration.ofSeconds(2)));
        awaitNewProof(amounts);
        fill(amounts, "2");
        fill(bounded, "2");

        database.run("update budget set amount = 201", "update dept set name = 'law' where id = 3");
        await().atMost(PATIENCE).until(() -> !bounded.peek("2").isFound());

        assertThat(amounts.get("2")).isEqualTo("200");
    }

    @Test
    void statementsGiveARuleToAMethodForWhichNoneWasPresumed() throws SQLException {
        ReadThrough<String, String> names =
                pod.following("names", "dept(id)", NAME).followedBy(List.of());
        List.of("1", "2", "3").forEach(id -> fill(names, id));

        database.run("update dept set name = 'law' where id = 3");

        awaitValue(names, "3", "law");
        assertThat(names.peek("2").isFound()).isTrue();
        assertThat(names.plans()).containsValue("based on its SQL statements, follows dept(id)");
    }

    @Test
    void aLoaderMayStillCastItsConnectionToAClass() throws SQLException {
        ReadThrough<String, String> names = pod.caches.cache(
                "names",
                (connection, id) -> Sql.queryString((HikariProxyConnection) connection, NAME.formatted(id)),
                TEXT.follow("dept(id)", LONG_BOUND));
        awaitStatus(names, FollowStatus::isProven);

        assertThat(fill(names, "2")).isEqualTo("sales");
    }
}
