package dev.lockstep.spring.database;

import dev.lockstep.readthrough.FollowRule;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.util.StringUtils;

/**
 * Decides which follow rules name the rows that each cached method reads.
 *
 * <p>A rule can apply only if the method's key has its shape. That is not enough, since {@code search(term)} has the same shape as
 * {@code findBySku(sku)}. So the rule goes to the methods whose variables are named like its columns. If no method has such names, it goes to
 * those of the right shape, provided that they agree on their names, and do not look like a search. A method without a rule only loses hits.
 */
final class RuleMatcher {

    private static final Pattern CRITERION = Pattern.compile("By([A-Z].*)");

    /** Includes Spring Data's keywords for comparisons other than equality. */
    private static final Pattern SEARCH_METHOD = Pattern.compile(
            "^search|By.*(Like|Contain(s|ing)|(Start|End)(s|ing)With|Between|Than|Before|After|Not|Regex|IgnoreCase)(?![a-z])");

    private static final Pattern SEARCH_ARGUMENT = Pattern.compile(
            "(?i)page(No|Num|Number|Index|Size)?|size|limit|offset|count|term|query|q|keywords?|prefix|pattern|search.*");

    /** @param shape null if it is not understood */
    record MethodKey(String methodName, @Nullable KeyShape shape, List<String> parameterNames) {
        /** The argument of {@code findByCategoryId(id)} counts as {@code categoryId}. */
        List<String> variables() {
            List<String> names = shape == null ? List.of() : shape.variables();
            Matcher criterion = CRITERION.matcher(methodName);
            return names.size() == 1
                            && criterion.find()
                            && normalize(criterion.group(1)).endsWith(normalize(names.get(0)))
                    ? List.of(StringUtils.uncapitalize(criterion.group(1)))
                    : names;
        }

        boolean fits(FollowRule rule) {
            return shape != null
                    && shape.fits(rule)
                    && (shape.hasText() || !SEARCH_METHOD.matcher(methodName).find());
        }
    }

    private final List<FollowRule> rules;
    private final Collection<MethodKey> allKeys;

    /** @param allKeys those of all methods that fill the cache */
    RuleMatcher(List<FollowRule> rules, Collection<MethodKey> allKeys) {
        this.rules = rules;
        this.allKeys = allKeys;
    }

    boolean applies(FollowRule rule, MethodKey key) {
        if (matchesByName(rule, key)) {
            return true;
        }
        if (!isCandidate(rule, key)) {
            return false;
        }
        return allKeys.stream()
                .noneMatch(other -> !other.variables().equals(key.variables())
                        && (other.shape() == null || isCandidate(rule, other) || hasAllColumns(rule, other)));
    }

    private static boolean matchesByName(FollowRule rule, MethodKey key) {
        return key.fits(rule) && countNamedColumns(rule, key) == rule.columns().size();
    }

    /** Whether a key may hold the rule's columns under other names. Of several variables, at most one may have another name. */
    private boolean isCandidate(FollowRule rule, MethodKey key) {
        return key.fits(rule)
                && countNamedColumns(rule, key) >= rule.columns().size() - 1
                && key.variables().stream().noneMatch(SEARCH_ARGUMENT.asMatchPredicate())
                && rules.stream()
                        .noneMatch(other -> other.table().equalsIgnoreCase(rule.table()) && matchesByName(other, key));
    }

    private static long countNamedColumns(FollowRule rule, MethodKey key) {
        return IntStream.range(0, rule.columns().size())
                .filter(i -> isNamedLike(key.variables().get(i), rule.columns().get(i), rule.table()))
                .count();
    }

    private static boolean hasAllColumns(FollowRule rule, MethodKey key) {
        return rule.columns().stream()
                .allMatch(column -> Stream.concat(key.variables().stream(), key.parameterNames().stream())
                        .anyMatch(name -> isNamedLike(name, column, rule.table())));
    }

    /** For {@code shop_id} it accepts {@code shopId}, {@code shop.id}, {@code shop} and {@code id}; for {@code product.id} also {@code productId}. */
    private static boolean isNamedLike(String variable, String column, String table) {
        if (column.equals("*")) {
            return variable.matches("(?i).*(tenant|schema|shard).*");
        }
        String path = variable.replaceFirst("\\.id$", "Id"); // an ID says nothing without its owner
        String name = normalize(path.substring(path.lastIndexOf('.') + 1));
        String columnName = normalize(column);
        return name.equals(columnName)
                || columnName.equals(name + "id")
                || column.toLowerCase(Locale.ROOT).endsWith("_" + name)
                || (name.endsWith(columnName)
                        && normalize(table).contains(name.substring(0, name.length() - columnName.length())));
    }

    private static String normalize(String name) {
        return name.replace("_", "").toLowerCase(Locale.ROOT);
    }
}
