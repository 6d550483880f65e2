package dev.lockstep.readthrough.internal.follow.rule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.readthrough.TestDatabase;
import dev.lockstep.readthrough.internal.follow.log.Row;
import dev.lockstep.readthrough.internal.follow.mysql.MysqlTypes;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Characters that the server compares as equal must have the same canonical form. */
@Tag("full")
class CollationsIT {
    @Test
    void everyFoldedCollationAgrees() throws SQLException {
        assumeThat(TestDatabase.program()).as("MariaDB or MySQL").isNotEmpty();
        try (Connection connection = DriverManager.getConnection(TestDatabase.emptyOnServer())) {
            Row.executeUnprepared(connection, "create table letter (code int, text varchar(3) character set utf8mb4)");
            Row.executeUnprepared(
                    connection,
                    IntStream.range(0, 0xd800)
                            .filter(code -> KeyKind.FOLDED_UNICODE.canonicalize((char) code) != null)
                            .mapToObj(code -> "(" + code + ", _utf16 x'002e%04x002e')".formatted(code))
                            .collect(Collectors.joining(",", "insert into letter values ", ", (0, '..')")));
            String nameColumn = TestDatabase.program().contains("mariadb") ? "full_collation_name" : "collation_name";
            List<String> checked = new ArrayList<>();
            for (Row collation : Row.queryAll(
                    connection,
                    "select character_set_name, " + nameColumn
                            + " from information_schema.collation_character_set_applicability")) {
                KeyKind kind = MysqlTypes.kindOfText(collation.text(1));
                if (kind == KeyKind.FOLDED_ASCII || kind == KeyKind.FOLDED_UNICODE) {
                    checked.add(collation.text(1));
                    for (Row equal : Row.queryAll(
                            connection,
                            "select group_concat(code) from letter where code < %d group by convert(text using %s) collate %s having count(*) > 1"
                                    .formatted(
                                            kind == KeyKind.FOLDED_ASCII ? 128 : 0xd800,
                                            collation.text(0),
                                            collation.text(1)))) {
                        assertThat(Stream.of(equal.text(0).split(",", -1))
                                        .map(code -> kind.canonicalize((char) Integer.parseInt(code)))
                                        .distinct())
                                .as("%s in %s", equal, collation.text(1))
                                .hasSize(1);
                    }
                }
            }
            assertThat(checked)
                    .contains(
                            "utf8mb4_general_ci",
                            "latin1_swedish_ci",
                            "gbk_chinese_ci",
                            Row.queryOne(connection, "select @@collation_server")
                                    .text(0));
        }
    }
}
