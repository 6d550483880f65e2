package dev.lockstep.spring;

import dev.lockstep.spring.internal.ForeignVariables;
import java.util.Set;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.ConfigurationPropertyState;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.core.env.Environment;

/** Warns of misspelt {@code lockstep.*} properties, whose promises would otherwise be missing silently. */
final class UnreadProperties implements SmartInitializingSingleton {

    private static final Logger log = LoggerFactory.getLogger(UnreadProperties.class);

    private static final String PREFIX = "lockstep";

    private final ListableBeanFactory beans;
    private final Environment environment;

    UnreadProperties(ListableBeanFactory beans, Environment environment) {
        this.beans = beans;
        this.environment = environment;
    }

    @Override
    public void afterSingletonsInstantiated() {
        Set<String> unread = find();
        if (!unread.isEmpty()) {
            log.warn(
                    "Lockstep ignores {}. If that is the name of a cache with a dot or a colon, it"
                            + " stands in brackets, as in lockstep.near-cache.[shop.prices].entries",
                    String.join(", ", unread));
        }
    }

    /** The properties that none of the classes with the prefix {@code lockstep} binds. */
    Set<String> find() {
        if (!isAnySet()) {
            return Set.of(); // the usual case; the search below is slow
        }
        Set<String> unread = null;
        for (String name : beans.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
            ConfigurationProperties of = beans.findAnnotationOnBean(name, ConfigurationProperties.class);
            Class<?> type = beans.getType(name);
            if (of != null && type != null && of.prefix().equals(PREFIX)) {
                Set<String> byThis = unreadBy(type);
                if (unread == null) {
                    unread = byThis;
                } else {
                    unread.retainAll(byThis);
                }
            }
        }
        return unread == null ? Set.of() : unread;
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

    private Set<String> unreadBy(Class<?> type) {
        Set<String> names = new TreeSet<>();
        try {
            // The filter leaves out the environment of the process, where other programs' settings may be.
            BindHandler handler =
                    new NoUnboundElementsBindHandler(BindHandler.DEFAULT, new UnboundElementsSourceFilter());
            Binder.get(environment).bind(PREFIX, Bindable.of(type), new ForeignVariables(handler));
        } catch (BindException e) {
            if (e.getCause() instanceof UnboundConfigurationPropertiesException unbound) {
                unbound.getUnboundProperties()
                        .forEach(property -> names.add(property.getName().toString()));
            }
        }
        return names;
    }
}
