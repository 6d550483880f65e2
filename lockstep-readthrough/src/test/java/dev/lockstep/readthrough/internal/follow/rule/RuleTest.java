package dev.lockstep.readthrough.internal.follow.rule;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RuleTest {

    @Test
    void messagesCallAnEntryOfTheTableListAsItWasWritten() {
        assertThat(Rule.parseTables("product, dict(code)"))
                .extracting(Rule::subject)
                .containsExactly(
                        "The entry product of the followed tables", "The entry dict(code) of the followed tables");
        assertThat(Rule.parse("product(*)").get(0).subject()).isEqualTo("The follow rule product(*)");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '=', quoteCharacter = '~', textBlock = """
            product(id)                          = [product(id)]
            ~ offer ( product_id ) ,currency(*),~ = [offer(product_id), currency(*)]
            shop . `a``b`("x,y")                 = [shop."a`b"("x,y")]
            stock(shop_id,sku)                   = [stock(shop_id, sku)]
            t('it''s, ('+a+'' + ')'), u(a+b)     = [t('it''s, (' + a + ')'), u(a+b)]
            s_*.t(*+':t::'|a,b)                  = [s_*.t(* + ':t::' | a, b)]
            """)
    void readsRulesHoweverTheyAreSpaced(String text, String read) {
        assertThat(Rule.parse(text)).hasToString(read);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "product",
                "product()",
                "product(a,)",
                "t('a' + b, c)",
                "t(a + 'b)",
                "t(a | b | c)",
                "a(id) b(id)",
                "a.b.c(id)",
                "\"open(id)"
            })
    void refusesAnyOtherForm(String text) {
        assertThatThrownBy(() -> Rule.parse(text)).hasMessageContaining("Expected table(column) or table(*)");
    }

    @Test
    void aNameInAnotherCaseCountsOnlyIfOneFits() {
        assertThat(SqlIdentifier.parse("Order").resolveAmong(List.of("order", "Order"), true))
                .isEqualTo("order");
        assertThat(SqlIdentifier.parse("Order").resolveAmong(List.of("order", "Order"), false))
                .isEqualTo("Order");
        assertThat(SqlIdentifier.parse("order").resolveAmong(List.of("Order"), true))
                .isEqualTo("Order");
        assertThat(SqlIdentifier.parse("\"order\"").resolveAmong(List.of("Order"), true))
                .isNull();
        assertThat(SqlIdentifier.parse("order").resolveAmong(List.of("Order", "ORDER"), false))
                .isNull();
    }
}
