package dev.lockstep.spring.internal.database.follow;

import dev.lockstep.readthrough.FollowRule;
import dev.lockstep.spring.internal.cache.common.BeanMethod;
import dev.lockstep.spring.internal.database.follow.RuleMatcher.MethodKey;
import java.lang.reflect.Method;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.interceptor.CacheInterceptor;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.cache.interceptor.CacheableOperation;
import org.springframework.cache.interceptor.SimpleKeyGenerator;
import org.springframework.util.PatternMatchUtils;

/**
 * Knows which follow rules apply to each {@code @Cacheable} method of a cache. With the rule {@code product(id)}, a changed row evicts only
 * its own key of {@code findById(id)}. A method to which no rule of a table applies loses all its values at any change of that table.
 *
 * <p>{@link RuleMatcher} compares each method with all others, so registering a method reassigns all rules. Thread-safe.
 */
public final class FollowedMethods {

    /**
     * @param rulesByGlob by the pattern of each key with fixed text, such as {@code sku:*}, for keys that are passed to the cache directly
     * @param rulesByCall remembers the answers of {@link #rulesFor}
     */
    private record Assignment(
            Map<Method, List<FollowRule>> rulesByMethod,
            Map<String, List<FollowRule>> rulesByGlob,
            Map<BeanMethod, List<FollowRule>> rulesByCall) {}

    /** The columns of the tables that match a name or pattern. */
    public interface Catalog {
        Set<String> columnsOf(String table) throws SQLException;
    }

    private final List<FollowRule> rules;
    private final Predicate<String> isOwnCache;
    private final Supplier<@Nullable CacheInterceptor> interceptor;
    private final Map<Method, Set<MethodKey>> keysByMethod = new HashMap<>();
    private Map<String, Set<String>> columnsByTable = Map.of();
    private volatile Assignment assignment = new Assignment(Map.of(), Map.of(), new ConcurrentHashMap<>());

    public FollowedMethods(
            List<FollowRule> rules, Predicate<String> isOwnCache, Supplier<@Nullable CacheInterceptor> interceptor) {
        this.rules = rules;
        this.isOwnCache = isOwnCache;
        this.interceptor = interceptor;
    }

    /** Reads the columns of the rules' tables, which {@link RuleMatcher} needs. Call it before the cache is first read. */
    public void readColumns(Catalog database) throws SQLException {
        Map<String, Set<String>> columns = new HashMap<>();
        for (String table : rules.stream().map(FollowRule::table).distinct().toList()) {
            columns.put(table, database.columnsOf(table));
        }
        synchronized (this) {
            columnsByTable = columns;
            assignment = assignRules();
        }
    }

    /** @param caller null if the application uses the cache directly */
    public List<FollowRule> rulesFor(@Nullable BeanMethod caller, String keyText) {
        if (hasPlaceholderId(keyText)) {
            return List.of();
        }
        if (caller == null) {
            return rulesForText(keyText);
        }
        List<FollowRule> known = assignment.rulesByCall.get(caller);
        return known == null ? onFirstCall(caller) : known;
    }

    /** Applications pass 0 or -1 for "all" or "the default", and then read rows that the key does not name. */
    static boolean hasPlaceholderId(String keyText) {
        return containsNumber(keyText, "0") || containsNumber(keyText, "-1");
    }

    /** Not a regular expression, since this also runs for each hit of a near cache. */
    private static boolean containsNumber(String text, String number) {
        for (int i = text.indexOf(number); i >= 0; i = text.indexOf(number, i + 1)) {
            if (isDelimiter(text, i - 1) && isDelimiter(text, i + number.length())) {
                return true;
            }
        }
        return false;
    }

    private static boolean isDelimiter(String text, int index) {
        if (index < 0 || index == text.length()) {
            return true;
        }
        char c = text.charAt(index);
        boolean isAscii = c <= 127;
        return !isAscii || !(Character.isLetterOrDigit(c) || c == '.');
    }

    /** Without a method, all rules apply, unless the key looks like that of a method with fewer. */
    private List<FollowRule> rulesForText(String keyText) {
        List<FollowRule> common = rules;
        for (Map.Entry<String, List<FollowRule>> entry : assignment.rulesByGlob.entrySet()) {
            if (PatternMatchUtils.simpleMatch(entry.getKey(), keyText)) {
                common = intersection(common, entry.getValue());
            }
        }
        return common;
    }

    /** Registers the caller and the other methods of its bean, which the startup may have missed, as it does for a lazy bean. */
    private List<FollowRule> onFirstCall(BeanMethod caller) {
        List<CacheOperation> operations = cacheableOperations(caller);
        // If a resolver or a manager has chosen this cache under another name, take the annotations with that name.
        Predicate<CacheOperation> fillsOwnCache = operations.stream().anyMatch(this::namesOwnCache)
                ? this::namesOwnCache
                : operation -> operations.stream()
                        .anyMatch(called -> called.getCacheNames().equals(operation.getCacheNames()));
        Stream<BeanMethod> methods = Stream.concat(Stream.of(caller), BeanMethod.allOf(caller.beanClass()));
        Assignment updated = register(methods, fillsOwnCache);
        List<FollowRule> applicable = updated.rulesByMethod.getOrDefault(caller.implementation(), List.of());
        updated.rulesByCall.put(caller, applicable);
        return applicable;
    }

    public void register(Stream<BeanMethod> methods) {
        register(methods, this::namesOwnCache);
    }

    private Assignment register(Stream<BeanMethod> methods, Predicate<CacheOperation> filter) {
        // Outside of the lock, since this may create beans.
        List<Map.Entry<Method, MethodKey>> keys = methods.flatMap(method -> cacheableOperations(method).stream()
                        .filter(filter)
                        .map(operation ->
                                Map.entry(method.implementation(), keyOf(method.implementation(), operation))))
                .toList();
        synchronized (this) {
            boolean changed = false;
            for (Map.Entry<Method, MethodKey> key : keys) {
                changed |= keysByMethod
                        .computeIfAbsent(key.getKey(), any -> new HashSet<>())
                        .add(key.getValue());
            }
            if (changed) {
                assignment = assignRules();
            }
            return assignment;
        }
    }

    private boolean namesOwnCache(CacheOperation operation) {
        return operation.getCacheNames().stream().anyMatch(isOwnCache);
    }

    private List<CacheOperation> cacheableOperations(BeanMethod method) {
        CacheInterceptor caching = interceptor.get();
        return method.operations(caching == null ? null : caching.getCacheOperationSource())
                .filter(CacheableOperation.class::isInstance)
                .toList();
    }

    private MethodKey keyOf(Method method, CacheOperation operation) {
        KeyShapeParser parser = new KeyShapeParser(method);
        if (!operation.getKey().isBlank()) {
            return new MethodKey(method.getName(), parser.parse(operation.getKey()), parser.parameterNames());
        }
        boolean hasDefaultGenerator = operation.getKeyGenerator().isEmpty()
                && Objects.requireNonNull(interceptor.get()).getKeyGenerator().getClass() == SimpleKeyGenerator.class;
        KeyShape shape = hasDefaultGenerator ? parser.defaultKey() : null; // a custom generator's key is unknown
        return new MethodKey(method.getName(), shape, parser.parameterNames());
    }

    private Assignment assignRules() {
        RuleMatcher matcher = new RuleMatcher(
                rules, keysByMethod.values().stream().flatMap(Set::stream).toList(), columnsByTable);
        Assignment next = new Assignment(new HashMap<>(), new HashMap<>(), new ConcurrentHashMap<>());
        keysByMethod.forEach((method, keys) -> {
            // A rule must apply to all annotations of a method, since a call does not reveal which one built its key.
            List<FollowRule> applicable = List.copyOf(rules.stream()
                    .filter(rule -> keys.stream().allMatch(key -> matcher.applies(rule, key)))
                    .toList());
            next.rulesByMethod.put(method, applicable);
            for (MethodKey key : keys) {
                KeyShape shape = key.shape();
                if (shape != null && shape.hasText()) {
                    next.rulesByGlob.merge(shape.toGlob(), applicable, FollowedMethods::intersection);
                }
            }
        });
        return next;
    }

    private static List<FollowRule> intersection(List<FollowRule> first, List<FollowRule> second) {
        return first.stream().filter(second::contains).toList();
    }

    /** Such as {@code Prices.of(int)}. */
    public static String nameOf(Method method) {
        return method.getDeclaringClass().getSimpleName() + "." + method.getName()
                + Stream.of(method.getParameterTypes())
                        .map(Class::getSimpleName)
                        .collect(Collectors.joining(", ", "(", ")"));
    }

    /** What evicts the values of each method, for the configuration report. */
    public Map<String, String> describe() {
        Map<String, String> descriptions = new TreeMap<>();
        assignment.rulesByMethod.forEach((method, applicable) -> {
            Stream<String> wholeTables = rules.stream()
                    .map(FollowRule::table)
                    .distinct()
                    .filter(table ->
                            applicable.stream().noneMatch(rule -> rule.table().equals(table)))
                    .map(table -> "any change to " + table);
            descriptions.put(
                    nameOf(method),
                    Stream.concat(applicable.stream().map(FollowRule::text), wholeTables)
                            .collect(Collectors.joining(" and ", "follows ", "")));
        });
        return descriptions;
    }
}
