package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.Lookup;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.readthrough.TestPool;
import dev.lockstep.spring.internal.database.key.StructuredKey;
import java.sql.SQLException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/** What a cache must not do to the connections of its application. */
@Tag("long")
class HeldConnectionsIT {

    @Test
    void aTransactionWaitsForNoOtherLoadAndALostConnectionFailsAsUsual() throws Exception {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                TestPool pool = new TestPool(Shop.database(), 3);
                ConfigurableApplicationContext shop =
                        Shop.start(redis, pool, Shop.class, "lockstep.cache.prices.database=soon-equal")) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            @SuppressWarnings("unchecked")
            var cache = (ReadThrough<Object, ?>) Shop.cache(shop, "prices").getNativeCache();
            TransactionTemplate transaction = new TransactionTemplate(shop.getBean(PlatformTransactionManager.class));
            transaction.setIsolationLevel(TransactionDefinition.ISOLATION_READ_COMMITTED);

            try (Lookup<?> other = cache.lookUp(StructuredKey.of(1, "1"))) {
                assertThat(other.mayFill()).isTrue();
                transaction.executeWithoutResult(any -> assertThat(prices.of(1)).isEqualTo(10));
                assertThat(cache.stats().waits()).isZero();
                assertThat(prices.of(1)).isEqualTo(10);
                assertThat(cache.stats().waits()).isOne();
            }

            pool.hook = (address, sql, answered) -> {
                if (sql.startsWith("select price")) {
                    throw new SQLException("The connection is lost", "08006");
                }
            };
            assertThatThrownBy(() -> prices.of(2)).isInstanceOf(DataAccessException.class);
            assertThatThrownBy(() -> prices.ofOnce(3)).isInstanceOf(DataAccessException.class);
        }
    }
}
