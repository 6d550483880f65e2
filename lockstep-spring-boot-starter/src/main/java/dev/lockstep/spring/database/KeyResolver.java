package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.database.LockstepDatabaseProperties.KeyLayout;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Level;
import dev.lockstep.spring.database.LockstepDatabaseProperties.Named;
import dev.lockstep.spring.internal.CacheDefinition;
import dev.lockstep.spring.internal.CacheNames;
import dev.lockstep.spring.internal.DeferredEvictions;
import dev.lockstep.spring.internal.PinnedKeyCache;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.transaction.TransactionAwareCacheDecorator;
import org.springframework.data.redis.serializer.RedisSerializationContext.SerializationPair;

/**
 * Maps each call of a database cache to a {@link Namespace}, by the prefix and the key serializer of Spring's configuration.
 *
 * <p>Nothing tells a fixed prefix from a computed one, and processes may compute different ones at their start. So the Redis keys depend
 * only on the call: each prefix has those that a cache with this fixed prefix would have.
 */
final class KeyResolver {

    private static final Logger log = LoggerFactory.getLogger(KeyResolver.class);

    /** Follows the prefix, so that an ACL for the cache's keys covers both layouts. */
    private static final String SEPARATE_SUFFIX = ":~v2";

    private static final Pattern TRAILING_ZERO = Pattern.compile("\\.\\d*0(?!\\d)");

    /** What the first resolver of a group computes at the start. The group's ReadThrough is opened with it. */
    private record Root(
            SerializationPair<Object> format, String prefix, String sharedNamespace, String separateNamespace) {}

    private final CacheGroup group;
    private final PlainEntries plain;
    private final @Nullable Cache ordinary;
    private final DeferredEvictions plainEvictions;
    private final String stem;

    /** Tells apart equal keys that Spring would store on different servers. */
    private final String serverVariant;

    private final KeyLayout layout;
    private final List<KeyLayout> evictedLayouts;
    private final boolean isSwitching;
    private final boolean evictsPlain;
    private final boolean hasRootFormat;
    private final boolean follows;
    private final boolean followsColumn;
    private final Root root;
    private final String defaultNamespace;

    /** The parent through which all other prefixes than that of the start are cleared. */
    private final String allPrefixes;

    /** @param first the group's first resolver; null if this is that one */
    KeyResolver(CacheGroup group, CacheDefinition definition, String serverVariant, @Nullable KeyResolver first) {
        this.group = group;
        Named settings = group.settings;
        boolean prepares = settings.database() == Level.PREPARE;
        this.serverVariant = serverVariant;
        stem = CacheNames.withoutOptions(CacheNames.stem(group.pattern));
        plain = new PlainEntries(definition);
        plainEvictions = prepares ? definition.ordinary().get() : definition.evictor();
        Cache springs =
                definition.isTransactionAware() ? new TransactionAwareCacheDecorator(plainEvictions) : plainEvictions;
        ordinary = prepares ? springs : null;
        layout = settings.keyLayout();
        isSwitching = ordinary != null || settings.rollout();
        // Applications also read Spring's keys by template, and rely on evictions to remove them.
        evictsPlain = isSwitching || !definition.isAutoConfigured();
        evictedLayouts = isSwitching || settings.layoutRollout() ? List.of(KeyLayout.values()) : List.of(layout);
        follows = ordinary == null && !settings.follow().isEmpty();
        followsColumn = follows && String.join(",", settings.follow()).matches("(?s).*\\(\\s*[^*\\s].*");
        root = first == null ? createRoot() : first.root;
        hasRootFormat = root.format() == definition.configuration().getValueSerializationPair();
        defaultNamespace = startupNamespace(layout);
        allPrefixes = group.rootName() + ":~all";
    }

    private Root createRoot() {
        String prefix = orElse(plain::prefix, group.rootName() + "::");
        String shared = nameOf(prefix, KeyLayout.SHARED);
        if (group.settings.rollout() && layout == KeyLayout.SHARED && prefix.equals(shared + ":")) {
            log.warn(
                    "With the prefix {}, the database cache {} has the same Redis keys as Spring's own cache. Pods on prepare replace"
                            + " its entries, and pods without Lockstep or with an earlier release fail on them. Set"
                            + " {}.key-layout=separate once all pods run this release with prepare or rollout=true",
                    prefix,
                    group.pattern,
                    group.property());
        }
        return new Root(
                plain.getCacheConfiguration().getValueSerializationPair(),
                prefix,
                shared,
                orElse(() -> nameOf(prefix, KeyLayout.SEPARATE), shared + SEPARATE_SUFFIX));
    }

    /** The application's functions may throw on a thread without a tenant. */
    private static String orElse(Supplier<String> computed, String fallback) {
        try {
            return computed.get();
        } catch (RuntimeException e) {
            return fallback;
        }
    }

    PlainEntries plain() {
        return plain;
    }

    /** Spring's own cache, if it still answers reads. */
    @Nullable
    Cache ordinary() {
        return ordinary;
    }

    /** The cache's name in meters and messages. */
    String cacheName() {
        return root.sharedNamespace();
    }

    /** A view of the group's cache that reads and writes values in this cache's format. */
    ReadThrough<Object, Object> view(ReadThrough<Object, Object> values, Namespace namespace) {
        return hasRootFormat ? values.in(namespace) : values.in(namespace, plain);
    }

    /** The only namespace in which a follower deletes keys. */
    String defaultNamespace() {
        return defaultNamespace;
    }

    /** What Spring's keys begin with; null if that is nothing, needs a tenant, or if this cache has the same keys. */
    @Nullable
    String distinctSpringPrefix() {
        String prefix = orElse(plain::prefix, "");
        return prefix.isEmpty() || prefix.equals(defaultNamespace + ":") ? null : prefix;
    }

    private String startupNamespace(KeyLayout in) {
        return in == KeyLayout.SHARED ? root.sharedNamespace() : root.separateNamespace();
    }

    /** Leaves Spring's own entries alone. */
    Eviction evictionOfAllPrefixes() {
        List<Namespace> namespaces = new ArrayList<>(List.of(Namespace.of(allPrefixes)));
        evictedLayouts.forEach(one -> namespaces.add(Namespace.of(startupNamespace(one))));
        return new Eviction(namespaces, null, null);
    }

    /** The calling thread's namespace, or the default one if it has no prefix. */
    Namespace currentNamespace() {
        try {
            return resolve("").namespace();
        } catch (RuntimeException e) {
            return Namespace.of(defaultNamespace);
        }
    }

    ResolvedKey resolve(Object key) {
        String prefix = plain.prefix();
        String text = textOf(prefix, key, layout);
        String name = nameOf(prefix, layout);
        List<String> parents = parentsOf(prefix);
        if (!name.equals(defaultNamespace)) {
            // Under the default namespace, a value also goes at once when a follower empties the cache.
            parents.add(follows ? defaultNamespace : allPrefixes);
        }
        boolean converted =
                followsColumn && !text.equals(key instanceof Enum<?> constant ? constant.name() : key.toString());
        if (followsColumn && (converted || !name.equals(defaultNamespace)) && group.shouldLog("unfollowed keys")) {
            log.info(
                    "The cache {} has keys with a computed prefix or a converter, which the database's log does not name. Their values"
                            + " live at most lockstep.follow.bound",
                    plain.getName());
        }
        return new ResolvedKey(
                new Namespace(name, serverVariant + variantOf(prefix, key, text), parents, !converted), key, text);
    }

    /** As {@link #resolve} would tell, but false on a thread that cannot compute the key. */
    boolean stillResolvesTo(ResolvedKey key) {
        try {
            return resolve(key.original()).isSameEntry(key);
        } catch (RuntimeException e) {
            return false;
        }
    }

    /** @param key null for all entries under the caller's prefix */
    Eviction eviction(@Nullable Object key) {
        String prefix = plain.prefix();
        List<Namespace> namespaces = new ArrayList<>();
        evictedLayouts.forEach(one -> namespaces.add(Namespace.of(nameOf(prefix, one))));
        if (key == null && matchesOtherPrefixes(prefix)) {
            namespaces.addAll(evictionOfAllPrefixes().namespaces());
        }
        boolean isPattern = key != null && plain.mayBePattern(key);
        return new Eviction(
                namespaces,
                key == null || isPattern || StructuredKey.hasManyTexts(key)
                        ? null
                        : evictedLayouts.stream()
                                .map(one -> StructuredKey.of(key, textOf(prefix, key, one)))
                                .toList(),
                evictsPlain ? plainEviction(prefix, isPattern ? null : key) : null);
    }

    /** For keys whose entries of Spring the application deletes itself; null for all under the prefix. */
    Eviction evictionOfDeleted(String prefix, @Nullable List<Object> keys) {
        return new Eviction(
                evictedLayouts.stream()
                        .map(one -> Namespace.of(nameOf(prefix, one)))
                        .toList(),
                keys,
                null);
    }

    private Runnable plainEviction(String prefix, @Nullable Object key) {
        // At the commit, the application's writer may no longer know the tenant.
        Runnable eviction = (plain.writerRewrites(prefix) ? plain : plainEvictions).prepareEviction(key);
        return isSwitching ? eviction : new BoundedEviction(eviction);
    }

    /** Does not keep a writer waiting for a failover. The ordinary cache repeats the eviction when Redis is back. */
    private record BoundedEviction(Runnable eviction) implements Runnable {
        @Override
        public void run() {
            LockstepConnectionFactory.within(Duration.ofSeconds(1), () -> {
                eviction.run();
                return null;
            });
        }
    }

    /** The separate layout also takes the key serializer's spelling, so that keys which it folds to one case evict each other. */
    private String textOf(String prefix, Object key, KeyLayout in) {
        String text = plain.textOf(key);
        if (in == KeyLayout.SHARED) {
            return text;
        }
        String serialized = new String(plain.redisKeyOf(prefix + text), StandardCharsets.UTF_8);
        String tail = serialized.substring(Math.max(0, serialized.length() - text.length()));
        return tail.equalsIgnoreCase(text) ? tail : text;
    }

    /** Whether the pattern by which Spring clears this prefix has another wildcard, or covers the prefix of the start. */
    private boolean matchesOtherPrefixes(String prefix) {
        String pattern = new String(plain.redisKeyOf(prefix + "*"), StandardCharsets.ISO_8859_1);
        return PinnedKeyCache.hasWildcardPrefix(pattern)
                || (root.prefix().startsWith(prefix) && !root.prefix().equals(prefix));
    }

    private String nameOf(String prefix, KeyLayout in) {
        String stem = stemOf(prefix);
        String name = stem.isBlank() ? plain.getName() : stem;
        return in == KeyLayout.SHARED ? name : name + SEPARATE_SUFFIX + serialized(prefix + "*");
    }

    private static String stemOf(String prefix) {
        int end = prefix.length();
        while (end > 0 && prefix.charAt(end - 1) == ':') {
            end--;
        }
        return prefix.substring(0, end);
    }

    /** The part of a prefix that its namespace's name lacks. */
    private static String separatorOf(String prefix) {
        String stem = stemOf(prefix);
        return stem.isBlank() ? "^" + prefix : prefix.substring(stem.length());
    }

    /** Tells apart what Spring stores under different keys, and a database cache under one. */
    private String variantOf(String prefix, Object key, String text) {
        String variant = serialized(prefix + text);
        if (!variant.isEmpty() && layout == KeyLayout.SHARED && group.shouldLog("key serializer")) {
            log.info(
                    "The cache {} has its own key serializer or writer. If that adds a tenant, tenants replace each other's entries, and get"
                            + " fewer hits. Then move the cache to {}.key-layout=separate, by a rollout with layout-rollout=true",
                    plain.getName(),
                    group.property());
        }
        if (!prefix.equals(root.prefix()) && !separatorOf(prefix).equals(separatorOf(root.prefix()))) {
            variant += " " + prefix;
        }
        // ReadThrough takes the decimals 1.5 and 1.50 for one key.
        return !StructuredKey.isPlain(key)
                        && text.contains(".")
                        && TRAILING_ZERO.matcher(text).find()
                ? variant + " " + text
                : variant;
    }

    /** What the key serializer makes of a text; empty if that is its UTF-8. */
    private String serialized(String text) {
        byte[] bytes = plain.redisKeyOf(text);
        return Arrays.equals(bytes, text.getBytes(StandardCharsets.UTF_8))
                ? ""
                : "~" + Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }

    /**
     * Spring clears by a pattern, so clearing {@code prices::} also clears {@code prices::acme:}. The shorter prefixes that a caller may
     * have are that of the start, and those that end with a delimiter after the cache's name. If the start's begins with one of
     * these, clearing it clears all prefixes.
     */
    private List<String> parentsOf(String prefix) {
        List<String> parents = new ArrayList<>();
        if (root.prefix().startsWith(prefix)) {
            return parents;
        }
        if (prefix.startsWith(root.prefix())) {
            parents.add(nameOf(root.prefix(), layout));
        }
        for (int end = 1; end < prefix.length(); end++) {
            if (isDelimiter(prefix.charAt(end - 1)) && !isDelimiter(prefix.charAt(end))) {
                String shorter = prefix.substring(0, end);
                if (shorter.contains(stem) && !root.prefix().startsWith(shorter)) {
                    parents.add(nameOf(shorter, layout));
                }
            }
        }
        return parents;
    }

    private static boolean isDelimiter(char c) {
        return c == ':' || c == '/';
    }
}
