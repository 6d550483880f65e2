package com.example.outage;

import com.example.shop.Price;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;

/** What a call of a {@code @Cacheable} method costs that finds its value in the cache, with a near cache and without. */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration(exclude = DataSourceAutoConfiguration.class)
@EnableCaching
@Import(CacheHits.Prices.class)
public class CacheHits {

    /** Prices that come from nowhere: only the first call for each product is made. */
    public static class Prices {

        private int loads;

        @Cacheable("prices")
        public Price of(int product) {
            loads++;
            return new Price(BigDecimal.valueOf(product, 2), 1);
        }

        public int loads() {
            return loads;
        }
    }

    private static final int ROUNDS = 31;
    private static final int WARM_UPS = 10;
    private static final int PRODUCTS = 1_000;

    /** An application, and how many nanoseconds a hit took it in each round. */
    private record Runner(String name, Prices prices, List<Long> nanos) {

        Runner(String name, ConfigurableApplicationContext application) {
            this(name, application.getBean(Prices.class), new ArrayList<>());
        }

        double median() {
            return nanos.stream().sorted().toList().get(nanos.size() / 2);
        }
    }

    public static void main(String... arguments) {
        List<Runner> runners;
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext plain = start(redis, 0, "lockstep.enabled=false");
                ConfigurableApplicationContext lockstep = start(redis, 1);
                ConfigurableApplicationContext near = start(redis, 2, "lockstep.near-cache.prices.entries=10000")) {
            runners = List.of(
                    new Runner("Spring Boot", plain),
                    new Runner("Lockstep", lockstep),
                    new Runner("Lockstep with a near cache", near));
            for (int round = -WARM_UPS; round < ROUNDS; round++) {
                for (Runner runner : runners) {
                    long nanos = ask(runner.prices());
                    if (round >= 0) {
                        runner.nanos().add(nanos);
                    }
                }
            }
            for (Runner runner : runners) {
                if (runner.prices().loads() != PRODUCTS) {
                    throw new IllegalStateException(runner.name() + ": not every call was a hit");
                }
            }
        }
        System.out.println("| | Median of a hit | Ratio to Spring Boot |");
        System.out.println("|---|---|---|");
        double plain = runners.getFirst().median();
        for (Runner runner : runners) {
            System.out.printf(
                    Locale.ROOT,
                    "| %s | %.1f µs | %.3f |%n",
                    runner.name(),
                    runner.median() / 1_000,
                    runner.median() / plain);
        }
    }

    private static ConfigurableApplicationContext start(LocalDeployment redis, int database, String... own) {
        return new SpringApplicationBuilder(CacheHits.class)
                .web(WebApplicationType.NONE)
                .registerShutdownHook(false)
                .properties(
                        "spring.config.name=none", // not the shop's
                        "spring.main.banner-mode=off",
                        "logging.level.root=warn",
                        "spring.cache.type=redis",
                        "spring.data.redis.port=" + redis.primary().port(),
                        "spring.data.redis.database=" + database)
                .properties(own)
                .run();
    }

    /** How many nanoseconds a call takes. */
    private static long ask(Prices prices) {
        long began = System.nanoTime();
        for (int product = 0; product < PRODUCTS; product++) {
            if (prices.of(product).amount().unscaledValue().intValue() != product) {
                throw new IllegalStateException("Not the price of " + product);
            }
        }
        return (System.nanoTime() - began) / PRODUCTS;
    }
}
