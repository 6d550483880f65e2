package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.Resp;
import dev.lockstep.format.internal.command.TargetCapabilities;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.rdb.BacklenForm;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Opens connections to the target of a copy or a load, and holds what these share: the fence, the limits of rate and memory, and what
 * the target accepts. Thread-safe.
 */
public final class TargetAccess {

    private final ServerAccess servers;
    private final KeySelection selection;
    private final Fence fence;
    private final Throttle throttle;
    private final LongSupplier nanoClock;
    private final MemoryBudget memory = new MemoryBudget(Runtime.getRuntime().maxMemory());
    private final LargeKeyFailures largeKeyFailures = new LargeKeyFailures();
    private final Map<Integer, Lock> largeValueLocks = new ConcurrentHashMap<>();
    private final AtomicReferenceArray<byte @Nullable []> checkpointKeys = new AtomicReferenceArray<>(KeySlot.COUNT);

    /** Null until the lease is acquired. */
    private volatile @Nullable TargetFacts facts;

    /** How the target's release encodes the lengths in listpacks. Read at each connection, since a failover may bring another release. */
    private volatile BacklenForm backlenForm = BacklenForm.WIDE;

    public TargetAccess(
            ServerAccess servers, KeySelection selection, Fence fence, Throttle throttle, LongSupplier nanoClock) {
        this.servers = servers;
        this.selection = selection;
        this.fence = fence;
        this.throttle = throttle;
        this.nanoClock = nanoClock;
    }

    /** Access for a part of the keys under the same lease, which must have been acquired. It has a memory budget of its own. */
    public TargetAccess restrictTo(KeySelection part) {
        TargetAccess restricted = new TargetAccess(servers, part, fence, throttle, nanoClock);
        restricted.facts = facts;
        restricted.backlenForm = backlenForm;
        return restricted;
    }

    /** Connects to all primaries for writing, and fences former writers. This process must hold the lease. */
    public TargetNodes connect() throws RetryLaterException, InterruptedException {
        return TargetNodes.open(this);
    }

    /** Connects to all primaries, for commands that carry no copied data. */
    public TargetNodes connectWithoutLease() throws RetryLaterException, InterruptedException {
        return TargetNodes.openWithoutLease(this);
    }

    /** Connects to the node that stores the copy's records (the owner of slot 0). This needs no lease. */
    public TargetNode connectToRecords() throws RetryLaterException, InterruptedException {
        return TargetNodes.open(TargetNodes.slotOwners(servers).getFirst(), this);
    }

    /** Opens a separate connection to a node, for commands that would disturb the connection that carries the copied data. */
    public TargetNode connectExtra(TargetNode primary) throws RetryLaterException, InterruptedException {
        return TargetNodes.open(primary.address(), this);
    }

    TargetNode newUnconnectedNode(NodeAddress node, RequestBudget requestBudget) {
        return new TargetNode(node, requestBudget, nanoClock, timeout(), throttle, largeKeyFailures);
    }

    public void setFacts(TargetFacts facts) {
        this.facts = facts;
    }

    void setBacklenForm(BacklenForm form) {
        backlenForm = form;
    }

    public TargetCapabilities capabilities() {
        return Objects.requireNonNull(facts).capabilities();
    }

    public int databaseCount() {
        return capabilities().databaseCount();
    }

    /** The format that RESTORE takes. */
    public RdbFormat format() {
        return new RdbFormat(Objects.requireNonNull(facts).format().version(), backlenForm);
    }

    ExpiryQuery expiryQuery() {
        return facts != null && !format().supports(RdbFormat.REDIS_7) ? ExpiryQuery.RELATIVE : ExpiryQuery.ABSOLUTE;
    }

    /** Guards the temporary key in which a source slot's large values are built. Two shards write a slot while it moves. */
    public Lock largeValueLock(int sourceSlot) {
        return largeValueLocks.computeIfAbsent(sourceSlot, _ -> new ReentrantLock());
    }

    /** The encoded name of a slot's checkpoint key. It is cached because every transaction needs it. Do not modify the array. */
    public byte[] checkpointKey(int slot) {
        byte[] key = checkpointKeys.get(slot);
        if (key == null) {
            key = Resp.ascii(metadataKeys().checkpointKey(slot));
            checkpointKeys.set(slot, key);
        }
        return key;
    }

    public ServerAccess servers() {
        return servers;
    }

    public KeySelection selection() {
        return selection;
    }

    public MetadataKeys metadataKeys() {
        return selection.metadataKeys();
    }

    public Fence fence() {
        return fence;
    }

    public Throttle throttle() {
        return throttle;
    }

    public MemoryBudget memory() {
        return memory;
    }

    public LargeKeyFailures largeKeyFailures() {
        return largeKeyFailures;
    }

    public Duration timeout() {
        return servers.deployment().timeout();
    }

    long nowNanos() {
        return nanoClock.getAsLong();
    }
}
