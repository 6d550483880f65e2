package dev.lockstep.spring.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.spring.LockstepConnectionFactory;
import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.connection.RedisConnection;

/** The keys that this process must remove from a shard before it reads them again. Thread-safe. */
final class Outage {

    private static final Logger log = LoggerFactory.getLogger(Outage.class);

    /** With more changed keys than this, their whole scopes are cleared. */
    private static final int MOST = 100_000;

    private static final int REMOVED_TOGETHER = 500;

    /** Replicas may lack the last writes to a few keys. After this many failures in a row, only a sample of reads is tried. */
    private static final int MAX_READ_FAILURES = 8;

    private static final int READS_PER_SAMPLE = 100;

    private final LockstepConnectionFactory factory;
    private final byte[] probe;
    private final PendingClears pendingClears;

    @GuardedBy("this")
    private final Set<ByteBuffer> changed = new LinkedHashSet<>();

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

    synchronized boolean hasNoted(byte[] key) {
        ByteBuffer name = ByteBuffer.wrap(key);
        return changed.contains(name) || removing.contains(name) || !overflown.isEmpty();
    }

    boolean allowsRead() {
        return readFailures.get() < MAX_READ_FAILURES || skippedReads.incrementAndGet() % READS_PER_SAMPLE == 0;
    }

    /** Notes a key for removal; false if the outage is over already. */
    synchronized boolean note(CacheScope scope, byte[] key) {
        ByteBuffer name = ByteBuffer.wrap(key);
        if (over || changed.contains(name)) {
            return !over;
        }
        if (changed.size() < MOST) {
            changed.add(name);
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
            for (List<ByteBuffer> some = take(); !some.isEmpty(); some = take()) {
                try {
                    connection
                            .keyCommands()
                            .del(some.stream().map(Outage::bytes).toArray(byte[][]::new));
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

    @SuppressWarnings("ByteBufferBackingArray") // each wraps a whole array
    private static byte[] bytes(ByteBuffer name) {
        return name.array();
    }

    /** Takes the next keys to remove. A key that is noted again is removed again. The outage ends when none is left. */
    private synchronized List<ByteBuffer> take() {
        overflown.stream().filter(CacheScope::hasPrefix).forEach(pendingClears::add);
        overflown.clear();
        List<ByteBuffer> some = changed.stream().limit(REMOVED_TOGETHER).toList();
        some.forEach(changed::remove);
        removing = Set.copyOf(some);
        over = some.isEmpty();
        return some;
    }

    private synchronized void giveBack(List<ByteBuffer> some) {
        changed.addAll(some);
    }

    synchronized void giveUp() {
        over = true;
    }
}
