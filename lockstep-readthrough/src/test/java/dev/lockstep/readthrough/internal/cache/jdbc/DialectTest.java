package dev.lockstep.readthrough.internal.cache.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.TestDatabase;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Which databases are known by what they say of themselves, and the form of their migrations. */
class DialectTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            PostgreSQL | 14.22 on x86_64-pc-linux-gnu, compiled by gcc | POSTGRESQL
            PostgreSQL | 18.6 (Debian 18.6-3)                          | POSTGRESQL
            MySQL      | 9.7.4-2                                       | MYSQL
            MySQL      | 8.0.36-28                                     | MYSQL
            MariaDB    | 10.11.18-MariaDB-0+deb12u1                    | MARIADB
            MySQL      | 5.5.5-10.11.18-MariaDB-0+deb12u1              | MARIADB
            MariaDB    | 11.8.9                                        | MARIADB
            H2         | 2.4.240 (2025-09-22)                          | H2
            """)
    void itIsKnownByItsNameAndVersion(String product, String version, Dialect expected) throws Exception {
        assertThat(Dialect.forProduct(product, version)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            MySQL      | 5.7.44                           | Expected MySQL 8.0.1 or newer
            MariaDB    | 10.5.23-MariaDB                  | Expected MariaDB 10.6 or newer
            H2         | 2.3.232 (2024-08-11)             | Expected H2 2.4.240 or newer
            PostgreSQL | 9.2.4 (openGauss 5.0.0)          | Expected PostgreSQL 9.5 or newer
            """)
    void anOldOneIsRefused(String product, String version, String expected) {
        assertThatThrownBy(() -> Dialect.forProduct(product, version))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll(
                        "Unsupported database version: " + product + " " + version, expected, "Upgrade the database");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            Oracle     | Oracle Database 19c Enterprise Edition
            PostgreSQL | CockroachDB CCL v25.1.0 (x86_64-pc-linux-gnu)
            PostgreSQL | 11.2-YB-2.20.1.3-b0 on x86_64-pc-linux-gnu
            MySQL      | 8.0.11-TiDB-v8.5.0
            """)
    void anotherOneIsRefusedByItsName(String product, String version) {
        assertThatThrownBy(() -> Dialect.forProduct(product, version))
                .isInstanceOf(DatabaseException.class)
                .hasMessageContainingAll(
                        "Unsupported database: " + product + " " + version,
                        "PostgreSQL 9.5, MySQL 8.0.1, MariaDB 10.6, H2 2.4.240",
                        "Keep the cached tables in a supported database");
    }

    /** Tools cut scripts at semicolons, and some take the quotes of comments for those of texts. */
    @ParameterizedTest
    @EnumSource
    void migrationsAreCutEverywhereInTheSameWay(Dialect database) {
        assertThat(database.migration().lines().filter(line -> line.startsWith("--")))
                .isNotEmpty()
                .noneMatch(line -> line.matches("--\\S.*|.*[;'\"`$].*"));
        assertThat(database.migration()).matches("\\p{ASCII}+;[^;]*\n");
        assertThat(TestDatabase.statements(database.migration()))
                .allMatch(sql -> sql.matches("(?s)(create|insert|merge) .*"))
                .noneMatch(sql -> sql.contains("--"));
    }

    /** Programs in other languages have to find the same. */
    @Test
    void aKeysLockIsItsCrc32() {
        assertThat(WriterLocks.lockIdOf("123456789".getBytes(StandardCharsets.UTF_8)))
                .isEqualTo((int) (0xCBF43926L % 1024));
    }
}
