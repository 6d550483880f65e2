package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.Resp;
import dev.lockstep.format.internal.command.TargetCapabilities;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.format.internal.key.KeyHashSet;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.format.internal.rdb.BacklenForm;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.copy.copier.PendingWipe;
import dev.lockstep.sync.internal.copy.copier.PreexistingKeys;
import dev.lockstep.sync.internal.transfer.apply.FunctionLibraries;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import dev.lockstep.sync.internal.transfer.proof.RepairRequests;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.target.Fence;
import dev.lockstep.sync.internal.transfer.target.LargeKeyFailures;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import dev.lockstep.sync.internal.transfer.target.RequestBudget;
import dev.lockstep.sync.internal.transfer.target.TargetFacts;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.Throttle;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.KeySlot;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.BitSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The state that all source shards share while they are copied to one target: the options, the access to the target, the lease (an expiring
 * lock key that admits one writing process), the memory budget and the clocks. Loading RDB or AOF files into a target uses it too.
 * Thread-safe.
 */
public final class CopyContext {

    private final ServerAccess target;
    private final TargetLease lease;
    private final Fence fence;
    private final Duration timeout;
    private final LongSupplier nanoClock;
    private final LongSupplier wallClockMillis;
    private final FunctionLibraries libraries = new FunctionLibraries();
    private final Map<Integer, Lock> largeValueLocks = new ConcurrentHashMap<>();
    private final KeyChangeNotifier changedKeys = new KeyChangeNotifier();
    private final RepairRequests repairRequests = new RepairRequests();
    private final LargeKeyFailures largeKeyFailures = new LargeKeyFailures();
    private final PendingWipe pendingWipe = new PendingWipe();
    private final PreexistingKeys preexistingKeys = new PreexistingKeys();
    private final MemoryBudget memory = new MemoryBudget(Runtime.getRuntime().maxMemory());
    private final AtomicReferenceArray<byte @Nullable []> checkpointKeys = new AtomicReferenceArray<>(KeySlot.COUNT);
    private final CopyOptions options;
    private final Throttle throttle;
    private final Consumer<String> warnings;

    private final SecureRandom random = new SecureRandom();

    /** The random key of the hash function. Hashes are therefore comparable only within this run. */
    private final HashKey hashKey = new HashKey(random.nextLong(), random.nextLong());

    /** The target's capabilities and RDB version; null until the lease is acquired. */
    private volatile @Nullable TargetFacts facts;

    /** Read at each connection, since a failover may bring another release. */
    private volatile BacklenForm backlenForm = BacklenForm.WIDE;

    /**
     * @param source names the source in the target's list of copies, without secrets
     * @param warnings receives a warning for each thing that cannot be copied
     * @param nanoClock monotonic nanoseconds
     * @param wallClockMillis milliseconds since 1970
     */
    public CopyContext(
            ServerAccess target,
            String source,
            CopyOptions options,
            Consumer<String> warnings,
            LongSupplier nanoClock,
            LongSupplier wallClockMillis) {
        this.target = target;
        this.timeout = target.deployment().timeout();
        this.lease = new TargetLease(target, new CopyRegistry(options.selection, source), options, wallClockMillis);
        this.fence = new Fence(lease, options.allowsUnfencedTarget, warnings);
        this.options = options;
        this.throttle = options.newThrottle(nanoClock);
        this.warnings = warnings;
        this.nanoClock = nanoClock;
        this.wallClockMillis = wallClockMillis;
    }

    private CopyContext(CopyContext holder, CopyOptions options) {
        this.target = holder.target;
        this.timeout = holder.timeout;
        this.lease = holder.lease;
        this.fence = holder.fence;
        this.options = options;
        this.throttle = holder.throttle;
        this.warnings = holder.warnings;
        this.nanoClock = holder.nanoClock;
        this.wallClockMillis = holder.wallClockMillis;
        this.facts = holder.facts;
        this.backlenForm = holder.backlenForm;
    }

    /** A context that does one member's work under this context's lease of the whole copy, which must have been acquired. */
    public CopyContext asMember(Member member, BitSet slots) {
        return new CopyContext(this, options.with(next -> {
            next.member = member;
            next.selection = options.selection.restrictToSlots(slots);
        }));
    }

    public CopyOptions options() {
        return options;
    }

    void setFacts(TargetFacts targetFacts) {
        facts = targetFacts;
    }

    public void setBacklenForm(BacklenForm form) {
        backlenForm = form;
    }

    /** Connects to all primaries of the target. */
    public TargetNodes connect() throws RetryLaterException, InterruptedException {
        return TargetNodes.open(this);
    }

    /** Connects to the node that stores the copy's progress records (the owner of slot 0). This needs no lease. */
    public TargetNode connectToRecords() throws RetryLaterException, InterruptedException {
        return TargetNodes.open(TargetNodes.slotOwners(target).get(0), this);
    }

    /** Opens a separate connection to a node, for commands that would disturb the connection that carries the copied data. */
    public TargetNode connectExtra(TargetNode primary) throws RetryLaterException, InterruptedException {
        return TargetNodes.open(primary.address(), this);
    }

    public Throttle throttle() {
        return throttle;
    }

    public MemoryBudget memory() {
        return memory;
    }

    public TargetNode newUnconnectedNode(NodeAddress node, RequestBudget requestBudget) {
        return new TargetNode(node, requestBudget, nanoClock, timeout, throttle, largeKeyFailures);
    }

    public TargetCapabilities targetCapabilities() {
        return Objects.requireNonNull(facts).capabilities();
    }

    public RdbFormat targetFormat() {
        return new RdbFormat(Objects.requireNonNull(facts).format().version(), backlenForm);
    }

    /** How the target reports expiry times. */
    public ExpiryQuery expiryQuery() {
        return facts != null && !targetFormat().supports(RdbFormat.REDIS_7)
                ? ExpiryQuery.RELATIVE
                : ExpiryQuery.ABSOLUTE;
    }

    public int databaseCount() {
        return targetCapabilities().databaseCount();
    }

    /** A random id for a full copy. */
    public long newCopyId() {
        return random.nextLong() >>> 1;
    }

    /** An empty set for the keys of a snapshot, bounded by a shard's share of the heap. */
    public KeyHashSet newBoundedKeySet() {
        // Loading files needs two such sets and other tables, so one set gets only a part of the heap.
        int maxKeysForHeap = KeyHashSet.maxKeysForHeap(Runtime.getRuntime().maxMemory());
        return new KeyHashSet(
                hashKey,
                Math.min(
                        maxKeysForHeap,
                        KeyHashSet.maxKeysForTable(memory.bytesPerShard(MemoryBudget.Use.SNAPSHOT_KEYS))));
    }

    /** Creates a hasher with this run's random key. */
    public SipHash newHash() {
        return hashKey.newHasher();
    }

    /** The parts of values that may be dropped for an older target, such as the TTLs of hash fields. */
    public Set<Loss> allowedLosses() {
        return options.allowedLosses;
    }

    public KeyChangeNotifier changedKeys() {
        return changedKeys;
    }

    /** The keys that have been requested to be copied again. */
    public RepairRequests repairRequests() {
        return repairRequests;
    }

    public FunctionLibraries libraries() {
        return libraries;
    }

    /** Guards the temporary key in which a source slot's large values are built. Two shards write a slot while it moves. */
    public Lock largeValueLock(int sourceSlot) {
        return largeValueLocks.computeIfAbsent(sourceSlot, slot -> new ReentrantLock());
    }

    /** Creates an unbounded set, for keys that occur in the replication stream. */
    public KeyHashSet newKeySet() {
        return new KeyHashSet(hashKey);
    }

    public KeySelection selection() {
        return options.selection;
    }

    /** The names of the metadata keys that the copy stores in the target. */
    public MetadataKeys metadataKeys() {
        return selection().metadataKeys();
    }

    /**
     * The encoded name of the key that stores a slot's applied replication offsets. It is cached because every transaction needs it. Do not
     * modify the array.
     */
    public byte[] checkpointKey(int slot) {
        byte[] key = checkpointKeys.get(slot);
        if (key == null) {
            key = Resp.ascii(metadataKeys().checkpointKey(slot));
            checkpointKeys.set(slot, key);
        }
        return key;
    }

    public Consumer<String> warnings() {
        return warnings;
    }

    public ServerAccess target() {
        return target;
    }

    public TargetLease lease() {
        return lease;
    }

    /** Keeps writes that are still in flight on old connections from being applied late. */
    public Fence fence() {
        return fence;
    }

    /** The emptying of the target by {@code --existing wipe}, if that is still to be done. */
    public PendingWipe pendingWipe() {
        return pendingWipe;
    }

    /** Lists the keys that the target had before the copy, with one scan for all shards. */
    public PreexistingKeys preexistingKeys() {
        return preexistingKeys;
    }

    /** Counts the connection failures that occurred while a large key was written. */
    public LargeKeyFailures largeKeyFailures() {
        return largeKeyFailures;
    }

    public Duration timeout() {
        return timeout;
    }

    /** Milliseconds since 1970. */
    public LongSupplier wallClockMillis() {
        return wallClockMillis;
    }

    public long nowNanos() {
        return nanoClock.getAsLong();
    }
}
