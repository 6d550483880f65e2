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
 * Builds the Redis keys of one {@link Namespace} of a cache. Values are at {@code PREFIX:KEY}. Cheap to create, so no process keeps
 * state per namespace.
 *
 * <p>A value is valid only while it carries the namespace's current generation token. So a writer clears the namespace by deleting its
 * generation keys. There are several, to spread reads over the shards of a cluster; they share one database lock.
 */
public final class Keyspace {

    private static final int GENERATION_KEY_COUNT = 16;
    private static final String STATE_PREFIX = "lockstep:cache:";

    private final String cacheName;
    private final String namespace;
    private final String prefix;
    /** The format and TTL of the generation tokens. */
    private final GenerationPolicy generationPolicy;
    /**
     * A hash of the namespace's variant; empty if it has none. A variant is a label: values stored under one variant are misses under any
     * other.
     */
    private final String variantFingerprint;
    /** Clearing one of these namespaces clears this one too. */
    private final List<Keyspace> parents;
    /** The tokens of the parents, and those by which a log follower invalidates the values. */
    private final List<ParentToken> parentTokens;

    /** Overrides the cache's codec, unless null. */
    private final @Nullable ValueCodec<?> codec;

    /** @param label names the tokens of one entry; null if they follow from its key */
    private record Labeling(@Nullable String label, LoadVerifier verifier) {}

    /** Null unless loads are verified. */
    private final @Nullable Labeling labeling;

    /** Filled lazily, and shared by the keyspaces of a namespace. A race is harmless, since the elements are immutable. */
    private final @Nullable RedisKey[] generationKeys;

    public Keyspace(String cacheName, String namespace, GenerationPolicy generationPolicy) {
        this(
                cacheName,
                namespace,
                generationPolicy,
                "",
                List.of(),
                List.of(),
                null,
                null,
                new RedisKey[GENERATION_KEY_COUNT]);
    }

    private Keyspace(
            String cacheName,
            String namespace,
            GenerationPolicy generationPolicy,
            String variantFingerprint,
            List<Keyspace> parents,
            List<ParentToken> parentTokens,
            @Nullable ValueCodec<?> codec,
            @Nullable Labeling labeling,
            @Nullable RedisKey[] generationKeys) {
        this.generationKeys = generationKeys;
        this.codec = codec;
        this.labeling = labeling;
        this.cacheName = cacheName;
        this.namespace = namespace;
        prefix = prefixOf(namespace);
        this.generationPolicy = generationPolicy;
        this.variantFingerprint = variantFingerprint;
        this.parents = parents;
        this.parentTokens = parentTokens;
    }

    /** The suffix keeps the values apart from those of Spring's own cache. It follows the name, so that one ACL pattern covers both. */
    private static String prefixOf(String namespace) {
        return namespace.contains(":~") ? namespace : namespace + Namespace.SUFFIX;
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
                null,
                sameName ? generationKeys : new RedisKey[GENERATION_KEY_COUNT]);
    }

    /**
     * The same keys, for values that also depend on the tokens of a log follower.
     *
     * @param policy replaces that of this namespace and of its parents
     */
    public Keyspace withFollowerTokens(List<ParentToken> tokens, GenerationPolicy policy) {
        return withTokens(tokens, policy, null);
    }

    /** As {@link #withFollowerTokens}, for an entry whose label names these tokens. */
    public Keyspace withLabeledTokens(
            List<ParentToken> tokens, GenerationPolicy policy, String label, LoadVerifier verifier) {
        return withTokens(tokens, policy, new Labeling(label, verifier));
    }

    /** The same keys and tokens, for an entry without a label whose load is verified. */
    public Keyspace withVerifier(LoadVerifier verifier) {
        return withSameKeys(generationPolicy, parentTokens, codec, new Labeling(null, verifier));
    }

    private Keyspace withTokens(List<ParentToken> tokens, GenerationPolicy policy, @Nullable Labeling newLabeling) {
        List<ParentToken> allTokens = tokensOf(parents, parent -> policy);
        allTokens.addAll(tokens);
        return withSameKeys(policy, allTokens, codec, newLabeling);
    }

    private static List<ParentToken> tokensOf(List<Keyspace> parents, Function<Keyspace, GenerationPolicy> policy) {
        List<ParentToken> tokens = new ArrayList<>();
        parents.forEach(parent -> tokens.add(
                new ParentToken(parent.generationKeyForChildren(), policy.apply(parent), ParentToken.Kind.CACHE)));
        return tokens;
    }

    public Keyspace withCodec(ValueCodec<?> other) {
        return withSameKeys(generationPolicy, parentTokens, other, labeling);
    }

    private Keyspace withSameKeys(
            GenerationPolicy policy,
            List<ParentToken> tokens,
            @Nullable ValueCodec<?> codec,
            @Nullable Labeling labeling) {
        return new Keyspace(
                cacheName, namespace, policy, variantFingerprint, parents, tokens, codec, labeling, generationKeys);
    }

    /** Null unless loads are verified. */
    public @Nullable LoadVerifier verifier() {
        return labeling == null ? null : labeling.verifier;
    }

    /** Null if the tokens follow from the key. */
    public @Nullable String label() {
        return labeling == null ? null : labeling.label;
    }

    /** The keyspace with the tokens that a stored entry with this label must carry; null if the entry is unusable. */
    public @Nullable Keyspace forStoredLabel(@Nullable String storedLabel) {
        return labeling == null || Objects.equals(labeling.label, storedLabel)
                ? this
                : labeling.verifier.keyspaceOfStored(storedLabel);
    }

    /** As {@link #forStoredLabel}, but parses the payload only if this cache labels its entries. */
    public @Nullable Keyspace forStoredPayload(String payload) {
        return labeling == null
                ? this
                : forStoredLabel(PayloadHeader.parse(payload).label());
    }

    /** The fingerprint of a key's entry, up to its parent tokens. */
    public String fingerprintOf(KeyText key) {
        boolean hasFollowerTokens = parentTokens.size() != parents.size();
        if (!hasFollowerTokens) {
            return key.fingerprint();
        }
        // Readers without parents ignore the tokens in a value, so the F hides a value with a follower's tokens from
        // them.
        return PayloadHeader.appendLabel(key.fingerprint() + "F", label());
    }

    /** The format of the values under these keys. */
    @SuppressWarnings("unchecked")
    public <V> ValueCodec<V> codec(CacheConfig<V> spec) {
        return codec == null ? spec.codec() : (ValueCodec<V>) codec;
    }

    /** Returns a key's Redis name and fingerprint. The fingerprint is a hash that is stored with the value, and must match on a read. */
    public KeyText textOf(Object key) {
        KeyText text = KeyText.of(key);
        return variantFingerprint.isEmpty() ? text : new KeyText(text.name(), text.fingerprint() + variantFingerprint);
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

    /** A hash of the cache's name. Under this ID the database records how long writers must wait for in-process caches (the lease). */
    public int leaseId() {
        return RedisKey.of(STATE_PREFIX + cacheName).lockId();
    }

    /** The name that the application gave the cache. */
    @Override
    public String toString() {
        return cacheName;
    }
}
