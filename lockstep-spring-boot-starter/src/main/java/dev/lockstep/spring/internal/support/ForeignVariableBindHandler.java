package dev.lockstep.spring.internal.support;

import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.core.convert.ConverterNotFoundException;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * Skips an environment variable that has the name of a whole group of settings, which Spring Boot would refuse. It is meant for another
 * program: {@code LOCKSTEP} for a script, or the {@code LOCKSTEP_CACHE_PORT} that Kubernetes sets for a Service named lockstep-cache.
 * A property fails in the same way if an unescaped colon has cut its name short; this handler then explains that.
 */
public final class ForeignVariableBindHandler extends AbstractBindHandler {

    private static final Logger log = LoggerFactory.getLogger(ForeignVariableBindHandler.class);

    private static final ConfigurationPropertyName ROOT = ConfigurationPropertyName.of("lockstep");

    /** Matches a value such as {@code *.database=none}, which a properties file reads from {@code lockstep.cache.role:*.database=none}. */
    private static final Pattern REST_OF_NAME = Pattern.compile("[^\\[=]*\\.[^=]+=.*");

    /** Avoids repeated warnings, since the starter binds its settings several times. */
    private static final Set<ConfigurationPropertyName> WARNED = ConcurrentHashMap.newKeySet();

    public ForeignVariableBindHandler(BindHandler next) {
        super(next);
    }

    @Override
    public @Nullable Object onFailure(
            ConfigurationPropertyName name, Bindable<?> target, BindContext context, Exception error) throws Exception {
        ConfigurationPropertySource source = sourceOf(name, context);
        // Handle only a scalar given for a group of lockstep settings, for which no converter exists. An invalid value
        // of a single setting fails with another exception.
        if (source == null
                || !(error instanceof ConverterNotFoundException)
                || !(ROOT.equals(name) || ROOT.isAncestorOf(name))) {
            return super.onFailure(name, target, context, error);
        }
        if (!(source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource)) {
            Object value = Objects.requireNonNull(source.getConfigurationProperty(name))
                    .getValue();
            if (REST_OF_NAME.matcher(value.toString()).matches()) {
                // Without the cause, since Spring Boot would report only that.
                throw new IllegalArgumentException(
                        "The property name was cut off at a colon. In a properties file, put the cache name in"
                                + " brackets and escape the colon, as in [role\\:*]");
            }
            return super.onFailure(name, target, context, error);
        }
        if (!ROOT.equals(name)) {
            if (WARNED.add(name)) {
                log.warn(
                        "Ignoring the environment variable that maps to '{}', which is a Lockstep property prefix, not a"
                                + " full property name. If the variable is meant for Lockstep, use the full property name",
                        name);
            }
            return null;
        }
        // The variable is LOCKSTEP itself. After a failure, the binder neither creates the defaults nor tells the other
        // handlers that it has finished, so do both here.
        Object defaults = new Binder().bindOrCreate(name.toString(), target);
        onFinish(name, target, context, defaults);
        return defaults;
    }

    /** The source that provides a property's value; null if none does. */
    private static @Nullable ConfigurationPropertySource sourceOf(ConfigurationPropertyName name, BindContext context) {
        for (ConfigurationPropertySource source : context.getSources()) {
            if (source.getConfigurationProperty(name) != null) {
                return source;
            }
        }
        return null;
    }
}
