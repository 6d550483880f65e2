package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import dev.lockstep.readthrough.internal.cache.format.KeyText;
import dev.lockstep.readthrough.internal.cache.format.Payload;
import dev.lockstep.readthrough.internal.cache.format.PayloadHeader;
import dev.lockstep.readthrough.internal.cache.protocol.Gate;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.ReadState;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.LoadVerifier;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reloads cached values in the background before they expire, while readers still get the current ones.
 *
 * <p>A refresh marks the value in Redis with a unique ID, loads, and replaces the marked value by compare-and-set. If a writer deletes the
 * key meanwhile, nothing is stored.
 *
 * <p>After a failed refresh the old value stays until it expires. A hit tries again once {@link CacheSpec#longestLoad} has passed.
 */
public final class Refreshes<K, V> {

    private static final Logger log = LoggerFactory.getLogger(Refreshes.class);

    /** These threads take connections from the application's pool, which needs most of them for itself. */
    private static final int THREADS = 4;

    private static final int MAX_QUEUED = 1_000;

    private final CacheConfig<V> spec;
    private final Gate gate;
    private final RedisEntries entries;
    private final LoadExecutor<K, V> loads;
    private final TimeAndRandom timeAndRandom;
    private final Executor executor;
    private final Set<K> refreshingKeys = ConcurrentHashMap.newKeySet();
    public final LongAdder refreshCount = new LongAdder();

    public Refreshes(
            CacheConfig<V> spec,
            Gate gate,
            RedisEntries entries,
            LoadExecutor<K, V> loads,
            TimeAndRandom timeAndRandom,
            Executor executor) {
        this.spec = spec;
        this.gate = gate;
        this.entries = entries;
        this.loads = loads;
        this.timeAndRandom = timeAndRandom;
        this.executor = executor;
    }

    /** Threads for all caches of a database. They end when they have had nothing to do for a while. */
    public static ThreadPoolExecutor newExecutor() {
        ThreadFactory threads =
                Thread.ofPlatform().name("lockstep-refresh").daemon().factory();
        ThreadPoolExecutor executor = new ThreadPoolExecutor(
                THREADS, THREADS, 10, TimeUnit.SECONDS, new ArrayBlockingQueue<>(MAX_QUEUED), threads);
        executor.allowCoreThreadTimeOut(true);
        return executor;
    }

    /** Starts a refresh after a hit, if the value is due. Does not wait. */
    public void onHit(Keyspace keyspace, K key, long refreshAtMillis) {
        if (refreshAtMillis > nowMillis() || spec.refreshAheadMillis() == 0 || !refreshingKeys.add(key)) {
            return;
        }
        try {
            executor.execute(() -> {
                try {
                    refresh(keyspace, key);
                } catch (RuntimeException e) {
                    log.debug("Cannot refresh a value of the cache '{}'", keyspace, e); // a later miss reports it
                } finally {
                    refreshingKeys.remove(key);
                }
            });
        } catch (RejectedExecutionException e) {
            refreshingKeys.remove(key); // too much to do, or closed
        }
    }

    private void refresh(Keyspace keyspace, K key) {
        KeyText text = keyspace.textOf(key);
        RedisKey valueKey = keyspace.valueKey(text);
        RedisKey generationKey = keyspace.generationKeyFor(valueKey);
        ReadState readState = markForRefresh(keyspace, valueKey, generationKey);
        if (readState == null || readState.nextStep() != ReadState.Step.LOAD) {
            return;
        }
        // Passing the current time prevents sharing a load that began before the value was marked.
        LoadExecutor.LoadResult<String> loaded =
                loads.load(key, timeAndRandom.nanoClock().getAsLong(), keyspace.verifier());
        String oldEntry = String.valueOf(readState.expectedEntry());
        String oldPayload = oldEntry.substring(EntryFormat.header(oldEntry).length());
        if (!loaded.cacheable() || !needsSameTokens(keyspace, oldPayload, loaded.statements())) {
            return;
        }
        V value = Payload.decode(loaded.payload(), spec.codec());
        // Keep the old value's parent tokens, so that a deletion of one during the load invalidates the new value.
        String fingerprint =
                keyspace.fingerprintOf(text) + PayloadHeader.parse(oldPayload).parentTokens();
        ExpiringPayload expiring =
                ExpiringPayload.of(Payload.withFingerprint(loaded.payload(), fingerprint, value), spec, timeAndRandom);
        readState = readState.afterLoad(expiring.payload());
        entries.store(keyspace, valueKey, readState, expiring.ttlMillis())
                .toCompletableFuture()
                .join();
        refreshCount.increment();
    }

    /** Whether the old value's parent tokens cover what this load has read. A refresh has fetched no others. */
    private static boolean needsSameTokens(Keyspace keyspace, String oldPayload, @Nullable StatementLog statements) {
        LoadVerifier verifier = keyspace.verifier();
        if (verifier == null || statements == null) {
            return verifier == null; // without a verifier, all loads of a key need the same tokens
        }
        Keyspace verified = verifier.verify(statements, keyspace.parentTokens()::contains);
        return verified != null
                && Objects.equals(verified.label(), keyspace.label())
                && Objects.equals(
                        verified.label(), PayloadHeader.parse(oldPayload).label());
    }

    /**
     * Reads the value again, and tries to mark it if it is still due. Returns the next state, whose step is LOAD on success; null if there
     * is nothing to refresh.
     */
    private @Nullable ReadState markForRefresh(Keyspace keyspace, RedisKey valueKey, RedisKey generationKey) {
        GateState gateState = gate.currentState();
        if (gateState == null) {
            return null;
        }
        ReadState initial = ReadState.start(
                gateState,
                valueKey.slot(),
                generationKey.slot(),
                timeAndRandom.uniqueIds().get(),
                keyspace.generationPolicy());
        ReadState readState = ReadOnlyLookup.peek(initial, valueKey, generationKey, each -> entries.get(each.key()));
        if (readState == null
                || readState.nextStep() != ReadState.Step.HIT
                || PayloadHeader.parse(String.valueOf(readState.payload())).refreshAtMillis() > nowMillis()) {
            return null;
        }
        readState = readState.startRefresh(nowMillis() + spec.maxLoadMillis());
        return readState.afterCompareAndSet(entries.compareAndSetKeepTtl(
                        valueKey.key(), String.valueOf(readState.expectedEntry()), readState.newEntry())
                .toCompletableFuture()
                .join());
    }

    private long nowMillis() {
        return timeAndRandom.wallClockMillis().getAsLong();
    }
}
