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
 * Maps the keys of a Spring cache to those of the {@link ReadThrough} that keeps it consistent with a database.
 *
 * <ul>
 *   <li>Each key prefix, which may depend on the tenant, becomes a {@link Namespace}.
 *   <li>Clearing one of a namespace's <em>parents</em> clears it too, which emulates Spring's clearing by pattern.
 *   <li>A namespace's <em>variant</em> keeps values apart that share a Redis key here but would not in Spring.
 *   <li><em>Plain</em> entries are those of Spring's ordinary cache ({@code prices::17}). During a migration from that cache (the level
 *       prepare, then the setting rollout), evictions cover plain entries too.
 * </ul>
 *
 * <p>Processes may compute different prefixes at startup, and Spring does not reveal whether a prefix is fixed. So a call's Redis key
 * depends only on that call's prefix, never on the <em>startup prefix</em>.
 */
public final class KeyResolver {

    private static final Pattern TRAILING_ZERO = Pattern.compile("\\.\\d*0(?!\\d)");

    /**
     * The value serializer, key prefix, cache name and namespace that the group's first resolver computed at startup. The group's
     * {@code ReadThrough} is opened with them.
     */
    private record StartupState(SerializationPair<Object> format, String prefix, String cacheName, String namespace) {}

    private final CacheGroup group;
    private final SpringCacheFormat springFormat;

    private final @Nullable Cache ordinaryCache;
    /** Spring's ordinary cache, which can compute a Redis key now and evict it later. */
    private final DeferredEvictions plainEvictions;
    /** The literal part of the configured pattern, such as {@code role} for {@code role:*}. */
    private final String patternStem;

    /** Tells apart equal keys that Spring would store on different servers. */
    private final String serverVariant;

    private final boolean isMigrating;
    private final boolean evictsPlain;
    private final boolean hasStartupFormat;
    private final StartupState startup;

    /** The parent through which all prefixes other than the startup prefix are cleared. */
    private final String allPrefixesNamespace;

    /** @param rootResolver the group's first resolver; null if this is that one */
    @SuppressWarnings("ReferenceEquality")
    public KeyResolver(
            CacheGroup group, CacheDefinition definition, String serverVariant, @Nullable KeyResolver rootResolver) {
        this.group = group;
        boolean isPrepareLevel = group.level == Level.PREPARE;
        this.serverVariant = serverVariant;
        patternStem = CacheNames.withoutOptions(CacheNames.stem(group.pattern));
        springFormat = new SpringCacheFormat(definition);
        plainEvictions = isPrepareLevel ? definition.ordinaryCache().get() : definition.evictor();
        Cache decorated =
                definition.isTransactionAware() ? new TransactionAwareCacheDecorator(plainEvictions) : plainEvictions;
        ordinaryCache = isPrepareLevel ? decorated : null;
        isMigrating = isPrepareLevel || group.settings.isRollingOut();
        // Applications also read Spring's keys by template, and rely on evictions to remove them.
        evictsPlain = isMigrating || !definition.isAutoConfigured();
        startup = rootResolver == null ? createStartupState() : rootResolver.startup;
        hasStartupFormat = startup.format() == definition.configuration().getValueSerializationPair();
        allPrefixesNamespace = group.rootName() + ":~all";
    }

    private StartupState createStartupState() {
        String prefix = orElse(springFormat::prefix, group.rootName() + "::");
        String name = stemOf(prefix);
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

    /** Spring's own cache, if it still answers reads. */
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

    /** The view in which to read a key. The caller is null if the application uses the cache directly. */
    public ReadThrough<Object, Object> view(
            ReadThrough<Object, Object> readThrough,
            ResolvedKey key,
            @Nullable BeanMethod caller,
            @Nullable Object @Nullable [] arguments) {
        ReadThrough<Object, Object> view = view(readThrough, key.namespace());
        if (!group.settings.follow().isEmpty()) {
            view = caller == null || arguments == null
                    ? view.calledBy("", List.of(key.columnValues()))
                    : view.calledBy(group.nameOf(caller), Arrays.asList(arguments));
        }
        if (group.isStartupPrefix(key.prefix())) {
            view = view.fromDefaultSchema();
        }
        FollowedMethods methods = group.followedMethods;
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
        return new Eviction(group, springFormat.getName(), namespaces, null, null);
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

    /**
     * Computes an eviction now, while the caller's tenant is known. It lists the namespaces, the key, and any plain eviction.
     *
     * @param key null for all entries under the caller's prefix
     */
    public Eviction eviction(@Nullable Object key) {
        String prefix = springFormat.prefix();
        List<Namespace> namespaces = new ArrayList<>(List.of(Namespace.of(namespaceNameOf(prefix))));
        if (key == null && matchesOtherPrefixes(prefix)) {
            namespaces.addAll(evictionOfAllPrefixes().namespaces());
        }
        boolean isPattern = key != null && springFormat.mayBePattern(key);
        // If the key is a pattern or has no stable text, null keys clear the whole namespaces.
        return new Eviction(
                group,
                springFormat.getName(),
                namespaces,
                key == null || isPattern || StructuredKey.hasUnstableText(key)
                        ? null
                        : List.of(StructuredKey.of(key, textOf(prefix, key))),
                evictsPlain ? plainEviction(prefix, isPattern ? null : key) : null);
    }

    /** The eviction for keys whose plain entries the application deletes itself; null keys mean all under the prefix. */
    public Eviction evictionOfDeleted(String prefix, @Nullable List<Object> keys) {
        return new Eviction(group, springFormat.getName(), List.of(Namespace.of(namespaceNameOf(prefix))), keys, null);
    }

    private Runnable plainEviction(String prefix, @Nullable Object key) {
        // At the commit, the application's writer may no longer know the tenant.
        Runnable eviction = (springFormat.writerRewrites(prefix) ? springFormat : plainEvictions).prepareEviction(key);
        return isMigrating ? eviction : new BoundedEviction(eviction);
    }

    /**
     * A plain eviction with a short timeout, so that a writer does not wait for a failover. The ordinary cache repeats the eviction when
     * Redis is back.
     */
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

    /** Whether the pattern by which Spring clears this prefix has another wildcard, or covers the startup prefix. */
    private boolean matchesOtherPrefixes(String prefix) {
        String pattern = new String(springFormat.redisKeyOf(prefix + "*"), StandardCharsets.ISO_8859_1);
        return PinnedKeyCache.hasWildcardPrefix(pattern)
                || (startup.prefix().startsWith(prefix) && !startup.prefix().equals(prefix));
    }

    private String stemOf(String prefix) {
        String stem = StringUtils.trimTrailingCharacter(prefix, ':');
        return stem.isBlank() ? springFormat.getName() : stem;
    }

    private String namespaceNameOf(String prefix) {
        return stemOf(prefix) + Namespace.SUFFIX + serializerSuffix(prefix + "*");
    }

    /**
     * The part of a prefix that its namespace's name omits, such as {@code ::} for {@code prices::}. If the name uses nothing of the
     * prefix, this is the whole prefix, marked with {@code ^}.
     */
    private static String separatorOf(String prefix) {
        String stem = StringUtils.trimTrailingCharacter(prefix, ':');
        return stem.isBlank() ? "^" + prefix : prefix.substring(stem.length());
    }

    /**
     * Computes the variant, which is usually empty. Readers get only values stored with their own variant. It encodes three differences
     * that Spring's key has and this cache's key lacks: a custom serializer's output, the prefix's separator, and trailing zeros of
     * decimals.
     */
    private String variantOf(String prefix, Object key, String text) {
        String variant = serializerSuffix(prefix + text);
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
     * delimiter. Leading parts of the startup prefix are omitted, since {@link #eviction} clears all prefixes for them.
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
                if (shorter.contains(patternStem) && !startup.prefix().startsWith(shorter)) {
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
