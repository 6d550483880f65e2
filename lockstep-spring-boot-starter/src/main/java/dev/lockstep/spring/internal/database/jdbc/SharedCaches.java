package dev.lockstep.spring.internal.database.jdbc;

import dev.lockstep.spring.internal.database.load.PendingLoad;
import dev.lockstep.spring.internal.database.orm.HibernateCacheBypass;
import jakarta.persistence.SharedCacheMode;
import jakarta.persistence.spi.PersistenceProvider;
import jakarta.persistence.spi.PersistenceUnitInfo;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;

/** Keeps the shared cache of a JPA provider from hiding the queries of loads with {@code follow=auto}. */
final class SharedCaches {

    private static final String MODE = "jakarta.persistence.sharedCache.mode";
    private static final String HIBERNATE = "org.hibernate.jpa.HibernatePersistenceProvider";

    private SharedCaches() {}

    /** Call it before the bean is initialized. Other providers ignore Hibernate's setting. */
    static void bypass(Object bean) {
        if (bean instanceof LocalContainerEntityManagerFactoryBean factory) {
            BooleanSupplier isLoading = () -> !PendingLoad.autoFollowLoads().isEmpty();
            factory.getJpaPropertyMap().put(HibernateCacheBypass.SETTING, isLoading);
        }
    }

    /** Call it after the bean is initialized, when its provider is known. */
    static void check(Object bean, Consumer<String> onFailure) {
        if (bean instanceof LocalContainerEntityManagerFactoryBean factory) {
            PersistenceUnitInfo unit = factory.getPersistenceUnitInfo();
            if (unit != null && !isHibernate(factory, unit) && !isTurnedOff(factory, unit)) {
                onFailure.accept("may have used the shared cache of a JPA provider other than Hibernate. Set"
                        + " spring.jpa.properties." + MODE + "=NONE");
            }
        }
    }

    private static boolean isHibernate(LocalContainerEntityManagerFactoryBean factory, PersistenceUnitInfo unit) {
        PersistenceProvider provider = factory.getPersistenceProvider();
        return provider == null
                ? HIBERNATE.equals(unit.getPersistenceProviderClassName())
                : Stream.<Class<?>>iterate(provider.getClass(), type -> type != Object.class, Class::getSuperclass)
                        .anyMatch(type -> type.getName().equals(HIBERNATE));
    }

    private static boolean isTurnedOff(LocalContainerEntityManagerFactoryBean factory, PersistenceUnitInfo unit) {
        Object mode = factory.getJpaPropertyMap().getOrDefault(MODE, unit.getSharedCacheMode());
        return SharedCacheMode.NONE.name().equals(String.valueOf(mode));
    }
}
