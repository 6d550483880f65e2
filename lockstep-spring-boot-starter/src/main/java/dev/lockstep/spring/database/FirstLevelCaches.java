package dev.lockstep.spring.database;

import org.hibernate.Session;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.mybatis.spring.SqlSessionHolder;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * What JPA and MyBatis keep of a database for the current transaction or request. A load may return such an object, however old,
 * and then must not be cached.
 */
final class FirstLevelCaches {

    private static final boolean JPA = isPresent("org.springframework.orm.jpa.EntityManagerHolder");
    private static final boolean HIBERNATE = isPresent("org.hibernate.Session");
    private static final boolean MYBATIS = isPresent("org.mybatis.spring.SqlSessionHolder");

    private FirstLevelCaches() {}

    private static boolean isPresent(String type) {
        return ClassUtils.isPresent(type, FirstLevelCaches.class.getClassLoader());
    }

    /** Whether an EntityManager that this thread has for longer than one load has a connection, and so may have read already. */
    static boolean areConnected() {
        return JPA && Jpa.isConnected();
    }

    /** Whether JPA has nothing that a load could get instead of what is in the database. */
    static boolean areEmpty() {
        return !JPA || Jpa.isEmpty();
    }

    /** Clears the only cache that can be cleared unnoticed: that of MyBatis, which then queries again. */
    static void empty() {
        if (MYBATIS) {
            MyBatis.empty();
        }
    }

    private static final class Jpa {

        static boolean isConnected() {
            for (Object resource :
                    TransactionSynchronizationManager.getResourceMap().values()) {
                if (resource instanceof EntityManagerHolder holder && (!HIBERNATE || Hibernate.isConnected(holder))) {
                    return true;
                }
            }
            return false;
        }

        static boolean isEmpty() {
            for (Object resource :
                    TransactionSynchronizationManager.getResourceMap().values()) {
                if (resource instanceof EntityManagerHolder holder && !(HIBERNATE && Hibernate.isEmpty(holder))) {
                    return false;
                }
            }
            return true;
        }
    }

    private static final class Hibernate {

        /** True in doubt. */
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

        static void empty() {
            for (Object resource :
                    TransactionSynchronizationManager.getResourceMap().values()) {
                if (resource instanceof SqlSessionHolder holder) {
                    holder.getSqlSession().clearCache();
                }
            }
        }
    }
}
