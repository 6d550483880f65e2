package dev.lockstep.spring.internal.database.jdbc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.spring.internal.database.LockstepDatabaseProperties;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.FollowedDataSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.MapConfigurationPropertySource;

class FollowSettingsTest {

    private static FollowedDataSource settingsOfOrders(String property, String value) {
        Map<String, String> properties = new HashMap<>(Map.of(
                "lockstep.follow.url", "jdbc:common",
                "lockstep.follow.username", "follower",
                "lockstep.follow.password", "secret",
                "lockstep.follow.tables", "product"));
        properties.put("lockstep.follow.data-source." + property, value);
        return FollowSettings.of(
                new Binder(new MapConfigurationPropertySource(properties))
                        .bindOrCreate("lockstep", LockstepDatabaseProperties.class)
                        .follow(),
                "ordersDataSource");
    }

    @ParameterizedTest
    @ValueSource(strings = {"ordersDataSource", "orders-data-source", "ordersdatasource", "[orders_data_source]"})
    void aSettingOfTheDataSourceReplacesOnlyThatCommonSetting(String name) {
        assertThat(settingsOfOrders(name + ".url", "jdbc:orders"))
                .isEqualTo(new FollowedDataSource("jdbc:orders", "follower", "secret", List.of("product")));
    }

    @Test
    void theSettingsOfAnotherDataSourceDoNotApply() {
        assertThat(settingsOfOrders("orders.url", "jdbc:orders"))
                .isEqualTo(new FollowedDataSource("jdbc:common", "follower", "secret", List.of("product")));
    }

    @Test
    void anotherUserDoesNotGetTheCommonPassword() {
        assertThat(settingsOfOrders("ordersDataSource.username", "clerk").password())
                .isNull();
    }
}
