package dev.lockstep.spring.internal.cache.common;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.spring.internal.cache.LockstepCacheProperties;
import dev.lockstep.spring.internal.support.ForeignVariableBindHandler;
import java.io.IOException;
import java.io.StringReader;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.MapConfigurationPropertySource;

class CacheNamesTest {

    private final CacheNames names = new CacheNames(List.of("role:*", "role:admin", "*:menu", "user#30m", "dict*"));

    @ParameterizedTest
    @CsvSource({
        "role, role:*",
        "role:1, role:*",
        "role#5m:1, role:*",
        "role:admin, role:admin",
        "roles,",
        "menu, *:menu",
        "1:menu, *:menu",
        "user, user#30m",
        "user#1h, user#30m",
        "user:1,",
        "dict_type, dict*"
    })
    void theMostSpecificPatternCoversACache(String cache, String pattern) {
        assertThat(names.match(cache, true)).isEqualTo(pattern);
    }

    @Test
    void optionsCountForSpringBootsManager() {
        assertThat(names.match("user#30m", false)).isEqualTo("user#30m");
        assertThat(names.match("user", false)).isNull();
    }

    @ParameterizedTest
    @ValueSource(strings = {"user_details", "role:*", "user#30m", "shop.prices"})
    void aPrintedPropertyBindsToItsPattern(String pattern) throws IOException {
        Properties file = new Properties();
        file.load(new StringReader(CacheNames.property("group", pattern) + ".entries=1"));
        Bindable<Map<String, LockstepCacheProperties.NearCache>> caches =
                Bindable.mapOf(String.class, LockstepCacheProperties.NearCache.class);
        assertThat(new Binder(new MapConfigurationPropertySource(file))
                        .bind("group", caches)
                        .get())
                .containsOnlyKeys(pattern);
    }

    @Test
    void anUnescapedColonIsExplained() throws IOException {
        Properties file = new Properties();
        file.load(new StringReader("lockstep.near-cache.[role:*].entries=1"));
        assertThatThrownBy(() -> new Binder(new MapConfigurationPropertySource(file))
                        .bind(
                                "lockstep",
                                Bindable.of(LockstepCacheProperties.class),
                                new ForeignVariableBindHandler(BindHandler.DEFAULT)))
                .rootCause()
                .hasMessageContaining("[role\\:*]");
    }
}
