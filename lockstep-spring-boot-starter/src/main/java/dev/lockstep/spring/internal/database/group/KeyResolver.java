package dev.lockstep.spring.internal.database.group;

import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.cache.common.BeanMethod;
import dev.lockstep.spring.internal.cache.common.CacheDefinition;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.common.DeferredEvictions;
import dev.lockstep.spring.internal.cache.common.PinnedKeyCache;
import dev.lockstep.spring.internal.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.internal.database.follow.FollowedMethods;
import dev.lockstep.spring.internal.database.key.ResolvedKey;
import dev.lockstep.spring.internal.database.key.SpringCacheFormat;
import dev.lockstep.spring.internal.database.key.StructuredKey;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;
import org.springframework.cache.transaction.TransactionAwareCacheDecorator;
import org.springframework.data.redis.serializer.RedisSerializationContext.SerializationPair;
import org.springframework.util.StringUtils;

/**
 * Maps the keys of a Spring cache to those of the {@link ReadThrough} that keeps it consistent with a database. For example, Spring's
 * {@code prices::17} becomes the key {@code 17} in the {@link Namespace} {@code prices:~v2}. A namespace has three parts:
 *
 * <ul>
 *   <li>Its <em>name</em> begins its Redis keys, and is derived from the caller's key prefix, which may depend on the tenant.
 *   <li>Its <em>parents</em> are the namespaces whose clearing clears it too. They emulate Spring's clearing by pattern.
 *   <li>Its <em>variant</em> keeps values apart that share a Redis key here but would not in Spring.
 * </ul>
 *
 * <p>The <em>startup prefix</em> is the one that the group computed at startup. It may differ between processes, so it affects only parents
 * and variants. The name never depends on it, so that all processes evict the same Redis key.
 */
public final class KeyResolver {

    private static final Pattern TRAILING_ZERO = Pattern.compile("\\.\\d*0(?!\\d)");

    /** What the group's root resolver computed at startup. The group's {@code ReadThrough} is opened with these values. */
    private record StartupState(SerializationPair<Object> format, String prefix, String cacheName, String namespace) {}

    private final CacheGroup group;
    private final SpringCacheFormat springFormat;

    private final @Nullable Cache ordinaryCache;
    /** Spring's ordinary cache, which can compute a Redis key now and evict it later. */
    private final DeferredEvictions plainEvictions;
    /** The literal part of the configured pattern, such as {@code role} for {@code role:*}. */
    private final String patternLiteral;

    /** Tells apart equal keys that Spring would store on different servers. */
    private final String serverVariant;

    private final boolean isMigrating;
    private final boolean evictsPlain;
    private final boolean hasStartupFormat;
    private final StartupState startup;

    /** A parent of every namespace but that of the startup prefix. Clearing these two thus clears the whole group. */
    private final String allPrefixesNamespace;

    /** @param rootResolver the resolver with which the group is opened; null when that one is being created */
    @SuppressWarnings("ReferenceEquality")
    public KeyResolver(
            CacheGroup group, CacheDefinition definition, String serverVariant, @Nullable KeyResolver rootResolver) {
        this.group = group;
        boolean isPrepareLevel = group.level == Level.PREPARE;
        this.serverVariant = serverVariant;
        patternLiteral = CacheNames.withoutOptions(CacheNames.stem(group.pattern));
        springFormat = new SpringCacheFormat(definition);
        plainEvictions = isPrepareLevel ? definition.ordinaryCache().get() : definition.evictor();
        Cache decorated =
                definition.isTransactionAware() ? new TransactionAwareCacheDecorator(plainEvictions) : plainEvictions;
        ordinaryCache = isPrepareLevel ? decorated : null;
        isMigrating = isPrepareLevel || group.settings.isRollingOut();
        // An application with its own cache manager may read plain entries by template, and rely on their eviction.
        evictsPlain = isMigrating || !definition.isAutoConfigured();
        startup = rootResolver == null ? createStartupState() : rootResolver.startup;
        hasStartupFormat = startup.format() == definition.configuration().getValueSerializationPair();
        allPrefixesNamespace = group.rootName() + ":~all";
    }

    private StartupState createStartupState() {
        String prefix = orElse(springFormat::prefix, group.rootName() + "::");
        String name = baseNameOf(prefix);
        return new StartupState(
                springFormat.getCacheConfiguration().getValueSerializationPair(),
                prefix,
                name,
                orElse(() -> namespaceNameOf(prefix), name + Namespace.SUFFIX));
    }

    /** The prefix of this cache on a thread that has no tenant, as at the start. */
    public String prefixWithoutTenant() {
        return orElse(springFormat::prefix, springFormat.getName() + "::");
    }

    /** The application's functions may throw on a thread without a tenant. */
    private static String orElse(Supplier<String> computed, String fallback) {
        try {
            return computed.get();
        } catch (RuntimeException e) {
            return fallback;
        }
    }

    public SpringCacheFormat springFormat() {
        return springFormat;
    }

    /** Spring's ordinary cache, which answers reads at the level prepare; null at other levels. */
    public @Nullable Cache ordinaryCache() {
        return ordinaryCache;
    }

    /** The cache's name in meters and messages. */
    public String cacheName() {
        return startup.cacheName();
    }

    /** A view of the group's cache that reads and writes values in this cache's format. */
    public ReadThrough<Object, Object> view(ReadThrough<Object, Object> readThrough, Namespace namespace) {
        return hasStartupFormat ? readThrough.in(namespace) : readThrough.in(namespace, springFormat);
    }

    /** The view in which to read a key. It tells a followed cache what the key depends on. The caller is null for a direct cache call. */
    public ReadThrough<Object, Object> viewForRead(
            ReadThrough<Object, Object> readThrough,
            ResolvedKey key,
            @Nullable BeanMethod caller,
            @Nullable Object @Nullable [] arguments) {
        ReadThrough<Object, Object> view = view(readThrough, key.namespace());
        if (!group.settings.follow().isEmpty()) { // follow=auto learns which arguments of each method name rows
            view = caller == null || arguments == null
                    ? view.calledBy(/* method= */ "", List.of(key.columnValues()))
                    : view.calledBy(group.nameOf(caller), Arrays.asList(arguments));
        }
        if (group.isStartupPrefix(key.prefix())) { // any other prefix may stand for a tenant with its own schema
            view = view.fromDefaultSchema();
        }
        FollowedMethods methods = group.followedMethods; // null without follow rules, such as product(id)
        return methods == null
                ? view
                : view.followedBy(methods.rulesFor(caller, key.text()), key.prefix(), any -> key.columnValues());
    }

    /** The namespace of the startup prefix. */
    public String defaultNamespace() {
        return startup.namespace();
    }

    /** The prefix of Spring's plain keys; null if it is empty, or cannot be computed without a tenant. */
    public @Nullable String fixedSpringPrefix() {
        String prefix = orElse(springFormat::prefix, "");
        return prefix.isEmpty() ? null : prefix;
    }

    /** An eviction that clears the namespaces of all prefixes, but no plain entries. */
    public Eviction evictionOfAllPrefixes() {
        List<Namespace> namespaces = List.of(Namespace.of(allPrefixesNamespace), Namespace.of(defaultNamespace()));
        return new Eviction(group, springFormat.getName(), namespaces, Eviction.ALL_KEYS, /* plainEviction= */ null);
    }

    /** The calling thread's namespace, or the default one if it has no prefix. */
    public Namespace currentNamespace() {
        try {
            return resolve("").namespace();
        } catch (RuntimeException e) {
            return Namespace.of(defaultNamespace());
        }
    }

    /** Converts an application's key to its text and namespace, using the calling thread's prefix. */
    public ResolvedKey resolve(Object key) {
        String prefix = springFormat.prefix();
        String text = textOf(prefix, key);
        String name = namespaceNameOf(prefix);
        List<String> parents = parentsOf(prefix);
        if (!name.equals(defaultNamespace())) {
            parents.add(allPrefixesNamespace);
        }
        return new ResolvedKey(
                new Namespace(name, serverVariant + variantOf(prefix, key, text), parents), prefix, key, text);
    }

    /** Whether the key resolves to the same entry on this thread; false if it cannot be resolved here. */
    public boolean stillResolvesTo(ResolvedKey key) {
        try {
            return resolve(key.original()).isSameEntry(key);
        } catch (RuntimeException e) {
            return false;
        }
    }

    /** The eviction of one key under the caller's prefix. */
    public Eviction evictionOf(Object key) {
        String prefix = springFormat.prefix();
        if (springFormat.mayBePattern(key)) {
            return eviction(prefix, Eviction.ALL_KEYS, plainEviction(prefix, /* key= */ null));
        }
        List<Object> keys = StructuredKey.hasUnstableText(key)
                ? Eviction.ALL_KEYS // an equal key may be stored under another text
                : List.of(StructuredKey.of(key, textOf(prefix, key)));
        return eviction(prefix, keys, plainEviction(prefix, key));
    }

    /** The eviction for {@code Cache.clear}, under the caller's prefix. */
    public Eviction evictionOfAllKeys() {
        String prefix = springFormat.prefix();
        List<Namespace> namespaces = new ArrayList<>(List.of(Namespace.of(namespaceNameOf(prefix))));
        if (clearsOtherPrefixes(prefix)) {
            namespaces.addAll(evictionOfAllPrefixes().namespaces());
        }
        Runnable plainEviction = plainEviction(prefix, /* key= */ null);
        return new Eviction(group, springFormat.getName(), namespaces, Eviction.ALL_KEYS, plainEviction);
    }

    /** The eviction of these keys, or of {@link Eviction#ALL_KEYS}, under one prefix. */
    public Eviction eviction(String prefix, @Nullable List<Object> keys, @Nullable Runnable plainEviction) {
        List<Namespace> namespaces = List.of(Namespace.of(namespaceNameOf(prefix)));
        return new Eviction(group, springFormat.getName(), namespaces, keys, plainEviction);
    }

    /** Evicts the plain entry of a key, or all under the prefix if the key is null. Returns null if nobody reads plain entries. */
    private @Nullable Runnable plainEviction(String prefix, @Nullable Object key) {
        if (!evictsPlain) {
            return null;
        }
        // Bypass a custom writer that changes keys: at the commit, it may no longer know the tenant.
        Runnable eviction = (springFormat.writerRewrites(prefix) ? springFormat : plainEvictions).prepareEviction(key);
        return isMigrating ? eviction : new BoundedEviction(eviction);
    }

    /** A plain eviction that does not wait for a failover. After its timeout, the ordinary cache repeats it when Redis is back. */
    private record BoundedEviction(Runnable eviction) implements Runnable {
        @Override
        public void run() {
            LockstepConnectionFactory.within(Duration.ofSeconds(1), () -> {
                eviction.run();
                return null;
            });
        }
    }

    /** The text of a key, with any case folding of the key serializer, so that keys that it treats as equal evict each other. */
    private String textOf(String prefix, Object key) {
        String text = springFormat.textOf(key);
        String serialized = new String(springFormat.redisKeyOf(prefix + text), StandardCharsets.UTF_8);
        String tail = serialized.substring(Math.max(0, serialized.length() - text.length()));
        return tail.equalsIgnoreCase(text) ? tail : text;
    }

    /** Whether Spring's {@code PREFIX*} would match other prefixes too: it has a second wildcard, or covers the startup prefix. */
    private boolean clearsOtherPrefixes(String prefix) {
        String pattern = new String(springFormat.redisKeyOf(prefix + "*"), StandardCharsets.ISO_8859_1);
        return PinnedKeyCache.hasWildcardPrefix(pattern)
                || (startup.prefix().startsWith(prefix) && !startup.prefix().equals(prefix));
    }

    /** The prefix without its trailing colons, or the cache's name if that leaves nothing. */
    private String baseNameOf(String prefix) {
        String trimmed = StringUtils.trimTrailingCharacter(prefix, ':');
        return trimmed.isBlank() ? springFormat.getName() : trimmed;
    }

    private String namespaceNameOf(String prefix) {
        return baseNameOf(prefix) + Namespace.SUFFIX + serializerSuffix(prefix + "*");
    }

    /** What {@link #baseNameOf} omits: {@code ::} for {@code prices::}. If that is the whole prefix, it is marked with {@code ^}. */
    private static String separatorOf(String prefix) {
        String trimmed = StringUtils.trimTrailingCharacter(prefix, ':');
        return trimmed.isBlank() ? "^" + prefix : prefix.substring(trimmed.length());
    }

    /** Encodes what tells two keys apart in Spring but is lost in this cache's Redis key. Usually that is nothing. */
    private String variantOf(String prefix, Object key, String text) {
        String variant = serializerSuffix(prefix + text);
        // The prefixes "prices:" and "prices::" have the same namespace name.
        if (!prefix.equals(startup.prefix()) && !separatorOf(prefix).equals(separatorOf(startup.prefix()))) {
            variant += " " + prefix;
        }
        // ReadThrough treats the decimals 1.5 and 1.50 as the same key.
        boolean hasTrailingZero = !StructuredKey.isPlain(key)
                && text.contains(".")
                && TRAILING_ZERO.matcher(text).find();
        return hasTrailingZero ? variant + " " + text : variant;
    }

    /** Encodes the key serializer's output for a text; empty if that is just its UTF-8. */
    private String serializerSuffix(String text) {
        byte[] bytes = springFormat.redisKeyOf(text);
        return Arrays.equals(bytes, text.getBytes(StandardCharsets.UTF_8))
                ? ""
                : "~" + Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }

    /**
     * Returns the namespaces whose clearing must also clear this prefix. Spring clears by pattern, so clearing {@code prices::} also clears
     * {@code prices::acme:}.
     *
     * <p>The candidates are the startup prefix, and each leading part of this prefix that contains the cache's name and ends with a
     * delimiter. Leading parts of the startup prefix are omitted, since clearing one of them clears all prefixes anyway.
     */
    private List<String> parentsOf(String prefix) {
        List<String> parents = new ArrayList<>();
        if (startup.prefix().startsWith(prefix)) {
            return parents;
        }
        if (prefix.startsWith(startup.prefix())) {
            parents.add(namespaceNameOf(startup.prefix()));
        }
        for (int end = 1; end < prefix.length(); end++) {
            if (isDelimiter(prefix.charAt(end - 1)) && !isDelimiter(prefix.charAt(end))) {
                String shorter = prefix.substring(0, end);
                if (shorter.contains(patternLiteral) && !startup.prefix().startsWith(shorter)) {
                    parents.add(namespaceNameOf(shorter));
                }
            }
        }
        return parents;
    }

    private static boolean isDelimiter(char c) {
        return c == ':' || c == '/';
    }
}
