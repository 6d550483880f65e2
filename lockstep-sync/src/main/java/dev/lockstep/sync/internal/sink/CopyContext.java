package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.Resp;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.TargetShape;
import dev.lockstep.sync.internal.key.HashKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.key.SipHash;
import dev.lockstep.sync.internal.rdb.Loss;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.KeySlot;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** What the copies of all source shards into one target share. Thread-safe. */
public final class CopyContext {

    private final ServerAccess target;
    private final Ownership ownership;
    private final Fence fence;
    private final Duration timeout;
    private final LongSupplier clock;
    private final LongSupplier wallClock;
    private final Libraries libraries = new Libraries();
    private final TouchedKeys touched = new TouchedKeys();
    private final KeysToCopyAgain copyAgain = new KeysToCopyAgain();
    private final StuckKeys stuckKeys = new StuckKeys();
    private final PendingWipe wipe = new PendingWipe();
    private final FormerKeys formerKeys = new FormerKeys();
    private final MemoryBudget memory = new MemoryBudget(Runtime.getRuntime().maxMemory());
    private final AtomicReferenceArray<byte @Nullable []> checkpointKeys = new AtomicReferenceArray<>(KeySlot.COUNT);
    private final CopyOptions options;
    private final Throttle throttle;
    private final Consumer<String> leftOut;
    private final Set<Integer> liveOnce = ConcurrentHashMap.newKeySet();
    private final SecureRandom random = new SecureRandom();

    /** For hashes that are compared only within one run. */
    private final HashKey hashKey = new HashKey(random.nextLong(), random.nextLong());

    /** Null until the lease is taken. */
    private volatile @Nullable TargetFacts facts;

    /**
     * @param source names the source in the target's list of copies, without secrets
     * @param leftOut receives a warning for each thing that cannot be copied
     * @param clock monotonic nanoseconds
     * @param wallClock milliseconds since 1970
     */
    public CopyContext(
            ServerAccess target,
            String source,
            CopyOptions options,
            Consumer<String> leftOut,
            LongSupplier clock,
            LongSupplier wallClock) {
        this.target = target;
        this.timeout = target.deployment().timeout();
        this.ownership = new Ownership(new CopyRegister(options.selection, source), options);
        this.fence = new Fence(ownership, leftOut);
        this.options = options;
        this.throttle = options.newThrottle(clock);
        this.leftOut = leftOut;
        this.clock = clock;
        this.wallClock = wallClock;
    }

    public CopyOptions options() {
        return options;
    }

    void setFacts(TargetFacts found) {
        facts = found;
    }

    /** Connects to all primaries of the target. */
    public TargetNodes connect() throws RetryLaterException, InterruptedException {
        return TargetNodes.open(this);
    }

    /** Connects to the node that keeps the target's records, which needs no lease. */
    public TargetNode connectToRecords() throws RetryLaterException, InterruptedException {
        return TargetNodes.open(TargetNodes.owners(target).get(0), this);
    }

    /** A further connection to a node, for commands that leave a connection unfit for the copy's writes. */
    public TargetNode connectExtra(TargetNode primary) throws RetryLaterException, InterruptedException {
        return TargetNodes.open(primary.node(), this);
    }

    public MemoryBudget memory() {
        return memory;
    }

    TargetNode unconnected(NodeAddress node, RequestRoom room) {
        return new TargetNode(node, room, clock, timeout, throttle, stuckKeys);
    }

    public TargetShape shape() {
        return Objects.requireNonNull(facts).shape();
    }

    public RdbFormat targetFormat() {
        return Objects.requireNonNull(facts).format();
    }

    /** How the target reports expiry times. */
    ExpiryTimes expiries() {
        return facts != null && !targetFormat().knows(RdbFormat.REDIS_7) ? ExpiryTimes.LEFT : ExpiryTimes.ABSOLUTE;
    }

    public int databases() {
        return shape().databases();
    }

    /** A random id for a full copy. */
    public long newCopyId() {
        return random.nextLong() >>> 1;
    }

    /** An empty set for the keys of a snapshot, bounded by a shard's share of the heap. */
    public KeyHashes newBoundedKeySet() {
        // A load has two such sets, and other tables beside them.
        int alone = KeyHashes.most(Runtime.getRuntime().maxMemory());
        return new KeyHashes(hashKey, Math.min(alone, KeyHashes.fitting(memory.share(MemoryBudget.Use.SNAPSHOT_KEYS))));
    }

    /** A hash with a random key. */
    public SipHash newHash() {
        return hashKey.hash();
    }

    public Set<Loss> losses() {
        return options.losses;
    }

    public TouchedKeys touched() {
        return touched;
    }

    public KeysToCopyAgain copyAgain() {
        return copyAgain;
    }

    public Libraries libraries() {
        return libraries;
    }

    /** An empty set without a bound, for the keys that the stream names. */
    public KeyHashes newKeySet() {
        return new KeyHashes(hashKey);
    }

    public Selection selection() {
        return options.selection;
    }

    public OwnKeys own() {
        return selection().own();
    }

    /** {@link OwnKeys#checkpoints} as bytes, which each transaction needs. They must not be changed. */
    public byte[] checkpointKey(int slot) {
        byte[] key = checkpointKeys.get(slot);
        if (key == null) {
            key = Resp.ascii(own().checkpoints(slot));
            checkpointKeys.set(slot, key);
        }
        return key;
    }

    /** Whether the copy of this source shard has been live since this process started it. */
    boolean hasBeenLive(int shardNumber) {
        return liveOnce.contains(shardNumber);
    }

    void noteLive(int shardNumber) {
        liveOnce.add(shardNumber);
    }

    public Consumer<String> leftOut() {
        return leftOut;
    }

    public ServerAccess target() {
        return target;
    }

    public Ownership ownership() {
        return ownership;
    }

    public Fence fence() {
        return fence;
    }

    public PendingWipe wipe() {
        return wipe;
    }

    public FormerKeys formerKeys() {
        return formerKeys;
    }

    public StuckKeys stuckKeys() {
        return stuckKeys;
    }

    public Duration timeout() {
        return timeout;
    }

    /** Milliseconds since 1970. */
    public LongSupplier wallClock() {
        return wallClock;
    }

    public long now() {
        return clock.getAsLong();
    }
}
