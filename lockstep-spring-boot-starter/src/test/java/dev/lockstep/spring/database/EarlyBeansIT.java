package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.internal.support.report.LockstepHealth;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.Ordered;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Spring creates the beans that a post-processor needs before it registers unordered post-processors. */
@Tag("long")
class EarlyBeansIT {

    record Unordered(Shop.Prices prices, PlatformTransactionManager transactions) implements BeanPostProcessor {}

    record First(Shop.Prices prices) implements BeanPostProcessor, Ordered {
        @Override
        public int getOrder() {
            return 0;
        }
    }

    @AutoClose
    private final LocalDeployment redis = LocalRedis.standalone().start();

    private ConfigurableApplicationContext start(Class<?> postProcessor) {
        return Shop.start(
                redis,
                Shop.database(),
                Shop.class,
                "spring.main.sources=" + postProcessor.getName(),
                "lockstep.database.create-tables=true",
                "lockstep.cache.prices.database=never-older",
                "lockstep.cache.prices.strict=true");
    }

    @Test
    void anEarlyBeanFillsTheCacheAndEvictsBeforeItsCommit() {
        try (ConfigurableApplicationContext shop = start(Unordered.class)) {
            Shop.Prices prices = shop.getBean(Shop.Prices.class);
            Shop.fill(Shop.cache(shop, "prices"), 1, () -> prices.of(1));
            AtomicInteger afterCommit = new AtomicInteger();

            prices.change(
                    1,
                    7,
                    () -> TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                        @Override
                        public void afterCommit() {
                            afterCommit.set(Shop.elsewhere(() -> prices.of(1)));
                        }
                    }));

            assertThat(afterCommit).hasValue(7);
            assertThat(LockstepHealth.of(shop).details()).doesNotContainKey("bean prices");
        }
    }

    @Test
    void aBeanThatSpringDoesNotProxyIsNamed() {
        try (ConfigurableApplicationContext shop = start(First.class)) {
            assertThat(LockstepHealth.of(shop).details().get("bean prices"))
                    .contains("its caches (prices)", "ObjectProvider");
        }
    }
}
