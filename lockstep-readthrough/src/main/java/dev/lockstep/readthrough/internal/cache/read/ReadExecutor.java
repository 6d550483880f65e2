package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.format.KeyText;
import dev.lockstep.readthrough.internal.cache.format.Payload;
import dev.lockstep.readthrough.internal.cache.jdbc.WriterLocks;
import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import dev.lockstep.readthrough.internal.cache.protocol.Gate;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.ReadState;
import dev.lockstep.readthrough.internal.cache.read.LookupResult.Hit;
import dev.lockstep.readthrough.internal.cache.read.LookupResult.Miss;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.LoadVerifier;
import dev.lockstep.readthrough.internal.cache.store.RecentGenerations;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Performs the I/O of cache reads. Each key has a {@code Read}, whose {@link ReadState} names the next step. Each round sends the commands
 * of that step, receives the replies, and ends the hits. For the misses it checks the writers' locks and loads, or waits for another
 * reader's load. The keys of one call share a pipeline, lock check and load.
 *
 * <p>{@link #get} and {@link #getAll} run the cache's loader. With {@link #lookUp}, the caller loads and then fills the claim.
 */
public final class ReadExecutor<K, V> {

    /** Receives each hit; must not block. */
    public interface HitListener<K> {
        void onHit(Keyspace keyspace, K key, String payload);
    }

    private final CacheConfig<V> spec;

    private final Gate gate;
    private final RedisEntries entries;
    private final UnresponsiveShards unresponsiveShards;
    private final RecentGenerations recentGenerations;
    private final ParentGenerations parentGenerations;
    private final LoadExecutor<K, V> loads;
    private final TimeAndRandom timeAndRandom;
    private final HitListener<K> hitListener;
    private final @Nullable StaleValues<V> staleValues;

    public final LongAdder hits = new LongAdder();
    public final LongAdder staleHits = new LongAdder();
    /** Counts reads whose value was loaded but not cached. */
    public final LongAdder unfilled = new LongAdder();

    public final LongAdder waits = new LongAdder();

    private final ActiveClaims activeClaims;
    /** Lets a key bypass the cache for a while if caching makes its reads slower. */
    private final ReadCostMonitor costMonitor;

    private final Warnings warnings;

    /** The read of one key. It <em>is held</em> once it has the claim and has found the locks free: only then may it store a value. */
    private final class Read implements LookupResult.Claim {
        final Keyspace keyspace;
        final K key;
        final KeyText keyText;
        final long startNanos = nowNanos();
        final RedisKey valueKey;
        final RedisKey generationKey;

        ReadState state;
        final ReadTokens tokens;

        /** What was found or loaded; null if the key has no value. */
        @Nullable
        V value;

        /** Whether Redis answered, but had no usable value. */
        boolean missed;

        // The commands in flight, from send() to receive().
        long sentAtNanos;

        @Nullable
        CompletionStage<EntryReply> pendingReply;

        @Nullable
        CompletableFuture<EntryReply> pendingGeneration;

        @Nullable
        Supplier<@Nullable Hit<V>> pendingStale;

        WaitMode waitMode = WaitMode.FULL;

        /** Null until this read has found another reader's claim. */
        @Nullable
        ClaimWait claimWait;

        @Nullable
        String firstOtherClaim;

        /** Whether the key now has a different claim than {@link #firstOtherClaim}, so that the first load has stored nothing. */
        boolean sawLaterClaim;

        /** If so, the duration of this read's own load becomes the measure for later waits. */
        boolean adaptiveWaitTimedOut;

        /** What the load has run; null unless the cache verifies that. */
        @Nullable
        StatementLog statements;

        // When the caller began its own load, and how often the database's primary had changed by then.
        long loadStartNanos;
        long primaryChangeCount;

        Read(Keyspace keyspace, K key) {
            this.keyspace = keyspace;
            this.key = key;
            keyText = keyspace.textOf(key);
            valueKey = keyspace.valueKey(keyText);
            generationKey = keyspace.generationKeyFor(valueKey);
            tokens = new ReadTokens(parentGenerations, keyspace);
            state = initialState();
        }

        private ReadState initialState() {
            GateState gateState = costMonitor.isBypassed(valueKey) ? null : gate.currentState();
            // All slots of GateState.INITIAL are closed, so the read then bypasses Redis.
            ReadState initial = ReadState.start(
                    gateState == null ? GateState.INITIAL : gateState,
                    valueKey.slot(),
                    generationKey.slot(),
                    timeAndRandom.uniqueIds().get(),
                    keyspace.generationPolicy());
            return unresponsiveShards.shouldSkip(valueKey) || unresponsiveShards.shouldSkip(generationKey)
                    ? initial.bypassRedis()
                    : initial;
        }

        boolean isAt(ReadState.Step step) {
            return state.nextStep() == step;
        }

        void send() {
            sentAtNanos = nowNanos();
            switch (state.nextStep()) {
                case GET_OR_CLAIM -> {
                    // Tokens must come from a primary, but soon-equal caches read them with a plain GET. So the claim
                    // goes last: if the same node accepts that write, it was still a primary.
                    tokens.fetchPredicted();
                    pendingGeneration = recentGenerations.get(generationKey.key());
                    if (pendingGeneration == null) {
                        pendingGeneration = recentGenerations.fetch(
                                generationKey.key(), () -> unresponsiveShards.read(generationKey));
                    }
                    pendingReply = entries.getOrClaim(valueKey.key(), state.newEntry(), spec.claimTtlMillis());
                }
                case CREATE_GENERATION ->
                    pendingReply = entries.compareAndSet(
                            generationKey.key(),
                            state.expectedEntry(),
                            state.newEntry(),
                            keyspace.generationPolicy().ttlMillis());
                case CLAIM_INVALID_ENTRY -> {
                    tokens.onMiss();
                    pendingReply = entries.compareAndSet(
                            valueKey.key(), state.expectedEntry(), state.newEntry(), spec.claimTtlMillis());
                }
                case LOAD_UNCACHED -> pendingStale = staleValues == null ? null : staleValues.lookUp(keyspace, keyText);
                default -> {}
            }
        }

        /** A read that would bypass Redis gets a stale value instead, if the reason is an outage of the database. */
        boolean tryCompleteAsStale() {
            if (staleValues == null || !isAt(ReadState.Step.LOAD_UNCACHED)) {
                return false;
            }
            Hit<V> stale = (pendingStale == null ? staleValues.lookUp(keyspace, keyText) : pendingStale).get();
            if (stale != null) {
                value = stale.value();
                hits.increment();
                staleHits.increment();
            }
            return stale != null;
        }

        /** Waits for the reply to {@link #send}, advances the state, and does the bookkeeping for the step that this has led to. */
        void receive() {
            CompletionStage<EntryReply> pending = pendingReply;
            pendingReply = null;
            if (pending == null) {
                return;
            }
            EntryReply reply = pending.toCompletableFuture().join();
            RedisKey answeredKey = isAt(ReadState.Step.CREATE_GENERATION) ? generationKey : valueKey;
            unresponsiveShards.recordReply(answeredKey, reply, sentAtNanos);
            state = isAt(ReadState.Step.GET_OR_CLAIM)
                    ? state.afterGetOrClaim(reply, awaitGeneration())
                    : state.afterCompareAndSet(reply);
            if (isAt(ReadState.Step.LOAD_UNCACHED)) {
                entries.compareAndDelete(valueKey.key(), state.claim()); // in case it was set
                // A reply that the gate does not trust may be the first sign of a failover.
                if (reply.isUsable()) {
                    gate.pollFaster();
                }
            }
            if (isAt(ReadState.Step.AWAIT_OTHER_LOAD)) {
                sawLaterClaim = firstOtherClaim != null && !firstOtherClaim.equals(reply.text());
                firstOtherClaim = firstOtherClaim == null ? reply.text() : firstOtherClaim;
            }
            if (isAt(ReadState.Step.CHECK_LOCKS)) {
                missed = true;
                tokens.onMiss();
                activeClaims.register(valueKey.key(), state.claim(), sentAtNanos);
            }
        }

        /** A writer that holds one of these locks may be changing the value. */
        IntStream lockIds() {
            return IntStream.concat(
                    IntStream.of(valueKey.lockId(), generationKey.lockId()),
                    keyspace.parents().stream().mapToInt(Keyspace::lockId));
        }

        /** Sets {@link #value}, unless a parent token has changed, or the entry is of another key or release of the application. */
        boolean tryDecode(Keyspace stored, String payload) {
            String fingerprint = tokens.fetchFingerprint(stored, keyText);
            try {
                value = fingerprint == null ? null : Payload.decodeVerified(payload, fingerprint, keyspace.codec(spec));
                return fingerprint != null;
            } catch (RuntimeException e) {
                return false;
            }
        }

        /** The reply for the generation key. It counts as unavailable if a parent token is, so that the read bypasses Redis. */
        private EntryReply awaitGeneration() {
            return tokens.areAvailable() && pendingGeneration != null
                    ? pendingGeneration.join()
                    : EntryReply.UNAVAILABLE;
        }

        @Override
        public boolean isHeld() {
            return isAt(ReadState.Step.LOAD);
        }

        @Override
        public @Nullable StatementLog statements() {
            return statements;
        }

        /** Caches a value that the caller has loaded itself, provided that this read holds the claim. */
        @Override
        public void fill(String payload, long maxTtlMillis) {
            boolean decodable = isHeld();
            try {
                value = decodable ? Payload.decode(payload, keyspace.codec(spec)) : null;
            } catch (RuntimeException e) {
                decodable = false;
                warnings.warnOnce(
                        "The cache '{}' did not store a value because the codec encoded the value but could not"
                                + " decode it again. Check that the codec can deserialize values of this type",
                        keyspace,
                        e);
            }
            // If the primary changed, a replica may have answered, and been promoted before the caller checked it.
            boolean cacheable = decodable && primaryChangeCount == loads.connectionChecks.primaryChangeCount();
            fillOrRelease(payload, maxTtlMillis, cacheable, nowNanos() - loadStartNanos);
        }

        void onLoaded(String payload, LoadExecutor.LoadResult<?> load) {
            value = Payload.decode(payload, keyspace.codec(spec));
            statements = load.statements();
            fillOrRelease(payload, /* maxTtlMillis= */ Long.MAX_VALUE, load.cacheable(), load.durationNanos());
        }

        private void fillOrRelease(String payload, long maxTtlMillis, boolean cacheable, long loadNanos) {
            costMonitor.recordRead(valueKey, startNanos, missed, loadNanos);
            if (adaptiveWaitTimedOut) {
                costMonitor.onLoadAfterWaitTimeout(loadNanos);
            }
            boolean mayStore = isHeld() && cacheable && !costMonitor.bypassIfTooSlow(valueKey, loadNanos);
            // The keyspace with the parent tokens that cover what the load has read; null if none were fetched.
            Keyspace verified = mayStore ? tokens.verify(statements) : null;
            String fingerprint = verified == null ? null : tokens.fingerprint(verified, keyText);
            if (verified != null && fingerprint != null) {
                ExpiringPayload expiring = ExpiringPayload.of(
                        Payload.withFingerprint(payload, fingerprint, value), maxTtlMillis, spec, timeAndRandom);
                state = state.afterLoad(expiring.payload());
                entries.store(verified, valueKey, state, expiring.ttlMillis());
            } else {
                unfilled.increment();
                if (isHeld()) {
                    entries.compareAndDelete(valueKey.key(), state.claim());
                }
            }
            unregisterClaim();
        }

        @Override
        public void close() {
            if (isHeld()) {
                releaseClaim();
            } else if (adaptiveWaitTimedOut) {
                costMonitor.onLoadAfterWaitTimeout(nowNanos() - loadStartNanos);
            }
        }

        /** Removes the claim, so that other readers can fill the key without waiting. */
        void releaseClaim() {
            entries.compareAndDelete(valueKey.key(), state.claim());
            unregisterClaim();
        }

        private void unregisterClaim() {
            activeClaims.end(valueKey.key(), state.claim());
        }

        boolean needsLoad() {
            return isAt(ReadState.Step.LOAD) || isAt(ReadState.Step.LOAD_UNCACHED);
        }

        /** The caller loads the value itself, and then calls {@link #fill} or {@link #close}. */
        void beginCallersLoad() {
            loads.loadCount.increment();
            loadStartNanos = nowNanos();
            primaryChangeCount = loads.connectionChecks.primaryChangeCount();
            LoadVerifier verifier = keyspace.verifier();
            statements = verifier == null || !isHeld() ? null : verifier.newLog();
        }

        boolean mayWait() {
            boolean isOverdue = nowNanos() - startNanos > spec.maxWaitNanos();
            return waitMode.waitsFor(/* isFirstLoad= */ !sawLaterClaim, isOverdue);
        }

        /**
         * Waits for the reader that holds the claim, and then restarts this read. After the deadline, switches to an uncached load.
         *
         * @param usesLoader whether the cache's loader would run that load, rather than the caller
         */
        void awaitOtherLoad(boolean usesLoader) {
            long nowNanos = nowNanos();
            if (claimWait == null) {
                claimWait = new ClaimWait(nowNanos + costMonitor.waitNanos(waitMode));
                missed = true;
                waits.increment();
            }
            BooleanSupplier hasOlderLoad = () -> usesLoader && loads.hasOlderLoadInFlight(key, startNanos);
            boolean mayReadAgain = claimWait.await(nowNanos, activeClaims.completionOf(valueKey.key()), hasOlderLoad);
            if (mayReadAgain) {
                state = initialState();
            } else {
                costMonitor.onWaitTimeout();
                adaptiveWaitTimedOut =
                        waitMode == WaitMode.ADAPTIVE && !Thread.currentThread().isInterrupted();
                state = state.bypassRedis();
            }
        }
    }

    public ReadExecutor(
            Keyspace keyspace,
            CacheConfig<V> spec,
            Gate gate,
            RedisEntries entries,
            UnresponsiveShards unresponsiveShards,
            LoadExecutor<K, V> loads,
            @Nullable StaleValues<V> staleValues,
            TimeAndRandom timeAndRandom,
            Warnings warnings,
            HitListener<K> hitListener) {
        this.spec = spec;
        this.staleValues = staleValues;
        this.gate = gate;
        this.entries = entries;
        this.loads = loads;
        this.timeAndRandom = timeAndRandom;
        this.warnings = warnings;
        this.hitListener = hitListener;
        activeClaims = new ActiveClaims(spec, entries, timeAndRandom.nanoClock());
        costMonitor = new ReadCostMonitor(keyspace, spec, timeAndRandom.nanoClock(), warnings);
        this.unresponsiveShards = unresponsiveShards;
        recentGenerations = new RecentGenerations(timeAndRandom.nanoClock());
        parentGenerations = new ParentGenerations(gate, entries, recentGenerations, unresponsiveShards, timeAndRandom);
    }

    public @Nullable V get(Keyspace keyspace, K key) {
        Read read = new Read(keyspace, key);
        if (costMonitor.isBypassed(read.valueKey)) {
            if (read.tryCompleteAsStale()) {
                return read.value;
            }
            unfilled.increment();
            return Payload.decode(loads.loadDirectly(key, null).payload(), keyspace.codec(spec));
        }
        read.send();
        read.receive();
        if (!tryCompleteAsHit(read)) {
            runToCompletion(List.of(read));
        }
        return read.value;
    }

    /** Returns the values in the order of the keys, omitting keys that have no value. */
    public Map<K, V> getAll(Function<K, Keyspace> keyspaces, Collection<? extends K> keys) {
        List<Read> reads = new ArrayList<>();
        new LinkedHashSet<>(keys).forEach(key -> reads.add(new Read(keyspaces.apply(key), key)));
        runToCompletion(reads);
        Map<K, V> values = new LinkedHashMap<>();
        for (Read read : reads) {
            V value = read.value;
            if (value != null) {
                values.put(read.key, value);
            }
        }
        return values;
    }

    /** Looks up a key for a caller that loads missing values itself. After a miss, the caller fills or closes the returned claim. */
    public LookupResult<V> lookUp(Keyspace keyspace, K key, WaitMode waitMode) {
        Read read = new Read(keyspace, key);
        read.waitMode = waitMode;
        while (true) {
            read.send();
            read.receive();
            if (tryCompleteAsHit(read)) {
                return new Hit<>(read.value);
            }
            checkLocks(List.of(read));
            if (read.isAt(ReadState.Step.AWAIT_OTHER_LOAD) && !read.mayWait()) {
                read.state = read.state.bypassRedis();
            }
            if (read.needsLoad()) {
                read.beginCallersLoad();
                return new Miss<>(read, keyspace.codec(spec));
            }
            if (read.isAt(ReadState.Step.AWAIT_OTHER_LOAD)) {
                read.awaitOtherLoad(/* usesLoader= */ false);
            }
        }
    }

    /** The value if it is there. Sets no claim, and waits for no load. */
    public LookupResult<V> peek(Keyspace keyspace, K key) {
        Read read = new Read(keyspace, key);
        read.tokens.fetchPredicted();
        ReadState peeked = ReadOnlyLookup.peek(read.state, read.valueKey, read.generationKey, unresponsiveShards::read);
        if (peeked != null) {
            read.state = read.tokens.areAvailable() ? peeked : read.state.bypassRedis();
        }
        return tryCompleteAsHit(read) ? new Hit<>(read.value) : new Miss<>(null, keyspace.codec(spec));
    }

    private void runToCompletion(List<Read> reads) {
        List<Read> pending = new ArrayList<>(reads);
        while (!pending.isEmpty()) {
            pending.forEach(Read::send);
            pending.forEach(Read::receive);
            pending.removeIf(this::tryCompleteAsHit);
            checkLocks(pending);
            loadMissing(pending);
            for (Read read : pending) {
                if (read.isAt(ReadState.Step.AWAIT_OTHER_LOAD)) {
                    read.awaitOtherLoad(/* usesLoader= */ true);
                }
            }
        }
    }

    /** Returns whether the read now has its value, from a valid hit or a stale read. An unusable hit sends it on to claim the key. */
    private boolean tryCompleteAsHit(Read read) {
        if (!read.isAt(ReadState.Step.HIT)) {
            return read.tryCompleteAsStale();
        }
        String payload = String.valueOf(read.state.payload());
        Keyspace stored = read.keyspace.forStoredPayload(payload);
        if (stored == null || !read.tryDecode(stored, payload)) {
            read.state = read.state.rejectHit();
            return false;
        }
        costMonitor.recordRead(read.valueKey, read.startNanos, read.missed, BypassTracker.NO_LOAD);
        hits.increment();
        hitListener.onHit(stored, read.key, payload);
        return true;
    }

    private void checkLocks(List<Read> pending) {
        BitSet lockIds = new BitSet(WriterLocks.COUNT);
        for (Read read : pending) {
            if (read.state.nextStep() == ReadState.Step.CHECK_LOCKS) {
                read.lockIds().forEach(lockIds::set);
            }
        }
        if (lockIds.isEmpty()) {
            return;
        }
        BitSet free = gate.findFreeLocks(lockIds);
        for (Read read : pending) {
            if (read.state.nextStep() == ReadState.Step.CHECK_LOCKS) {
                read.tokens.awaitAll();
                read.state = read.state.afterLockCheck(read.lockIds().allMatch(free::get));
                if (read.state.nextStep() == ReadState.Step.LOAD_UNCACHED) {
                    read.releaseClaim();
                }
            }
        }
    }

    private void loadMissing(List<Read> pending) {
        List<Read> missing = pending.stream().filter(Read::needsLoad).toList();
        if (missing.isEmpty()) {
            return;
        }
        boolean done = false;
        try {
            if (missing.size() == 1) {
                Read read = missing.get(0);
                // A cached value must come from a load that began after the lock check.
                long startedAfterNanos = read.isHeld() ? nowNanos() : read.startNanos;
                LoadExecutor.LoadResult<String> load =
                        loads.load(read.key, startedAfterNanos, read.keyspace.verifier());
                read.onLoaded(load.payload(), load);
            } else {
                Set<K> keys = new LinkedHashSet<>();
                missing.forEach(read -> keys.add(read.key));
                LoadExecutor.LoadResult<Map<K, String>> load =
                        loads.loadAll(keys, missing.get(0).keyspace.verifier());
                if (load.statements() != null) {
                    load.statements().markBatch();
                }
                missing.forEach(
                        read -> read.onLoaded(String.valueOf(load.payload().get(read.key)), load));
            }
            done = true;
        } finally {
            if (!done) {
                missing.forEach(Read::releaseClaim);
            }
        }
        pending.removeAll(Set.copyOf(missing));
    }

    private long nowNanos() {
        return timeAndRandom.nanoClock().getAsLong();
    }
}
