package dev.lockstep.readthrough.internal.follow.mysql;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StatementEffectTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '~', textBlock = """
            BEGIN                                              | HARMLESS
            GRANT SELECT ON product TO somebody                | HARMLESS
            INSERT INTO mysql.rds_heartbeat2(id) VALUES (1)    | HARMLESS
            create table report as select * from product       | HARMLESS
            create or replace table product (id int)           | CHANGES_TABLE
            /* migration */ alter table product_log add x int  | HARMLESS
            /* migration */ ALTER TABLE shop.`Product` ADD x   | CHANGES_TABLE
            /*!40000 ALTER TABLE product DISABLE KEYS */       | CHANGES_TABLE
            SET STATEMENT lock_wait_timeout=1 FOR DROP TABLE product | CHANGES_TABLE
            alter table other add product int                  | HARMLESS
            alter table other add x int, rename to product     | CHANGES_TABLE
            DROP DATABASE shop                                 | CHANGES_TABLE
            update other set x = 1                             | CHANGES_ROWS
            XA COMMIT X'78'                                    | CHANGES_ROWS
            SELECT shop.reprice()                              | CHANGES_ROWS
            """)
    void decides(String sql, StatementEffect meaning) {
        assertThat(StatementEffect.of(sql, StatementEffect.namePattern(List.of("product"))))
                .isEqualTo(meaning);
    }

    @Test
    void anyDdlMayNameATableThatHasSeveralSpellings() {
        assertThat(StatementEffect.of("drop table ??", StatementEffect.namePattern(List.of("商品"))))
                .isEqualTo(StatementEffect.CHANGES_TABLE);
    }

    @Test
    void skipsCommentsOfEveryKindAndLength() {
        for (String comment :
                List.of("-- v2\n", "# v2\n", "/* " + "x".repeat(50_000) + " */", "-- v2\n".repeat(10_000))) {
            Pattern product = StatementEffect.namePattern(List.of("product"));
            assertThat(StatementEffect.of(comment + "create table other (id int)", product))
                    .isEqualTo(StatementEffect.HARMLESS);
            assertThat(StatementEffect.of(comment + "update other set x = 1", product))
                    .isEqualTo(StatementEffect.CHANGES_ROWS);
        }
    }
}
