package dev.lockstep.spring.database;

import dev.lockstep.spring.Tenant;
import java.math.BigDecimal;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.LocalDate;
import java.util.List;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.stream.Stream;
import org.springframework.cache.interceptor.SimpleKey;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.serializer.RedisSerializationContext.SerializationPair;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.data.redis.serializer.StringRedisSerializer;

/** A cache configuration that a seed decides. Consecutive seeds go through all pairs of kind, key scheme and manager. */
record DrawnCache(
        long seed,
        Kind kind,
        KeyScheme scheme,
        ManagerKind manager,
        Values values,
        Expiry expiry,
        boolean allowsNull,
        List<?> keys) {

    static final int PAIRS = Kind.values().length * KeyScheme.values().length;

    enum Kind {
        ORDINARY(""),
        NEAR("near-cache.NAME.entries=100"),
        SOON_EQUAL("cache.NAME.database=soon-equal"),
        SOON_EQUAL_NEAR("cache.NAME.database=soon-equal near-cache.NAME.entries=100"),
        NEVER_OLDER("cache.NAME.database=never-older"),
        NEVER_OLDER_NEAR("cache.NAME.database=never-older near-cache.NAME.lease=20ms"),
        PREPARE("cache.NAME.database=prepare"),
        ROLLOUT("cache.NAME.database=never-older cache.NAME.rollout=true"),
        FOLLOWED("cache.NAME.follow=product(*)");

        private final String properties;

        Kind(String properties) {
            this.properties = properties;
        }
    }

    enum KeyScheme {
        DEFAULT,
        ONE_COLON,
        NO_COLON,
        NO_PREFIX,
        TENANT_FIRST,
        TENANT_REQUIRED,
        TENANT_NESTED,
        TENANT_IN_SERIALIZER,
        TENANT_IN_CONVERTER
    }

    enum Values {
        JDK,
        TEXT,
        JSON
    }

    enum Expiry {
        NONE,
        FIXED,
        BY_KEY,
        BY_VALUE,
        BY_TENANT
    }

    record Sku(int number) {}

    private static final List<List<?>> KEYS = List.of(
            List.of(1, 2L),
            List.of("x", ":x", "*"),
            List.of(new UUID(1, 2), DayOfWeek.MONDAY),
            List.of(SimpleKey.EMPTY, new SimpleKey("é", 1)),
            List.of(new BigDecimal("1.5"), new BigDecimal("1.50")),
            List.of(List.of(1, 2), LocalDate.of(2020, 1, 2), new Sku(1)));

    static DrawnCache of(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        int pair = Math.floorMod(seed, PAIRS);
        KeyScheme scheme = KeyScheme.values()[pair / Kind.values().length];
        return new DrawnCache(
                seed,
                Kind.values()[pair % Kind.values().length],
                scheme,
                ManagerKind.values()[
                        Math.floorMod(pair + scheme.ordinal() + seed / PAIRS, ManagerKind.values().length)],
                Values.values()[random.nextInt(Values.values().length)],
                Expiry.values()[random.nextInt(Expiry.values().length)],
                random.nextBoolean(),
                scheme == KeyScheme.TENANT_IN_CONVERTER
                        ? List.of(new Sku(1), new Sku(2))
                        : KEYS.get(random.nextInt(KEYS.size())));
    }

    String name() {
        return "cache" + seed + "x";
    }

    /** As the application asks its manager for it. */
    String requestedName() {
        return manager == ManagerKind.OPTIONS_IN_NAME ? name() + "#" : name();
    }

    List<String> tenants() {
        boolean byManager = manager == ManagerKind.TENANT_IN_WRITER
                || (manager == ManagerKind.TENANT_IN_NAME && scheme != KeyScheme.NO_PREFIX);
        return switch (scheme) {
            case DEFAULT, ONE_COLON, NO_COLON, NO_PREFIX -> byManager ? List.of("", "a", "b") : List.of("");
            case TENANT_REQUIRED -> List.of("a", "b");
            case TENANT_NESTED -> List.of("", "a", "b", "a:team");
            default -> List.of("", "a", "b");
        };
    }

    Stream<String> properties() {
        return Stream.of(kind.properties.split(" "))
                .filter(property -> !property.isEmpty())
                .map(property -> "lockstep."
                        + property.replace(
                                "NAME", manager == ManagerKind.TENANT_IN_NAME ? "[" + name() + "*]" : name()));
    }

    /** Zero for no expiry. */
    Duration expiryOf(Object key, Object value) {
        return Duration.ofHours(
                switch (expiry) {
                    case NONE -> 0;
                    case FIXED -> 2;
                    case BY_KEY -> List.of(1, 4, 0).get(keys.indexOf(key));
                    case BY_VALUE -> value instanceof String text ? 2 << (text.hashCode() & 3) : 1;
                    case BY_TENANT -> 1 << tenants().indexOf(Tenant.current());
                });
    }

    RedisCacheConfiguration configuration() {
        RedisSerializer<?> serializer = switch (values) {
            case JDK -> RedisSerializer.java();
            case TEXT -> RedisSerializer.string();
            case JSON -> RedisSerializer.json();
        };
        RedisCacheConfiguration base = RedisCacheConfiguration.defaultCacheConfig()
                .serializeValuesWith(SerializationPair.fromSerializer(serializer));
        base = switch (expiry) {
            case NONE, FIXED -> base.entryTtl(expiryOf("", ""));
            default -> base.entryTtl(this::expiryOf);
        };
        return withKeys(allowsNull ? base : base.disableCachingNullValues());
    }

    private RedisCacheConfiguration withKeys(RedisCacheConfiguration base) {
        return switch (scheme) {
            case DEFAULT -> base;
            case ONE_COLON -> base.computePrefixWith(name -> name + ":");
            case NO_COLON -> base.computePrefixWith(name -> "shop/" + name + "/");
            case NO_PREFIX -> base.disableKeyPrefix();
            case TENANT_FIRST -> base.computePrefixWith(name -> Tenant.current() + ":" + name + ":");
            case TENANT_REQUIRED ->
                base.computePrefixWith(name -> name + ":" + Tenant.current().charAt(0) + "::");
            case TENANT_NESTED ->
                base.computePrefixWith(
                        name -> name + "::" + (Tenant.current().isEmpty() ? "" : Tenant.current() + ":"));
            case TENANT_IN_SERIALIZER ->
                base.serializeKeysWith(SerializationPair.fromSerializer(new StringRedisSerializer() {
                    @Override
                    public byte[] serialize(String key) {
                        return super.serialize(Tenant.current() + key);
                    }
                }));
            case TENANT_IN_CONVERTER -> {
                base.configureKeyConverters(
                        all -> all.addConverter(Sku.class, String.class, sku -> Tenant.current() + "/" + sku.number()));
                yield base;
            }
        };
    }
}
