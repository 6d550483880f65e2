package dev.lockstep.spring.internal.support.report;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import dev.lockstep.spring.internal.cache.LockstepCacheProperties;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties;
import dev.lockstep.spring.internal.support.ForeignVariableBindHandler;
import dev.lockstep.topology.internal.Spelling;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.ConfigurationPropertyState;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Finds misspelt {@code lockstep.*} properties, which Spring Boot would silently ignore, and suggests corrections. */
public record UnboundProperties(ListableBeanFactory beans, Environment environment) {

    private static final String PREFIX = "lockstep";

    /**
     * Matches a setting of one cache. For {@code lockstep.cache.prices.strict}, the groups are {@code lockstep.cache.prices}, {@code cache}
     * and {@code strict}.
     */
    private static final Pattern CACHE_SETTING =
            Pattern.compile("(lockstep\\.(cache|near-?cache)(?:\\.[^.]+|\\[.+]))\\.([^.]+)");

    /**
     * Matches a cache name that needs brackets but has none, as in {@code lockstep.cache.role:*.database}. Outside brackets, Spring Boot
     * keeps only letters, digits, dashes and underscores. The groups are the prefix, the cache name and the setting.
     */
    private static final Pattern UNBRACKETED_NAME = Pattern.compile(
            "(lockstep\\.(?:cache|near-?[cC]ache))\\.([^\\[]*[^\\w.\\[-][^\\[]*)(\\.[\\w-]+(?:\\[\\d+])?)");

    private static final String NO_DATABASE_CACHE =
            "It applies only to caches backed by a SQL database, and none is configured. Set"
                    + " lockstep.cache.NAME.database (put NAME in brackets if it contains a dot, colon or asterisk)";
    private static final String NO_CACHING = "LockstepCacheAutoConfiguration is excluded";

    /** Groups that are bound only if their auto-configuration applies, with the reason why it did not. */
    private static final Map<String, String> CONDITIONAL_GROUPS = Map.of(
            "cache", NO_DATABASE_CACHE, "database", NO_DATABASE_CACHE, "near-cache", NO_CACHING, "caching", NO_CACHING);

    /** Maps each property or environment variable that is not bound as written to advice on how to correct it. */
    public Map<String, String> report() {
        Map<String, String> report = new TreeMap<>();
        find().forEach(name -> report.put(name, advice(name)));
        if (!isAnySet()) {
            return report;
        }
        List<Class<?>> types = boundTypes();
        Set<String> settings = new TreeSet<>(componentsOf(types).keySet());
        settings.addAll(CONDITIONAL_GROUPS.keySet());
        for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
            if (source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource variables) {
                report.putAll(new UnboundVariables(types, settings, this::advice).find(variables));
            } else if (source.getUnderlyingSource() instanceof EnumerablePropertySource<?> properties) {
                Stream.of(properties.getPropertyNames())
                        .map(UNBRACKETED_NAME::matcher)
                        .filter(Matcher::matches)
                        .forEach(name -> report.put(name.group(), bracketAdvice(name)));
            }
        }
        return report;
    }

    private static String bracketAdvice(Matcher unbracketed) {
        String cacheName = unbracketed.group(2);
        return "Spring Boot drops special characters outside of brackets. Write "
                + CacheNames.property(unbracketed.group(1), cacheName) + unbracketed.group(3)
                + (cacheName.contains(":") ? " (the backslash is needed only in a .properties file)" : "");
    }

    /**
     * Explains an unbound property. Lists the valid settings if it is an unknown setting of a cache; otherwise suggests a correction for
     * its first unknown segment.
     */
    public String advice(String unbound) {
        Matcher cacheSetting = CACHE_SETTING.matcher(unbound);
        if (cacheSetting.matches()) {
            Class<?> type = cacheSetting.group(2).equals("cache")
                    ? LockstepDatabaseProperties.Named.class
                    : LockstepCacheProperties.NearCache.class;
            List<String> settings = Stream.of(type.getRecordComponents())
                    .map(part -> DataObjectPropertyName.toDashedForm(part.getName()))
                    .toList();
            if (settings.stream()
                    .noneMatch(setting -> ConfigurationPropertyName.of(setting)
                            .equals(ConfigurationPropertyName.adapt(cacheSetting.group(3), '.')))) {
                return "Unknown setting. Expected one of these after " + cacheSetting.group(1) + ": "
                        + String.join(", ", settings);
            }
        }
        return spellingAdvice(unbound);
    }

    /** Walks down the property tree along the name's segments, of which the first is {@code lockstep}, until one is unknown. */
    private String spellingAdvice(String unbound) {
        String[] parts = unbound.split("\\.", -1);
        List<Class<?>> types = boundTypes();
        for (int depth = 1; depth < parts.length && !types.isEmpty(); depth++) {
            Map<String, List<Class<?>>> known = componentsOf(types);
            if (depth == 1 && !known.containsKey(parts[1]) && CONDITIONAL_GROUPS.containsKey(parts[1])) {
                return CONDITIONAL_GROUPS.get(parts[1]);
            }
            List<String> suggestions = Spelling.nearest(parts[depth], known.keySet());
            if (!known.containsKey(parts[depth]) && !suggestions.isEmpty()) {
                parts[depth] = suggestions.get(0);
                return "Did you mean " + String.join(".", parts) + "?";
            }
            types = known.getOrDefault(parts[depth], List.of());
        }
        return "Unknown property; check its spelling. Put a cache name that contains a dot or a colon in brackets,"
                + " as in lockstep.near-cache.[shop.prices].entries";
    }

    /** Maps the dashed name of each component of these records to its types: the valid names at one level of the property tree. */
    private static Map<String, List<Class<?>>> componentsOf(List<Class<?>> types) {
        return types.stream()
                .filter(Class::isRecord)
                .flatMap(type -> Stream.of(type.getRecordComponents()))
                .collect(groupingBy(
                        part -> DataObjectPropertyName.toDashedForm(part.getName()),
                        TreeMap::new,
                        mapping(RecordComponent::getType, toList())));
    }

    /** The properties that none of the classes with the prefix {@code lockstep} binds. */
    public Set<String> find() {
        if (!isAnySet()) {
            return Set.of(); // the usual case; the search below is slow
        }
        List<Set<String>> unboundByType =
                boundTypes().stream().map(this::unboundBy).toList();
        Set<String> unbound = unboundByType.isEmpty() ? new TreeSet<>() : new TreeSet<>(unboundByType.getFirst());
        unboundByType.forEach(unbound::retainAll);
        return unbound;
    }

    private List<Class<?>> boundTypes() {
        List<Class<?>> types = new ArrayList<>();
        for (String name : beans.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
            ConfigurationProperties annotation = beans.findAnnotationOnBean(name, ConfigurationProperties.class);
            Class<?> type = beans.getType(name);
            if (annotation != null && type != null && annotation.prefix().equals(PREFIX)) {
                types.add(type);
            }
        }
        return types;
    }

    private boolean isAnySet() {
        for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
            if (source.containsDescendantOf(ConfigurationPropertyName.of(PREFIX))
                    != ConfigurationPropertyState.ABSENT) {
                return true;
            }
        }
        return false;
    }

    private Set<String> unboundBy(Class<?> type) {
        Set<String> names = new TreeSet<>();
        try {
            // This handler throws with the unbound names. Its filter skips variables, which may be other programs'.
            BindHandler handler =
                    new NoUnboundElementsBindHandler(BindHandler.DEFAULT, new UnboundElementsSourceFilter());
            Binder.get(environment).bind(PREFIX, Bindable.of(type), new ForeignVariableBindHandler(handler));
        } catch (BindException e) {
            if (e.getCause() instanceof UnboundConfigurationPropertiesException unboundError) {
                unboundError
                        .getUnboundProperties()
                        .forEach(property -> names.add(property.getName().toString()));
            }
        }
        return names;
    }
}
