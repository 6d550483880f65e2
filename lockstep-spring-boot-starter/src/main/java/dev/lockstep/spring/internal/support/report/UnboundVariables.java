package dev.lockstep.spring.internal.support.report;

import dev.lockstep.topology.internal.Spelling;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.BoundPropertiesTrackingBindHandler;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * Finds misspelt {@code LOCKSTEP_*} environment variables. Other programs use the prefix too, so only those that resemble a setting count.
 *
 * @param types the classes that bind {@code lockstep.*}
 * @param settings the names directly under {@code lockstep}
 * @param propertyAdvice explains an unbound property
 */
record UnboundVariables(List<Class<?>> types, Collection<String> settings, UnaryOperator<String> propertyAdvice) {

    private static final String PREFIX = "LOCKSTEP_";
    /** The variables that Kubernetes sets for a Service whose name begins with lockstep. */
    private static final Pattern KUBERNETES_SERVICE =
            Pattern.compile(".*_(SERVICE_HOST|SERVICE_PORT_.*|PORT|PORT_\\d+_.*)");
    /** A setting of one DataSource with an underscore too many: in DATA_SOURCE, or in the bean's name, which is group 1. */
    private static final Pattern DATA_SOURCE_SETTING =
            Pattern.compile("FOLLOW_(?:DATA_SOURCE_|DATASOURCE_(?=.*_.*_))(.+)(_(?:URL|USERNAME|PASSWORD|TABLES))");

    /** The advice for each such variable. */
    Map<String, String> find(SystemEnvironmentPropertySource source) {
        Map<String, String> adviceByVariable = new TreeMap<>();
        source.getSource().forEach((name, value) -> {
            if (name.startsWith(PREFIX)
                    && !KUBERNETES_SERVICE.matcher(name).matches()
                    && !isBound(new SystemEnvironmentPropertySource(source.getName(), Map.of(name, value)))) {
                String advice = advice(List.of(
                        name.substring(PREFIX.length()).toLowerCase(Locale.ROOT).split("_", -1)));
                if (advice != null) {
                    adviceByVariable.put(name, advice);
                }
            }
        });
        return adviceByVariable;
    }

    /** Binds one variable alone, since Spring Boot accepts several spellings, and another source may override it. */
    private boolean isBound(SystemEnvironmentPropertySource variable) {
        List<ConfigurationProperty> bound = new ArrayList<>();
        Binder binder = new Binder(ConfigurationPropertySources.from(variable));
        try {
            types.forEach(type ->
                    binder.bind("lockstep", Bindable.of(type), new BoundPropertiesTrackingBindHandler(bound::add)));
        } catch (BindException e) {
            return true; // its name is known, but its value needs other properties
        }
        return !bound.isEmpty();
    }

    /** Returns advice for a variable, given the words after {@code LOCKSTEP_}; null if it resembles no setting. */
    private @Nullable String advice(List<String> words) {
        List<String> undashed =
                settings.stream().map(name -> name.replace("-", "")).toList();
        boolean enablesCache =
                words.get(0).equals("cache") && List.of("follow", "database").contains(words.getLast());
        if (enablesCache && words.size() > 3) { // as in CACHE_USER_ROLES_DATABASE
            return "An environment variable cannot refer to a cache whose name contains an underscore. Set"
                    + " lockstep.cache.[" + String.join("_", words.subList(1, words.size() - 1)) + "]."
                    + words.getLast() + " in a file, or in SPRING_APPLICATION_JSON";
        }
        Matcher dataSource = DATA_SOURCE_SETTING.matcher(String.join("_", words).toUpperCase(Locale.ROOT));
        if (dataSource.matches()) { // within a map's name and key, Spring Boot reads each underscore as a dot
            return "Did you mean " + PREFIX + "FOLLOW_DATASOURCE_"
                    + dataSource.group(1).replace("_", "") + dataSource.group(2) + "?";
        }
        if (undashed.contains(words.get(0))) {
            return words.size() == 1 ? null : propertyAdvice.apply("lockstep." + String.join(".", words));
        }
        return spellingAdvice(words, undashed);
    }

    /** A setting's name may span several words. Corrects the longest leading run of words that resembles one, up to an exact match. */
    private static @Nullable String spellingAdvice(List<String> words, List<String> undashed) {
        String advice = null;
        for (int length = 1; length <= words.size(); length++) {
            String typed = String.join("", words.subList(0, length));
            List<String> nearest = Spelling.nearest(typed, undashed);
            if (!nearest.isEmpty()) {
                List<String> suggestion = new ArrayList<>(words.subList(length, words.size()));
                suggestion.add(0, nearest.get(0));
                advice = "Did you mean " + PREFIX + String.join("_", suggestion).toUpperCase(Locale.ROOT) + "?";
            }
            if (undashed.contains(typed)) {
                break;
            }
        }
        return advice;
    }
}
