package dev.lockstep.spring.internal.database.orm;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.hibernate.Session;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.jspecify.annotations.Nullable;
import org.mybatis.spring.SqlSessionHolder;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Inspects the first-level caches of JPA and MyBatis for the current transaction or request. A load may return an object from there,
 * however old, and must then not be cached in Redis. Each library is optional, so its types appear only in a nested class.
 */
public final class FirstLevelCaches {

    private static final boolean JPA_PRESENT = isPresent("org.springframework.orm.jpa.EntityManagerHolder");
    private static final boolean HIBERNATE_PRESENT = isPresent("org.hibernate.Session");
    private static final boolean MYBATIS_PRESENT = isPresent("org.mybatis.spring.SqlSessionHolder");

    private FirstLevelCaches() {}

    private static boolean isPresent(String type) {
        return ClassUtils.isPresent(type, FirstLevelCaches.class.getClassLoader());
    }

    /** Whether an EntityManager bound to this thread holds a connection, and so may have read already. */
    public static boolean holdsJpaConnection() {
        return JPA_PRESENT && Jpa.isConnected();
    }

    /** Whether this thread's persistence contexts are known to hold no entities, so that a load must query the database. */
    public static boolean isJpaContextEmpty() {
        return !JPA_PRESENT || Jpa.isEmpty();
    }

    /**
     * Watches the entities that this thread's persistence contexts hold now.
     *
     * @return whether a load with these arguments may have used one so far; null if there are none
     */
    public static @Nullable BooleanSupplier watchOldEntities(@Nullable Object[] arguments) {
        return isJpaContextEmpty() ? null : Jpa.watch(arguments);
    }

    /** Clears MyBatis's session cache. Unlike clearing JPA's, that is safe: it only causes another query. */
    public static void clearMyBatis() {
        if (MYBATIS_PRESENT) {
            MyBatis.clear();
        }
    }

    private static <T> List<T> boundResources(Class<T> type) {
        return TransactionSynchronizationManager.getResourceMap().values().stream()
                .filter(type::isInstance)
                .map(type::cast)
                .toList();
    }

    private static final class Jpa {

        static boolean isConnected() {
            for (Object resource :
                    TransactionSynchronizationManager.getResourceMap().values()) {
                if (resource instanceof EntityManagerHolder holder
                        && (!HIBERNATE_PRESENT || Hibernate.isConnected(holder))) {
                    return true;
                }
            }
            return false;
        }

        /** With a provider other than Hibernate, any load counts as having used an old entity. */
        static BooleanSupplier watch(@Nullable Object[] arguments) {
            List<BooleanSupplier> watches = new ArrayList<>(1);
            for (EntityManagerHolder holder : boundResources(EntityManagerHolder.class)) {
                watches.add(HIBERNATE_PRESENT ? OldEntities.watch(holder.getEntityManager(), arguments) : () -> true);
            }
            return () -> watches.stream().anyMatch(BooleanSupplier::getAsBoolean);
        }

        static boolean isEmpty() {
            return boundResources(EntityManagerHolder.class).stream()
                    .allMatch(holder -> HIBERNATE_PRESENT && Hibernate.isEmpty(holder));
        }
    }

    private static final class Hibernate {

        /** True if it cannot be determined. */
        static boolean isConnected(EntityManagerHolder holder) {
            return !(holder.getEntityManager() instanceof Session session)
                    || session.unwrap(SharedSessionContractImplementor.class)
                            .getJdbcCoordinator()
                            .getLogicalConnection()
                            .isPhysicallyConnected();
        }

        static boolean isEmpty(EntityManagerHolder holder) {
            return holder.getEntityManager() instanceof Session session
                    && session.getStatistics().getEntityCount() == 0;
        }
    }

    private static final class MyBatis {

        static void clear() {
            for (SqlSessionHolder holder : boundResources(SqlSessionHolder.class)) {
                holder.getSqlSession().clearCache();
            }
        }
    }
}
