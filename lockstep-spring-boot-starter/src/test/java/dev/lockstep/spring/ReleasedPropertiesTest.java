package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.spring.cache.LockstepCacheProperties;
import dev.lockstep.spring.database.LockstepDatabaseProperties;
import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.lang.reflect.Parameter;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.BindConstructorProvider;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.ReflectionUtils;

/**
 * Whether each released property keeps its name, its values and its default. It reads the records, since Spring Boot's metadata
 * leaves out the properties inside a map.
 */
class ReleasedPropertiesTest {

    private final Set<String> today = new TreeSet<>();

    @Test
    void everyPropertyIsStillThere() throws IOException {
        for (Class<?> root :
                List.of(LockstepProperties.class, LockstepCacheProperties.class, LockstepDatabaseProperties.class)) {
            describe(root.getAnnotation(ConfigurationProperties.class).value(), root);
        }
        Released.holds(
                "properties", today, "What applications configure, recorded in %s. Keep each property and its default");
    }

    private void describe(String name, Type type) {
        if (type instanceof ParameterizedType map && map.getRawType() == Map.class) {
            describe(name + ".*", map.getActualTypeArguments()[1]);
        } else if (type instanceof Class<?> group && group.isRecord()) {
            describeGroup(name, group);
        } else if (type instanceof Class<?> choice && choice.isEnum()) {
            Stream.of(choice.getEnumConstants()).forEach(value -> today.add(name + " takes " + value));
        } else {
            today.add(name + " takes " + type.getTypeName());
        }
    }

    private void describeGroup(String prefix, Class<?> group) {
        Constructor<?> bound = BindConstructorProvider.DEFAULT.getBindConstructor(Bindable.of(group), false);
        assertThat(bound)
                .as("The constructor of %s that Spring Boot binds. Mark one with @ConstructorBinding", group)
                .isNotNull();
        for (Parameter property : bound.getParameters()) {
            String name = prefix + "." + DataObjectPropertyName.toDashedForm(property.getName());
            describe(name, property.getParameterizedType());
            DefaultValue usual = property.getAnnotation(DefaultValue.class);
            if (usual != null && usual.value().length > 0) {
                today.add(name + " is " + String.join(",", usual.value()) + " if not given");
            } else if (usual == null) {
                describeComputedDefault(name, group, property.getName());
            }
        }
    }

    /** A default that depends on another property is what the group has when nothing is set. */
    private void describeComputedDefault(String name, Class<?> group, String component) {
        Method accessor = ReflectionUtils.findMethod(group, component);
        Object value = accessor == null
                ? null
                : ReflectionUtils.invokeMethod(accessor, new Binder(List.of()).bindOrCreate("unset", group));
        if (value != null) {
            describe(name, accessor.getGenericReturnType());
            today.add(name + " is " + value.toString().toLowerCase(Locale.ROOT) + " if not given");
        }
    }
}
