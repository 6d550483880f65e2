package dev.lockstep.readthrough.internal.cache.store;

import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.format.Digest;
import dev.lockstep.readthrough.internal.cache.format.KeyText;
import dev.lockstep.readthrough.internal.cache.format.PayloadHeader;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One {@link Namespace} of a cache: the Redis keys of its values and tokens, and what a stored value must carry to be a hit. Immutable, and
 * cheap to create, so no process keeps state per namespace.
 *
 * <p>Values are at {@code PREFIX:KEY}. Each carries the namespace's current generation token, so a writer clears the namespace by deleting
 * its generation keys. There are several, to spread reads over the shards of a cluster; they share one database lock.
 *
 * <p>A value's fingerprint holds the {@link #parentTokens} too. In a followed cache these differ from value to value, so each read has its
 * own copy of the keyspace, from one of the {@code with...} methods.
 */
public final class Keyspace {

    private static final int GENERATION_KEY_COUNT = 16;
    private static final String STATE_PREFIX = "lockstep:cache:";
    /** Begins each suffix that Lockstep adds to a name, such as {@link Namespace#SUFFIX}. */
    private static final String SUFFIX_START = ":~";

    private final String cacheName;
    private final String namespace;
    private final String prefix;
    private final GenerationPolicy generationPolicy;
    /** A hash of the namespace's variant; empty if it has none. Values stored under one variant are misses under any other. */
    private final String variantHash;
    /** Clearing one of these namespaces clears this one too. */
    private final List<Keyspace> parents;
    /** Exactly one token for each of the parents, and then those by which a log follower invalidates the values. */
    private final List<ParentToken> parentTokens;
    /** Overrides the cache's codec, unless null. */
    private final @Nullable ValueCodec<?> codec;
    /** Chooses the follower's tokens from the statements of a load; null if this cache does not look at them. */
    private final @Nullable LoadVerifier verifier;
    /** Names the tokens that the verifier has chosen; null if they follow from the key. */
    private final @Nullable String label;
    /** Filled lazily, and shared by the keyspaces of a namespace. A race is harmless, since the elements are immutable. */
    private final @Nullable RedisKey[] generationKeys;

    public Keyspace(String cacheName, String namespace, GenerationPolicy generationPolicy) {
        this(
                cacheName,
                namespace,
                generationPolicy,
                /* variantHash= */ "",
                /* parents= */ List.of(),
                /* parentTokens= */ List.of(),
                /* codec= */ null,
                /* verifier= */ null,
                /* label= */ null,
                new RedisKey[GENERATION_KEY_COUNT]);
    }

    private Keyspace(
            String cacheName,
            String namespace,
            GenerationPolicy generationPolicy,
            String variantHash,
            List<Keyspace> parents,
            List<ParentToken> parentTokens,
            @Nullable ValueCodec<?> codec,
            @Nullable LoadVerifier verifier,
            @Nullable String label,
            @Nullable RedisKey[] generationKeys) {
        this.cacheName = cacheName;
        this.namespace = namespace;
        prefix = prefixOf(namespace);
        this.generationPolicy = generationPolicy;
        this.variantHash = variantHash;
        this.parents = parents;
        this.parentTokens = parentTokens;
        this.codec = codec;
        this.verifier = verifier;
        this.label = label;
        this.generationKeys = generationKeys;
    }

    /** Adds the suffix, unless there is one. It keeps our values apart from Spring's, and follows the name so that one ACL covers both. */
    private static String prefixOf(String namespace) {
        return namespace.contains(SUFFIX_START) ? namespace : namespace + Namespace.SUFFIX;
    }

    /** The keyspace of another namespace of this cache. It uses {@code otherPolicy} unless the namespaces have the same name. */
    public Keyspace forNamespace(Namespace other, GenerationPolicy otherPolicy) {
        boolean sameName = prefixOf(other.name()).equals(prefix);
        if (sameName && other.variant().isEmpty() && other.parents().isEmpty()) {
            return this;
        }
        List<Keyspace> otherParents = new ArrayList<>();
        other.parents().forEach(parent -> otherParents.add(forNamespace(Namespace.of(parent), otherPolicy)));
        return new Keyspace(
                cacheName,
                other.name(),
                sameName ? generationPolicy : otherPolicy,
                other.variant().isEmpty() ? "" : Digest.of(other.variant()),
                otherParents,
                tokensOf(otherParents, Keyspace::generationPolicy),
                codec,
                /* verifier= */ null,
                /* label= */ null,
                sameName ? generationKeys : new RedisKey[GENERATION_KEY_COUNT]);
    }

    /** The same keys, for values that also carry a follower's tokens. The policy replaces that of this namespace and its parents. */
    public Keyspace withFollowerTokens(List<ParentToken> tokens, GenerationPolicy policy) {
        List<ParentToken> allTokens = afterTokensOfParents(tokens, policy);
        return withSameKeys(policy, allTokens, codec, /* verifier= */ null, /* label= */ null);
    }

    /** As {@link #withFollowerTokens}, for an entry whose label names these tokens. */
    public Keyspace withLabeledTokens(
            List<ParentToken> tokens, GenerationPolicy policy, String label, LoadVerifier verifier) {
        return withSameKeys(policy, afterTokensOfParents(tokens, policy), codec, verifier, label);
    }

    /** The same keys and tokens, for an entry without a label whose load is verified. */
    public Keyspace withVerifier(LoadVerifier verifier) {
        return withSameKeys(generationPolicy, parentTokens, codec, verifier, /* label= */ null);
    }

    private List<ParentToken> afterTokensOfParents(List<ParentToken> followerTokens, GenerationPolicy policy) {
        List<ParentToken> allTokens = tokensOf(parents, parent -> policy);
        allTokens.addAll(followerTokens);
        return allTokens;
    }

    private static List<ParentToken> tokensOf(List<Keyspace> parents, Function<Keyspace, GenerationPolicy> policy) {
        List<ParentToken> tokens = new ArrayList<>();
        parents.forEach(parent -> tokens.add(
                new ParentToken(parent.generationKeyForChildren(), policy.apply(parent), ParentToken.Kind.CACHE)));
        return tokens;
    }

    public Keyspace withCodec(ValueCodec<?> other) {
        return withSameKeys(generationPolicy, parentTokens, other, verifier, label);
    }

    private Keyspace withSameKeys(
            GenerationPolicy policy,
            List<ParentToken> tokens,
            @Nullable ValueCodec<?> codec,
            @Nullable LoadVerifier verifier,
            @Nullable String label) {
        return new Keyspace(
                cacheName, namespace, policy, variantHash, parents, tokens, codec, verifier, label, generationKeys);
    }

    public @Nullable LoadVerifier verifier() {
        return verifier;
    }

    public @Nullable String label() {
        return label;
    }

    /** The keyspace with the tokens that a stored entry with this label must carry; null if the entry is unusable. */
    public @Nullable Keyspace forStoredLabel(@Nullable String storedLabel) {
        return verifier == null || Objects.equals(label, storedLabel) ? this : verifier.keyspaceOfStored(storedLabel);
    }

    /** As {@link #forStoredLabel}, but parses the payload only if this cache labels its entries. */
    public @Nullable Keyspace forStoredPayload(String payload) {
        return verifier == null
                ? this
                : forStoredLabel(PayloadHeader.parse(payload).label());
    }

    /** The start of the fingerprint of a key's entry. The caller appends the current value of each of the {@link #parentTokens}. */
    public String fingerprintOf(KeyText key) {
        int followerTokenCount = parentTokens.size() - parents.size();
        // A reader that expects no parent tokens ignores those in a value. So a followed value gets an F into the part
        // that every reader compares, which makes it a miss for readers that do not follow the log.
        return followerTokenCount == 0 ? key.fingerprint() : PayloadHeader.appendLabel(key.fingerprint() + "F", label);
    }

    /** The format of the values under these keys. */
    @SuppressWarnings("unchecked")
    public <V> ValueCodec<V> codec(CacheConfig<V> spec) {
        return codec == null ? spec.codec() : (ValueCodec<V>) codec;
    }

    /** A key's Redis name, and its part of the fingerprint, which includes the variant. */
    public KeyText textOf(Object key) {
        KeyText text = KeyText.of(key);
        return variantHash.isEmpty() ? text : new KeyText(text.name(), text.fingerprint() + variantHash);
    }

    /**
     * The Redis key of an application's key.
     *
     * @throws IllegalArgumentException if the key has no text that is the same in all processes
     */
    public RedisKey valueKeyOf(Object key) {
        return valueKey(KeyText.of(key));
    }

    public RedisKey valueKey(KeyText key) {
        return valueKeyNamed(key.name());
    }

    /** The Redis key of a {@linkplain KeyText#name key's name}. */
    public RedisKey valueKeyNamed(String name) {
        return RedisKey.of(prefix + ":" + name);
    }

    public List<RedisKey> valueKeysOf(Collection<?> keys) {
        return keys.stream().map(this::valueKeyOf).toList();
    }

    /** The key of the generation token that this value must carry. */
    public RedisKey generationKeyFor(RedisKey valueKey) {
        return generationKey(valueKey.slot() % GENERATION_KEY_COUNT);
    }

    /** The key of the generation token that values of child namespaces must carry. */
    public RedisKey generationKeyForChildren() {
        return generationKey(0);
    }

    private RedisKey generationKey(int index) {
        RedisKey generationKey = generationKeys[index];
        if (generationKey == null) {
            RedisKey redisKey = RedisKey.of(STATE_PREFIX + prefix + ":" + index);
            // The lock name omits the index, so that all generation keys share one lock.
            String lockName = redisKey.key().substring(0, redisKey.key().lastIndexOf(':'));
            generationKey = new RedisKey(redisKey.key(), redisKey.slot(), lockName);
            generationKeys[index] = generationKey;
        }
        return generationKey;
    }

    public String namespace() {
        return namespace;
    }

    /** What the Redis keys of the values begin with. */
    public String prefix() {
        return prefix;
    }

    public List<ParentToken> parentTokens() {
        return parentTokens;
    }

    public List<Keyspace> parents() {
        return parents;
    }

    public GenerationPolicy generationPolicy() {
        return generationPolicy;
    }

    public List<RedisKey> generationKeys() {
        return IntStream.range(0, GENERATION_KEY_COUNT)
                .mapToObj(this::generationKey)
                .toList();
    }

    /** The ID of the database lock that a writer holds to stop readers from caching any key of this namespace. */
    public int lockId() {
        return generationKey(0).lockId();
    }

    /** A hash of the cache's name, under which the gate records the lease of its near caches. */
    public int leaseId() {
        return RedisKey.of(STATE_PREFIX + cacheName).lockId();
    }

    /** The name that the application gave the cache. */
    @Override
    public String toString() {
        return cacheName;
    }
}
