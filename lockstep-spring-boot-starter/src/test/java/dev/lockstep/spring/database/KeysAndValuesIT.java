package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.readthrough.ReadThrough;
import java.math.BigDecimal;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Date;
import java.util.LinkedHashSet;
import java.util.List;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.springframework.cache.Cache;
import org.springframework.cache.interceptor.SimpleKey;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.cache.RedisCacheConfiguration;

/** Keys that their text does not tell apart, and values whose class has changed. */
@Execution(ExecutionMode.SAME_THREAD)
@Tag("long")
class KeysAndValuesIT {

    record Name(String first, String last) {}

    @SuppressWarnings("ArrayRecordComponent")
    record Digest(byte[] bytes) {}

    /** Has a text only by a converter. */
    static class Sku {
        final int number = 7;
    }

    /** Reads values by the classes of the release that the test has deployed last. */
    @Configuration(proxyBeanMethods = false)
    static class Release {

        static volatile ClassLoader classes = Release.class.getClassLoader();

        @Bean
        RedisCacheConfiguration caches() {
            RedisCacheConfiguration caches = RedisCacheConfiguration.defaultCacheConfig(classes);
            caches.configureKeyConverters(all -> all.addConverter(Sku.class, String.class, sku -> "sku" + sku.number));
            return caches;
        }
    }

    private static ConfigurableApplicationContext pod(LocalDeployment redis, String database) {
        return Shop.start(
                redis,
                database,
                Release.class,
                "spring.autoconfigure.exclude=" + Shop.JPA,
                "lockstep.cache.prices.database=never-older",
                "lockstep.cache.near.database=never-older",
                "lockstep.near-cache.near.entries=100",
                "lockstep.database.create-tables=true");
    }

    private static void fill(Cache cache, Object key, Object value) {
        Shop.fill(cache, key, () -> cache.get(key, () -> value));
    }

    private static void differ(Cache cache, Object one, Object other) {
        fill(cache, one, "one");
        assertThat(cache.get(other, () -> "other")).as("%s", other).isEqualTo("other");
        assertThat(cache.get(one, () -> "one")).as("%s", one).isEqualTo("one");
    }

    private static void same(Cache cache, Object one, Object other) {
        fill(cache, one, "old");
        assertThat(cache.get(other, String.class)).as("%s", other).isEqualTo("old");
        evicts(cache, one, other);
    }

    private static void evicts(Cache cache, Object one, Object other) {
        fill(cache, one, "old");
        cache.evict(other);
        assertThat(cache.get(one)).as("%s", one).isNull();
    }

    @Test
    @SuppressWarnings({"unchecked", "JavaUtilDate"})
    void keysAreToldApartByWhatTheyHold() {
        try (LocalDeployment redis = LocalRedis.standalone().start();
                ConfigurableApplicationContext shop = pod(redis, Shop.database())) {
            for (Cache cache : List.of(Shop.cache(shop, "prices"), Shop.cache(shop, "near"))) {
                differ(cache, new SimpleKey("a,b", "c"), new SimpleKey("a", "b,c"));
                differ(cache, new SimpleKey("a, b", "c"), new SimpleKey("a", "b, c"));
                differ(cache, new SimpleKey("a", null), new SimpleKey("a", "null"));
                differ(cache, List.of("a,b", "c"), List.of("a", "b,c"));
                differ(cache, new Name("a, last=b", "c"), new Name("a", "b, last=c"));
                differ(cache, new Date(1000), new Date(1001));
                same(cache, new Digest(new byte[] {1}), new Digest(new byte[] {1}));
                same(cache, new SimpleKey(1, new Digest(new byte[] {1})), new SimpleKey(1, new Digest(new byte[] {1})));
                same(cache, new SimpleKey(1, new int[] {2}), new SimpleKey(1, new int[] {2}));
                same(cache, new SimpleKey(1, new Sku()), new SimpleKey(1, new Sku()));
                same(cache, List.of(1, new Digest(new byte[] {1})), List.of(1, new Digest(new byte[] {1})));
                same(cache, new Sku(), new Sku());
                evicts(cache, new LinkedHashSet<>(List.of(1, 2)), new LinkedHashSet<>(List.of(2, 1)));
                evicts(cache, new BigDecimal("1.5"), new BigDecimal("1.50"));
                same(cache, 5, 5L);

                // As pods of the last release do, and code that uses the native cache.
                ReadThrough<String, Object> byText = (ReadThrough<String, Object>) cache.getNativeCache();
                SimpleKey key = new SimpleKey("x", 1);
                fill(cache, key, "old");
                byText.changed(List.of(key.toString()));
                assertThat(cache.get(key)).isNull();
                fill(cache, 17, "plain");
                assertThat(byText.peek("17").value()).isEqualTo("plain");
            }
        }
    }

    @Test
    void aValueThatLacksANewFieldIsLoadedAgain(@TempDir Path folder) throws Exception {
        String database = Shop.database();
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            for (String field : List.of("name", "title")) {
                Path source = Files.writeString(folder.resolve("Item.java"), """
                        public class Item implements java.io.Serializable {
                            private static final long serialVersionUID = 1;
                            String FIELD = "tea";
                            public String toString() { return "Item " + FIELD; }
                        }
                        """.replace("FIELD", field));
                assertThat(ToolProvider.getSystemJavaCompiler()
                                .run(null, null, null, "-proc:none", "-cp", folder.toString(), source.toString()))
                        .isZero();
                try (URLClassLoader classes =
                        new URLClassLoader(new URL[] {folder.toUri().toURL()})) {
                    Release.classes = classes;
                    try (ConfigurableApplicationContext shop = pod(redis, database)) {
                        Cache cache = Shop.cache(shop, "prices");
                        fill(
                                cache,
                                1,
                                classes.loadClass("Item").getConstructor().newInstance());
                        assertThat(cache.get(1).get()).hasToString("Item tea");
                    }
                }
            }
        }
    }
}
