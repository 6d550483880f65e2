package dev.lockstep.spring.database;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.Tenant;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.cache.autoconfigure.RedisCacheManagerBuilderCustomizer;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheConfig;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.interceptor.CacheOperationInvocationContext;
import org.springframework.cache.interceptor.CacheResolver;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Makes the same drawn calls in an application with Lockstep and in one without. The caller must get what plain Spring gives, or a newer
 * value of the same tenant and key. {@code -Dlockstep.seed} is the first seed, and {@code -Dlockstep.seeds} their number.
 */
@Tag("long")
@Execution(ExecutionMode.SAME_THREAD)
class CacheConfigurationsIT {

    private static final int CALLS = 60;
    private static final Pattern VALUE = Pattern.compile("<row \\S+ \\d+ version \\d+>");

    private static LocalDeployment redis;
    private static ConfigurableApplicationContext spring;
    private static ConfigurableApplicationContext lockstep;

    private final Map<String, Row> rows = new HashMap<>();
    private final Map<String, Set<Long>> expirySeconds = new HashMap<>();
    private final List<String> replicationId = new ArrayList<>();
    private DrawnCache cache;
    private Random random;

    static Stream<DrawnCache> caches() {
        long first = Long.getLong("lockstep.seed", 0);
        return LongStream.range(first, first + Long.getLong("lockstep.seeds", DrawnCache.PAIRS))
                .mapToObj(DrawnCache::of);
    }

    @Configuration(proxyBeanMethods = false)
    static class Application {
        @Bean
        RedisCacheManagerBuilderCustomizer configurations(RedisConnectionFactory factory) {
            return builder -> {
                if (!(factory instanceof LockstepConnectionFactory)) {
                    builder.cacheWriter(ManagerKind.standardWriter(factory));
                }
                caches().forEach(one -> builder.withCacheConfiguration(one.name(), one.configuration()));
            };
        }

        @Bean
        Resolver byFirstArgument(CacheManager autoConfigured, RedisConnectionFactory factory) {
            Map<String, CacheManager> managers = new HashMap<>();
            caches().collect(Collectors.groupingBy(DrawnCache::manager)).forEach((kind, drawn) -> {
                CacheManager manager = kind == ManagerKind.AUTO_CONFIGURED
                        ? autoConfigured
                        : kind.create(
                                factory,
                                drawn.stream().collect(Collectors.toMap(DrawnCache::name, DrawnCache::configuration)));
                drawn.forEach(one -> managers.put(one.requestedName(), manager));
            });
            return new Resolver(managers);
        }

        @Bean
        Service service() {
            return new Service();
        }
    }

    record Resolver(Map<String, CacheManager> managers) implements CacheResolver {
        Cache cache(String name) {
            return managers.get(name).getCache(name);
        }

        @Override
        public List<Cache> resolveCaches(CacheOperationInvocationContext<?> call) {
            return List.of(cache((String) call.getArgs()[0]));
        }
    }

    @CacheConfig(cacheResolver = "byFirstArgument")
    static class Service {
        @Cacheable(key = "#key")
        public String read(String cache, Object key, Supplier<String> load) {
            return load.get();
        }

        @Cacheable(key = "#key", sync = true)
        public String readOnce(String cache, Object key, Supplier<String> load) {
            return load.get();
        }

        @Cacheable(key = "#key", sync = true)
        public CompletableFuture<String> readLater(String cache, Object key, Supplier<String> load) {
            return CompletableFuture.supplyAsync(load);
        }

        @CachePut(key = "#key")
        @Transactional
        public String put(String cache, Object key, String value) {
            return value;
        }

        @CacheEvict(key = "#key")
        public void evict(String cache, Object key) {}

        @CacheEvict(allEntries = true)
        public void clear(String cache) {}
    }

    /** All versions of one tenant's value, and the one that plain Spring loaded or put last. */
    private final class Row {
        final String tenant;
        final Object key;
        final List<String> versions = new ArrayList<>();
        int springVersion;

        Row(String tenant, Object key) {
            this.tenant = tenant;
            this.key = key;
            update(false);
        }

        void update(boolean toNull) {
            String value =
                    "<row '%s' %d version %d>".formatted(tenant, cache.keys().indexOf(key), versions.size());

            versions.add(toNull ? null : value);
        }

        String load() {
            return versions.get(versions.size() - 1);
        }

        /** Notes the expiry that the value must get. With sync = true, it must not exceed Spring's, which ignores the value. */
        String loadForLockstep(boolean sync) {
            String value = load();
            Tenant.run(
                    tenant,
                    () -> expirySeconds
                            .computeIfAbsent(value, any -> new HashSet<>())
                            .add(Math.min(
                                    cache.expiryOf(key, value).toSeconds(),
                                    cache.expiryOf(key, sync ? null : value).toSeconds())));
            return value;
        }

        String loadForSpring() {
            springVersion = versions.size() - 1;
            return load();
        }
    }

    @BeforeAll
    static void start() {
        redis = LocalRedis.standalone().start();
        String database = Shop.publishedDatabase();
        String withoutJpa = "spring.autoconfigure.exclude=" + Shop.JPA;
        spring = Shop.start(
                redis,
                database,
                Application.class,
                withoutJpa,
                "lockstep.enabled=false",
                "spring.data.redis.database=1");
        lockstep = Shop.start(
                redis,
                database,
                Application.class,
                Stream.concat(
                                Stream.of(
                                        withoutJpa,
                                        "lockstep.database.create-tables=true",
                                        "lockstep.caching.clear-whole-database=*"),
                                caches().flatMap(DrawnCache::properties))
                        .toArray(String[]::new));
    }

    @AfterAll
    static void stop() throws Exception {
        for (AutoCloseable resource : new AutoCloseable[] {lockstep, spring, redis}) {
            if (resource != null) {
                resource.close();
            }
        }
    }

    @ParameterizedTest
    @MethodSource("caches")
    void callersGetWhatSpringGivesOrANewerValueOfTheirTenant(DrawnCache drawn) {
        cache = drawn;
        random = new Random(drawn.seed());
        lockstep.getBean(Lockstep.class).primary().sync().flushall();
        for (int i = 0; i < CALLS; i++) {
            switch (random.nextInt(12)) {
                case 0, 1 -> draw("update without an eviction").update(random.nextInt(3) == 0);
                case 2 -> inBoth(eviction());
                case 3 -> transaction();
                case 4 -> put();
                default -> read();
            }
        }
        checkExpiries();
        cache.tenants().forEach(tenant -> Tenant.run(tenant, this::awaitHit));
        checkExpiries();
    }

    private Row draw(String action) {
        String tenant = cache.tenants().get(random.nextInt(cache.tenants().size()));
        Object key = cache.keys().get(random.nextInt(cache.keys().size()));
        replicationId.add(action + " '" + tenant + "' " + key);
        return rows.computeIfAbsent(tenant + " " + key, any -> new Row(tenant, key));
    }

    private static void inBoth(Consumer<Service> call) {
        call.accept(spring.getBean(Service.class));
        call.accept(lockstep.getBean(Service.class));
    }

    private Consumer<Service> eviction() {
        if (random.nextInt(3) == 0) {
            boolean everyone = random.nextInt(3) == 0;
            Row row = draw(everyone ? "update all, and clear as the tenant * instead of" : "update all, and clear");
            String tenant = everyone ? "*" : row.tenant;
            rows.values().forEach(one -> one.update(false));
            return service -> Tenant.run(tenant, () -> service.clear(cache.requestedName()));
        }
        Row row = draw("update and evict");
        row.update(random.nextInt(3) == 0);
        return service -> Tenant.run(row.tenant, () -> service.evict(cache.requestedName(), row.key));
    }

    /** Serves two tenants, and commits without one. */
    private void transaction() {
        if (cache.manager() == ManagerKind.TRANSACTION_AWARE && cache.tenants().size() > 1) {
            put(); // plain Spring computes the keys at the commit, so that needs the tenant
            return;
        }
        replicationId.add("begin");
        Consumer<Service> evictions = eviction().andThen(eviction());
        replicationId.add("commit");
        for (ConfigurableApplicationContext application : List.of(spring, lockstep)) {
            application
                    .getBean(TransactionTemplate.class)
                    .executeWithoutResult(status -> evictions.accept(application.getBean(Service.class)));
        }
    }

    private void put() {
        Row row = draw("put");
        row.update(false);
        row.loadForLockstep(false);
        inBoth(service ->
                Tenant.run(row.tenant, () -> service.put(cache.requestedName(), row.key, row.loadForSpring())));
    }

    private void read() {
        // Plain Spring stores an asynchronous result under the prefix of a thread without a tenant.
        int method = random.nextInt(cache.tenants().size() == 1 ? 3 : 2);
        Row row = draw("read by method " + method);
        String plain = read(spring, method, row, row::loadForSpring);
        assertThat(plain)
                .as("plain Spring, %s: %s", cache, replicationId)
                .isEqualTo(row.versions.get(row.springVersion));
        assertThat(row.versions.subList(row.springVersion, row.versions.size()))
                .as("%s: %s", cache, replicationId)
                .contains(read(lockstep, method, row, () -> row.loadForLockstep(method == 1)));
    }

    private String read(ConfigurableApplicationContext application, int method, Row row, Supplier<String> load) {
        Service service = application.getBean(Service.class);
        try {
            return Tenant.call(row.tenant, () -> switch (method) {
                case 0 -> service.read(cache.requestedName(), row.key, load);
                case 1 -> service.readOnce(cache.requestedName(), row.key, load);
                default ->
                    service.readLater(cache.requestedName(), row.key, load).join();
            });
        } catch (RuntimeException e) {
            if (cache.allowsNull() || row.load() != null) {
                throw e;
            }
            assertThat(e).hasMessageContaining("allow");
            return null;
        }
    }

    /** A cache that never stores would pass all other checks. */
    private void awaitHit() {
        Row row = new Row(Tenant.current(), cache.keys().get(0));
        Shop.fill(
                lockstep.getBean(Resolver.class).cache(cache.requestedName()),
                row.key,
                () -> read(lockstep, 0, row, () -> row.loadForLockstep(false)));
    }

    private void checkExpiries() {
        var commands = lockstep.getBean(Lockstep.class).primary().sync();
        for (String key : commands.keys("*")) {
            Matcher value = VALUE.matcher(key.startsWith("lockstep:cache:") ? "" : String.valueOf(commands.get(key)));
            if (value.find()) {
                long ttl = commands.ttl(key);
                assertThat(expirySeconds.get(value.group()))
                        .as("%s: %s expires in %d s", cache, key, ttl)
                        .anyMatch(expected -> expected == 0
                                ? ttl == -1 || ttl > Duration.ofDays(300).toSeconds()
                                : ttl <= expected && ttl > expected / 2);
            }
        }
    }
}
