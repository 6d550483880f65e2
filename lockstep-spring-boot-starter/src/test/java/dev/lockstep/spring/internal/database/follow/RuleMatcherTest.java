package dev.lockstep.spring.internal.database.follow;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.FollowRule;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.BeanUtils;

class RuleMatcherTest {
    record Line(long shopId, String sku) {}

    static int find(long shopId, String sku, String term, String email, String code, Line line, List<String> skus) {
        return 0;
    }

    private static RuleMatcher.MethodKey key(String expression) {
        return new RuleMatcher.MethodKey(
                "find",
                new KeyShapeParser(BeanUtils.findDeclaredMethodWithMinimalParameters(RuleMatcherTest.class, "find"))
                        .parse(expression),
                List.of());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '~', textBlock = """
        t(sku)                  | #sku                                |                 | true
        t(sku)                  | #p1                                 | #term           | true
        t(sku)                  | #root.args[1]                       | #term           | true
        t(sku)                  | #a5.sku                             | #term           | true
        t(sku)                  | #line?.sku()                        | #term           | true
        t(sku)                  | #code                               |                 | true
        t(sku)                  | #code                               | #email          | false
        t(sku)                  | #code                               | #term           | true
        t(sku)                  | #term                               |                 | false
        t(sku)                  | #email                              | #code.trim()    | false
        t(sku)                  | #email                              | #sku            | false
        t(sku)                  | #email                              | 'sku:' + #sku   | false
        t(sku), t(shop_id)      | #shopId                             |                 | false
        t(sku)                  | 'sku:' + #sku                       |                 | false
        t(sku)                  | 'all'                               |                 | false
        t(sku)                  | #sku.toLowerCase()                  |                 | false
        t(sku)                  | #line.hashCode()                    |                 | false
        t(sku)                  | #sku ?: 'all'                       |                 | false
        t(sku)                  | #skus.toString()                    |                 | false
        t(sku)                  | #sku +                              |                 | false
        t(shop_id)              | #shopId + 1                         |                 | false
        t(shop_id)              | #shopId.toString()                  |                 | true
        t('sku:' + sku)         | 'sku' + ':'.concat(#sku)            |                 | true
        t('find/' + sku)        | #root.methodName + '/' + #sku       |                 | true
        t('&' + sku)            | T(org.springframework.beans.factory.BeanFactory).FACTORY_BEAN_PREFIX + #sku | | true
        t(shop_id + ':' + sku)  | #shopId + ':' + #sku                |                 | true
        t(shop_id + ':' + sku)  | #sku + ':' + #shopId                |                 | false
        t(shop_id, sku)         | {#shopId, #code}                    |                 | true
        t(shop_id, sku)         | {#shopId, #email}                   | #line           | false
        t(shop_id, sku)         | {#email, #code}                     |                 | false
        t(shop_id, sku)         | #line                               |                 | true
        """)
    void theFirstRuleApplies(String text, String expression, String otherExpression, boolean expected) {
        List<FollowRule> rules = FollowRule.parse(text);
        RuleMatcher matcher = new RuleMatcher(
                rules,
                Stream.of(expression, otherExpression)
                        .filter(Objects::nonNull)
                        .map(RuleMatcherTest::key)
                        .toList(),
                Map.of());
        assertThat(matcher.applies(rules.get(0), key(expression))).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "load, productId, true",
        "load, product.id, true",
        "load, category.id, false",
        "findByCategoryId, id, false",
        "findByIdGreaterThan, id, false",
        "searchById, id, false"
    })
    void besideFindById(String method, String variable, boolean expected) {
        List<FollowRule> rules = FollowRule.parse("product(id)");
        var key = new RuleMatcher.MethodKey(method, KeyShape.variable(variable), List.of());
        var byId = new RuleMatcher.MethodKey("findById", KeyShape.variable("id"), List.of());
        assertThat(new RuleMatcher(rules, List.of(key, byId), Map.of()).applies(rules.get(0), key))
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        product(shop_id, id)           | find              | id shopId  | false
        product(shop_id, sku)          | findByShopIdOrSku | shopId sku | false
        product(shop_id), product(id)  | find              | id         | false
        offer(product_id), product(id) | find              | id         | true
        product(id)                    | findByShopId      | shopId     | false
        shop(id), product(id)          | joined            | productId  | false
        product(sku)                   | find              | skus       | false
        product(sku), product(id)      | findById          | s          | false
        product(sku)                   | getByKind         | kind       | false
        area(parent_id)                | listByPid         | pid        | true
        permission(permission_id)      | listByPid         | pid        | false
        product(sku)                   | getBySku          | code       | true
        categories(id)                 | find              | categoryId | true
        sys_config(config_key)         | find              | key        | true
        """)
    void aloneInItsCache(String text, String method, String arguments, boolean expected) {
        List<FollowRule> rules = FollowRule.parse(text);
        List<String> names = List.of(arguments.split(" ", -1));
        var key = new RuleMatcher.MethodKey(
                method, names.size() == 1 ? KeyShape.variable(arguments) : KeyShape.tuple(names), names);
        assertThat(new RuleMatcher(rules, List.of(key), Map.of()).applies(rules.get(0), key))
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "id, true",
        "orderItemId, true",
        "orderId, false",
        "order.id, false",
        "itemId, false",
        "code, false",
        "number, true"
    })
    void theNameOfAnotherColumnNeverGetsTheRule(String variable, boolean expected) {
        List<FollowRule> rules = FollowRule.parse("order_item(id)");
        var key = new RuleMatcher.MethodKey("find", KeyShape.variable(variable), List.of());
        var columns = Map.of("order_item", Set.of("ID", "ORDER_ID", "ITEM_ID", "CODE"));
        assertThat(new RuleMatcher(rules, List.of(key), columns).applies(rules.get(0), key))
                .isEqualTo(expected);
    }
}
