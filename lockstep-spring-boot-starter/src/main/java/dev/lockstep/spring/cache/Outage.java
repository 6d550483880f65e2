package dev.lockstep.spring.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.spring.LockstepConnectionFactory;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.connection.RedisConnection;
import org.springframework.util.DigestUtils;

/** The keys that this process must remove from a shard before it reads them again. Thread-safe. */
final class Outage {

    private static final Logger log = LoggerFactory.getLogger(Outage.class);

    /** With more changed keys than this, their whole scopes are cleared. */
    private static final int MOST = 100_000;

    private static final int REMOVED_TOGETHER = 500;
    private static final String NO_VALUE = "";

    /** Replicas may lack the last writes to a few keys. After this many failures in a row, only a sample of reads is tried. */
    private static final int MAX_READ_FAILURES = 8;

    private static final int READS_PER_SAMPLE = 100;

    private final LockstepConnectionFactory factory;
    private final byte[] probe;
    private final PendingClears pendingClears;

    /** For each key, the digest of a value with which it may stay, or {@link #NO_VALUE}. */
    @GuardedBy("this")
    private final Map<ByteBuffer, String> changed = new LinkedHashMap<>();

    /** The keys whose removal is under way. */
    @GuardedBy("this")
    private Set<ByteBuffer> removing = Set.of();

    /** The scopes whose keys found no room. */
    @GuardedBy("this")
    private final Set<CacheScope> overflown = new LinkedHashSet<>();

    @GuardedBy("this")
    private boolean over;

    private volatile boolean takesWrites;
    private final AtomicInteger readFailures = new AtomicInteger();
    private final AtomicInteger skippedReads = new AtomicInteger();
    private final AtomicBoolean callFailed = new AtomicBoolean();

    /** @param probe a key whose shard is back once it can be read */
    Outage(LockstepConnectionFactory factory, byte[] probe, PendingClears pendingClears) {
        this.factory = factory;
        this.probe = probe;
        this.pendingClears = pendingClears;
    }

    /** False while the outage is known only from the topology. It then defers only the changes of keys that it has noted. */
    boolean hasFailedCall() {
        return callFailed.get();
    }

    /** Returns whether this is the first. */
    boolean callFailed() {
        return !callFailed.getAndSet(true);
    }

    void readFailed() {
        readFailures.incrementAndGet();
    }

    void readSucceeded() {
        readFailures.set(0);
    }

    synchronized boolean isInvalidated(byte[] key) {
        ByteBuffer name = ByteBuffer.wrap(key);
        return changed.containsKey(name) || removing.contains(name) || !overflown.isEmpty();
    }

    boolean allowsRead() {
        return readFailures.get() < MAX_READ_FAILURES || skippedReads.incrementAndGet() % READS_PER_SAMPLE == 0;
    }

    /** Notes a key for removal; false if the outage is over already. */
    boolean note(CacheScope scope, byte[] key) {
        return note(scope, key, NO_VALUE);
    }

    /** Every bypassed read loads its value. Removing all these keys would empty the cache just when it is back. */
    boolean noteUnlessEqual(CacheScope scope, byte[] key, byte[] value) {
        return note(scope, key, DigestUtils.md5DigestAsHex(value));
    }

    private synchronized boolean note(CacheScope scope, byte[] key, String digest) {
        ByteBuffer name = ByteBuffer.wrap(key);
        if (over) {
            return false;
        }
        if (changed.size() < MOST || changed.containsKey(name)) {
            merge(name, digest);
        } else if (overflown.size() >= PendingClears.MAX_SCOPES && !overflown.contains(scope)) {
            throw PendingClears.capacityExceeded(scope);
        } else if (overflown.add(scope) && !scope.hasPrefix()) {
            log.warn(
                    "More than {} entries have changed while Redis was away, and the cache {} may show old values until they expire."
                            + " It has no key prefix, so emptying it would empty the database. Set spring.cache.redis.use-key-prefix=true",
                    MOST,
                    scope.cache().getName());
        }
        return true;
    }

    /** Whether the repair is under way. Changes then go to the shard: noting them would keep a busy cache's repair from ending. */
    boolean takesWrites() {
        return takesWrites;
    }

    /**
     * Removes all noted keys. Fails if the shard cannot be reached, and may then be called again.
     *
     * @param relapse runs if changes have gone to the shard, and are noted again from now on
     */
    void repair(Runnable relapse) {
        try (RedisConnection connection = factory.getConnection()) {
            connection.stringCommands().get(probe);
            for (Map<ByteBuffer, String> some = take(); !some.isEmpty(); some = take()) {
                try {
                    byte[][] outdated = outdated(some);
                    if (outdated.length > 0) {
                        connection.keyCommands().del(outdated);
                    }
                    takesWrites = true;
                } catch (RuntimeException e) {
                    if (takesWrites) {
                        takesWrites = false;
                        relapse.run();
                    }
                    giveBack(some);
                    throw e;
                }
            }
        }
    }

    private byte[][] outdated(Map<ByteBuffer, String> noted) {
        List<ByteBuffer> loaded = noted.keySet().stream()
                .filter(key -> !NO_VALUE.equals(noted.get(key)))
                .toList();
        List<?> stored =
                factory.lockstep().primary().bytes().batch(calls -> loaded.forEach(key -> calls.get(bytes(key))));
        Set<ByteBuffer> outdated = new LinkedHashSet<>(noted.keySet());
        for (int i = 0; i < loaded.size(); i++) {
            if (stored.get(i) instanceof RuntimeException failure && Outages.isOutage(failure)) {
                throw failure;
            }
            if (stored.get(i) instanceof byte[] value
                    && DigestUtils.md5DigestAsHex(value).equals(noted.get(loaded.get(i)))) {
                outdated.remove(loaded.get(i));
            }
        }
        return outdated.stream().map(Outage::bytes).toArray(byte[][]::new);
    }

    @SuppressWarnings("ByteBufferBackingArray") // each wraps a whole array
    private static byte[] bytes(ByteBuffer name) {
        return name.array();
    }

    /** Takes the next keys to remove. A key that is noted again is removed again. The outage ends when none is left. */
    private synchronized Map<ByteBuffer, String> take() {
        overflown.stream().filter(CacheScope::hasPrefix).forEach(pendingClears::add);
        overflown.clear();
        Map<ByteBuffer, String> some = new LinkedHashMap<>();
        changed.entrySet().stream()
                .limit(REMOVED_TOGETHER)
                .forEach(entry -> some.put(entry.getKey(), entry.getValue()));
        some.keySet().forEach(changed::remove);
        removing = some.keySet();
        over = some.isEmpty();
        return some;
    }

    private synchronized void giveBack(Map<ByteBuffer, String> some) {
        some.forEach(this::merge);
    }

    private synchronized void merge(ByteBuffer key, String digest) {
        changed.merge(key, digest, (one, other) -> one.equals(other) ? one : NO_VALUE);
    }

    synchronized void giveUp() {
        over = true;
    }
}
