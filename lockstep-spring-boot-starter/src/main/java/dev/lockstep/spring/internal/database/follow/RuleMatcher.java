package dev.lockstep.spring.internal.database.follow;

import dev.lockstep.readthrough.FollowRule;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.util.StringUtils;

/**
 * Guesses from names whether a method's cache key holds the columns of a follow rule, such as {@code product(sku)}. The key must have the
 * rule's shape. That is not enough, since {@code search(term)} has the same shape as {@code findBySku(sku)}. So the rule applies to a
 * method whose key variables are named like the rule's columns. It also applies to a <em>candidate</em>, such as {@code find(code)}, unless
 * the cache has a rival: a method with other variables that may hold the columns. In doubt no rule applies, which only costs hits.
 *
 * @param allKeys those of all methods that fill the cache
 * @param columnsByTable all columns of the rules' tables
 */
record RuleMatcher(List<FollowRule> rules, Collection<MethodKey> allKeys, Map<String, Set<String>> columnsByTable) {

    /** What a method selects by: {@code Sku} in {@code findBySku}. */
    private static final Pattern CRITERION = Pattern.compile("By([A-Z].*)");

    /** The name of a method that does not select by equality, such as {@code findByPriceGreaterThan}. */
    private static final Pattern SEARCH_METHOD = Pattern.compile(
            "^search|By.*(Like|Contain(s|ing)|(Start|End)(s|ing)With|Between|Than|Before|After|Not|Or|In|Regex|IgnoreCase)(?![a-z])");

    /** The ID of something else, a plural, or the argument of a page or a search. */
    private static final Pattern OTHER_MEANING = Pattern.compile(
            ".+(Id|ID|[._]id|s)|(?i)page(No|Num|Number|Index|Size)?|size|limit|offset|count|term|query|q|keyword|prefix|pattern|search.*");

    private static final Map<String, String> ABBREVIATIONS = Map.of("Pid", "parentid", "Uid", "userid");

    /** @param shape null if it is not understood */
    record MethodKey(String methodName, @Nullable KeyShape shape, List<String> parameterNames) {
        /** The argument of {@code findByCategoryId(id)} counts as {@code categoryId}. */
        List<String> variables() {
            List<String> names = shape == null ? List.of() : shape.variables();
            Matcher criterion = CRITERION.matcher(methodName);
            boolean isQualified = names.size() == 1
                    && criterion.find()
                    && (names.get(0).length() == 1
                            || normalize(criterion.group(1)).endsWith(normalize(names.get(0))));
            return isQualified ? List.of(StringUtils.uncapitalize(criterion.group(1))) : names;
        }

        /** Whether the key has the rule's shape. A search does not count, unless fixed text in its key ties it to the rule. */
        boolean fits(FollowRule rule) {
            return shape != null
                    && shape.fits(rule)
                    && (shape.hasText() || !SEARCH_METHOD.matcher(methodName).find());
        }
    }

    boolean applies(FollowRule rule, MethodKey key) {
        if (namesOtherColumn(rule, key)) {
            return false;
        }
        if (key.fits(rule) && unmatchedVariables(rule, key).isEmpty()) {
            return true;
        }
        return isCandidate(rule, key) && allKeys.stream().noneMatch(other -> isRival(rule, key, other));
    }

    private boolean isRival(FollowRule rule, MethodKey key, MethodKey other) {
        return !other.variables().equals(key.variables())
                && (other.shape() == null || isCandidate(rule, other) || mentionsAllColumns(rule, other));
    }

    /** Whether a variable, such as {@code orderId}, names another column of the table than the one at its place in the rule. */
    private boolean namesOtherColumn(FollowRule rule, MethodKey key) {
        Set<String> columns = columnsByTable.getOrDefault(rule.table(), Set.of());
        List<String> variables = key.variables();
        return key.fits(rule)
                && IntStream.range(0, variables.size())
                        .filter(i -> !rule.columns().get(i).equals("*"))
                        .anyMatch(i ->
                                !namesExactly(variables.get(i), rule.columns().get(i))
                                        && columns.stream().anyMatch(column -> namesExactly(variables.get(i), column)));
    }

    /** Whether a key may hold the rule's columns, at most one of them under another name, which suggests no other meaning. */
    private boolean isCandidate(FollowRule rule, MethodKey key) {
        if (!key.fits(rule) || selectsByOtherColumn(rule, key)) {
            return false;
        }
        List<String> unmatched = unmatchedVariables(rule, key);
        return unmatched.size() <= 1
                && unmatched.stream()
                        .noneMatch(variable ->
                                OTHER_MEANING.matcher(variable).matches() || namesRuleColumn(variable, rule.table()));
    }

    /** Whether the method's name contradicts the rule, as {@code getByKind} does for {@code product(sku)}. */
    private boolean selectsByOtherColumn(FollowRule rule, MethodKey key) {
        Matcher criterion = CRITERION.matcher(key.methodName());
        return rule.columns().size() == 1
                && criterion.find()
                && !criterion.group(1).matches("(Primary)?Key|Id")
                && !normalize(rule.columns().get(0)).equals(ABBREVIATIONS.get(criterion.group(1)))
                && !isNamedLike(criterion.group(1), rule.columns().get(0), rule.table());
    }

    private List<String> unmatchedVariables(FollowRule rule, MethodKey key) {
        List<String> variables = key.variables();
        return IntStream.range(0, variables.size())
                .filter(i -> !isNamedLike(variables.get(i), rule.columns().get(i), rule.table()))
                .mapToObj(variables::get)
                .toList();
    }

    private boolean mentionsAllColumns(FollowRule rule, MethodKey key) {
        return rule.columns().stream()
                .allMatch(column -> Stream.concat(key.variables().stream(), key.parameterNames().stream())
                        .anyMatch(name -> isNamedLike(name, column, rule.table())));
    }

    /** The loosest test: {@link #isNameOfColumn}, or a last word ({@code key} for {@code config_key}) that is no other rule column. */
    private boolean isNamedLike(String variable, String column, String table) {
        return isNameOfColumn(variable, column, table)
                || (column.toLowerCase(Locale.ROOT).endsWith("_" + normalize(variable))
                        && !namesRuleColumn(variable, table));
    }

    private boolean namesRuleColumn(String variable, String table) {
        return rules.stream()
                .filter(rule -> rule.table().equalsIgnoreCase(table))
                .flatMap(rule -> rule.columns().stream())
                .anyMatch(column -> isNameOfColumn(variable, column, table));
    }

    /** {@link #namesExactly}, or the column's name after a part of the table's name: {@code productId} for {@code product(id)}. */
    private static boolean isNameOfColumn(String variable, String column, String table) {
        if (column.equals("*")) { // stands for the name that a pattern of schemas or tables has matched
            return variable.matches("(?i).*(tenant|schema|shard).*");
        }
        String name = nameOf(variable);
        String columnName = normalize(column);
        String singularTable = normalize(table).replaceFirst("ies$", "y");
        return namesExactly(variable, column)
                || (name.endsWith(columnName)
                        && singularTable.contains(name.substring(0, name.length() - columnName.length())));
    }

    /** The strictest test. For the column {@code shop_id}, it accepts {@code shopId}, {@code shop.id} and {@code shop}. */
    private static boolean namesExactly(String variable, String column) {
        String name = nameOf(variable);
        return normalize(column).equals(name) || normalize(column).equals(name + "id");
    }

    private static String nameOf(String variable) {
        String path = variable.replaceFirst("\\.id$", "Id"); // an ID says nothing without its owner
        return normalize(path.substring(path.lastIndexOf('.') + 1));
    }

    private static String normalize(String name) {
        return name.replace("_", "").toLowerCase(Locale.ROOT);
    }
}
