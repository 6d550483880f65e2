package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.localdatabase.LocalDatabase;
import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.spring.internal.database.DatabaseCaches;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** One failed start prints all that a new server lacks for all caches, and the next start works once that is applied. */
@Tag("full")
@Execution(ExecutionMode.SAME_THREAD) // each test has a server of its own, and restarts it
class FollowedSetUpIT {

    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final boolean ON_MARIADB = TestDatabase.program().contains("mariadb-server");
    private static final String PASSWORD = "s3cret-word";
    private static final String SQL = "Run this as an administrator";

    private static final String[] FOLLOWER = {
        "lockstep.follow.username=follower", "lockstep.follow.password=" + PASSWORD
    };

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    @TempDir
    private Path folder;

    @AutoClose
    private LocalDatabase server;

    /** Starts a server with its vendor's defaults, and a user who may only read and write the application's tables. */
    private void startServer(String... mysqlOptions) throws IOException {
        if (Shop.ON_MYSQL) {
            server = LocalDatabase.of(
                    configurableProgram(), ON_MARIADB ? new String[] {"--skip-log-bin"} : new String[0]);
            if (mysqlOptions.length > 0) {
                restartWith(List.of(mysqlOptions));
            }
        } else {
            server = LocalDatabase.postgresql();
            restartWith(List.of("wal_level = replica"));
        }
        TestDatabase.runAt(server.url(""), "create database shop");
        run(Shop.products());
        run(
                "create table country (id int primary key)",
                "create table seller (id int primary key, country int, foreign key (country) references country (id) on delete cascade)",
                "create table offer (id int primary key, product int not null, seller int not null,"
                        + " twice int generated always as (id * 2) stored, foreign key (seller) references seller (id) on delete cascade)",
                "create table product_tag (product int, tag int)",
                "create table visit (product int)");
        if (Shop.ON_MYSQL) {
            run("create user shop@localhost", "create user follower@localhost identified by '" + PASSWORD + "'");
            for (String table : List.of("product", "country", "seller", "offer", "product_tag")) {
                run("grant select, insert, update, delete on " + table + " to shop@localhost");
            }
        } else {
            run(
                    "create user shop",
                    "create user follower password '" + PASSWORD + "'",
                    "revoke create on schema public from public",
                    "grant select, insert, update, delete on all tables in schema public to shop");
        }
    }

    /** The server's program, with the lines of a file as its last options. */
    private Path configurableProgram() throws IOException {
        Path real = Path.of(TestDatabase.program()).toAbsolutePath();
        Path program = folder.resolve(real.getFileName());
        Files.createSymbolicLink(folder.resolve("root"), real.resolveSibling("root"));
        Path options = Files.createFile(folder.resolve("options"));
        Files.writeString(program, "#!/bin/sh\nexec '" + real + "' \"$@\" $(cat '" + options + "')\n");
        assertThat(program.toFile().setExecutable(true)).isTrue();
        return program;
    }

    private void restartWith(List<String> settings) throws IOException {
        for (String setting : settings) {
            if (Shop.ON_MYSQL) {
                Path options = folder.resolve("options");
                Files.writeString(options, Files.readString(options) + " --" + setting.replace(" = ", "="));
            } else {
                TestDatabase.runAt(server.url(""), "alter system set " + setting);
            }
        }
        server.stop();
        server.start();
    }

    private void run(String... statements) {
        TestDatabase.runAt(server.url("shop"), statements);
    }

    private ConfigurableApplicationContext start(String... more) {
        List<String> properties = new ArrayList<>(List.of(
                "lockstep.follow.bound=10m", // so that only the log can explain a new value
                "lockstep.cache.prices.follow=product(id)",
                "lockstep.cache.tags.follow=product_t*(product)",
                "lockstep.cache.by-product.follow=offer(product)",
                "lockstep.cache.by-seller.follow=offer(seller)"));
        properties.addAll(List.of(more));
        return Shop.start(redis, server.url("shop", "shop"), Shop.class, properties.toArray(String[]::new));
    }

    private String failedStart(String... more) {
        Throwable failure = catchThrowable(() -> start(more).close());
        assertThat(failure).isInstanceOf(IllegalStateException.class).hasMessageNotContaining(PASSWORD);
        assertThat(failure.getMessage().lines()).doesNotHaveDuplicates();
        return failure.getMessage();
    }

    /** The lines below the heading that has this text. */
    private static List<String> block(String report, String heading) {
        return report.lines()
                .dropWhile(line -> !(line.contains(heading) && line.endsWith(":")))
                .skip(1)
                .takeWhile(line -> line.startsWith("    "))
                .map(String::strip)
                .toList();
    }

    /** On MySQL without a default schema. Tables without a primary key take changes after each statement. */
    private void paste(String report, String administrator) {
        assertThat(block(report, SQL)).isNotEmpty();
        for (String statement : block(report, SQL)) {
            TestDatabase.runAt(server.url(Shop.ON_MYSQL ? "" : "shop", administrator), statement);
            run("update product_tag set tag = 1", "delete from product_tag", "delete from visit");
        }
    }

    private void applyAndRestart(String report) throws IOException {
        paste(report, Shop.ON_MYSQL ? "root" : "postgres");
        restartWith(block(report, "[mysqld]"));
    }

    private void assertThatAllCachesFollow(String... more) {
        try (ConfigurableApplicationContext shop = start(more)) {
            shop.getBean(DatabaseCaches.class)
                    .forEach(cache -> await().atMost(PATIENCE)
                            .until(() -> cache.followStatus().orElseThrow(), status -> status.isProven()));
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));
            run("update product set price = 11 where id = 1");
            await().atMost(PATIENCE).until(() -> prices.of(1) == 11);
            prices.change(1, 12);
            assertThat(prices.of(1)).isEqualTo(12);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theApplicationsOwnUser(boolean createsTables) throws IOException {
        startServer();
        String property = "lockstep.database.create-tables=" + createsTables;
        String report = failedStart(property);
        assertThat(report)
                .contains(Shop.ON_MYSQL ? "command denied" : "relation \"lockstep_gate\" does not exist")
                .containsPattern("is not allowed to read the (binlog|change log) \\(.*(Access denied|FATAL)");
        assertThat(block(report, SQL).stream().filter(sql -> sql.startsWith("create unique index")))
                .hasSize(Shop.ON_MYSQL ? 0 : 1);
        applyAndRestart(report);
        assertThatAllCachesFollow(property);
    }

    @Test
    void aSeparateUserWithoutAnyPrivilege() throws IOException {
        startServer();
        applyAndRestart(failedStart(FOLLOWER));
        assertThatAllCachesFollow(FOLLOWER);
    }

    @Test
    void aPrivilegeThatOnlyAnOpenBinlogWouldTest() throws IOException {
        assumeTrue(Shop.ON_MYSQL, "only MySQL and MariaDB have a binlog");
        startServer("skip-log-bin");
        run("grant replication client on *.* to shop@localhost");
        applyAndRestart(failedStart());
        assertThatAllCachesFollow();
    }

    @Test
    void aUserWhomPgHbaAndTheDatabaseKeepOut() throws IOException {
        assumeFalse(Shop.ON_MYSQL, "only PostgreSQL has pg_hba.conf");
        startServer();
        Path rules = Path.of(new JdbcTemplate(new DriverManagerDataSource(server.url("")))
                .queryForObject("show hba_file", String.class));
        Files.writeString(rules, "host all postgres,shop 127.0.0.1/32 trust\n");
        run("revoke connect on database shop from public", "grant connect on database shop to shop");
        run("set password_encryption = 'scram-sha-256'", "alter user follower password '" + PASSWORD + "'");
        restartWith(List.of());

        String report = failedStart(FOLLOWER);
        assertThat(report).contains("no pg_hba.conf entry for host");
        assertThat(block(report, "pg_hba.conf")).containsExactly("host shop follower 127.0.0.1/32 scram-sha-256");
        Files.writeString(
                rules, Files.readString(rules) + block(report, "pg_hba.conf").get(0) + "\n");
        applyAndRestart(report);
        assertThatAllCachesFollow(FOLLOWER);
    }

    @Test
    void aUserWhoDoesNotExistYet() throws IOException {
        startServer();
        run(Shop.ON_MYSQL ? "drop user follower@localhost" : "drop user follower");
        String report = failedStart(FOLLOWER);
        assertThat(report)
                .contains("lockstep.follow.username")
                .contains(Shop.ON_MYSQL ? "Access denied for user 'follower'" : "role \"follower\" does not exist");
        run("create user follower " + (Shop.ON_MYSQL ? "identified by" : "password") + " '" + PASSWORD + "'");
        applyAndRestart(report);
        assertThatAllCachesFollow(FOLLOWER);
    }

    /** A master user who is no superuser runs the SQL. The test does what only Amazon's server does. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void postgresqlOnAmazon(boolean isAurora) throws IOException {
        assumeFalse(Shop.ON_MYSQL);
        startServer();
        run(
                "create role rds_superuser",
                "create role rds_replication",
                "create user master createrole in role rds_superuser",
                "grant rds_replication to master with admin option",
                "alter database shop owner to master",
                "alter schema public owner to master",
                "alter table product owner to master",
                "alter table offer owner to master",
                "alter table product_tag owner to master");
        if (isAurora) {
            run("create function aurora_version() returns text language sql as 'select ''16.4.0'''");
        }
        String report = failedStart();
        assertThat(block(report, isAurora ? "custom DB cluster parameter group" : "custom DB parameter group"))
                .containsExactly("rds.logical_replication = 1");
        assertThat(block(report, SQL)).contains("grant rds_replication to shop;");
        paste(report, "master");
        restartWith(List.of("wal_level = logical"));

        // A member of rds_replication lacks the attribute, so another failure must not be taken for that.
        assertThat(failedStart()).contains("FATAL").doesNotContain("is not allowed to read", SQL);
        run("alter role shop replication");
        assertThatAllCachesFollow();
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql-8.4.5.R2", "oscar-8.0.mysql_aurora.3.08.0"})
    void mysqlOnAmazon(String release) throws IOException {
        assumeTrue(Shop.ON_MYSQL);
        Path installation = Files.createDirectories(folder.resolve("rdsdbbin").resolve(release));
        for (String part : List.of("share", "lib")) {
            Files.createSymbolicLink(
                    installation.resolve(part), folder.resolve("root/usr").resolve(part));
        }
        startServer("basedir = " + installation, "skip-log-bin", "binlog_format = MIXED");
        boolean isAurora = release.contains("aurora");

        String report = failedStart();
        List<String> parameters =
                block(report, isAurora ? "custom DB cluster parameter group" : "custom DB parameter group");
        assertThat(parameters).containsExactly("binlog_format = ROW");
        assertThat(report.contains("backup retention period")).isEqualTo(!isAurora);
        assertThat(report).doesNotContain("[mysqld]", "set global", "set persist");
        paste(report, "root");
        restartWith(Stream.concat(Stream.of("log_bin"), parameters.stream()).collect(Collectors.toList()));
        assertThatAllCachesFollow();
    }
}
