package dev.lockstep.local;

import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * Moves slots between two primaries of a local test cluster, key by key and under load, as redis-cli does when it reshards.
 *
 * <p>Each slot is set to IMPORTING on the target and MIGRATING on the source, which then answers {@code ASK} for keys that it no longer
 * has. After the last key has moved, the slot is assigned on the target, then on the source, then on every other responding primary. The
 * cluster bus informs the remaining nodes.
 *
 * <p>A move that failed or was stopped leaves at most one slot half moved. To complete it, move the same slots between the current
 * primaries of the same two shards; finished slots are skipped. If a node dies during a move:
 *
 * <ul>
 *   <li>After a failover of the source, the target does not learn the slot's new owner. If the cluster requires full coverage, the target
 *       refuses all keys until the move is repeated.
 *   <li>If a failover restores a moved key on the source, that copy overwrites the target's, because clients see the source's copy.
 *   <li>If the target dies before its replica learns of the new slots, it returns as a separate primary of those slots. Move them from that
 *       node.
 *   <li>Data that Redis itself loses is not recovered.
 * </ul>
 *
 * <p>One thread runs the move. Any thread may call {@code stop} and {@code moved}.
 */
public final class SlotMove {
    private static final Duration CLUSTER_WAIT_TIMEOUT = Duration.ofSeconds(5);
    private static final long POLL_INTERVAL_NANOS = 20_000_000;
    private static final int DEFAULT_KEYS_PER_STEP = 10;

    private final Cluster cluster;
    private final LocalServer from;
    private final LocalServer to;
    private final List<Integer> slots;
    private final Duration migrateTimeout;
    private final int databases;
    private final AtomicInteger moved = new AtomicInteger();
    private int keysPerStep = DEFAULT_KEYS_PER_STEP;
    private volatile boolean stopped;

    SlotMove(Cluster cluster, LocalServer from, LocalServer to, List<Integer> slots, LocalRedis settings) {
        if (from.equals(to)) {
            throw new IllegalArgumentException("Cannot move slots from " + from + " to itself");
        }
        slots.forEach(slot -> Objects.checkIndex(slot, Cluster.SLOTS));
        this.cluster = cluster;
        this.from = from;
        this.to = to;
        this.slots = List.copyOf(slots);
        // The source blocks that long, and must not be marked as failing meanwhile.
        this.migrateTimeout = settings.nodeTimeout.dividedBy(2);
        this.databases = settings.clusterDatabases;
    }

    /** How many keys move at a time, during which the source answers no caller; 10 if not set. */
    public SlotMove keysPerStep(int count) {
        if (count < 1) {
            throw new IllegalArgumentException("The number of keys per step must be at least 1, but was " + count);
        }
        keysPerStep = count;
        return this;
    }

    /**
     * The same move as one atomic slot migration, which has not started yet.
     *
     * @throws IllegalStateException unless {@link LocalRedis#supportsAtomicMigration}
     */
    public AtomicMigration atomically() {
        return new AtomicMigration(cluster, from, to, slots);
    }

    /** Ends the move for good, after the current slot. */
    public void stop() {
        stopped = true;
    }

    /** The number of slots completed so far, including slots that the target already owned. */
    public int moved() {
        return moved.get();
    }

    /** How many slots are to be moved. */
    public int size() {
        return slots.size();
    }

    /**
     * Moves the slots, one after another.
     *
     * @return true if all slots have moved; false if {@code stop} was called or the thread was interrupted, whose interrupt flag stays set
     * @throws LocalRedisException when the source or the target fails or does not answer; the message names the node and the slot. To
     *     complete the move, repeat it between the current primaries of the two shards
     */
    public boolean run() {
        moved.set(0);
        announceNewSource();
        if (!awaitClusterUp()) {
            return false;
        }
        // Skip the slots that all responding nodes already assign to the target, and that are no longer migrating.
        BitSet arrived = cluster.stableSlotsOf(to);
        try (Peers peers = new Peers()) {
            // The last slot that still has to move; -1 if there is none.
            int lastSlot = slots.stream()
                    .filter(slot -> !arrived.get(slot))
                    .reduce((_, other) -> other)
                    .orElse(-1);
            for (int slot : slots) {
                if (!arrived.get(slot)) {
                    if (stopped || Thread.currentThread().isInterrupted()) {
                        peers.awaitReplies();
                        return false;
                    }
                    peers.move(slot, slot == lastSlot);
                }
                moved.incrementAndGet();
            }
            peers.awaitReplies();
        }
        return true;
    }

    /**
     * Tells the target the current owner of each half-moved slot. An importing node ignores the cluster bus for that slot. After a failover
     * of the source, it would keep assigning the slot to the dead owner, and report the cluster as down.
     */
    private void announceNewSource() {
        Map<LocalServer, List<ClusterNode>> views = cluster.views();
        Map<Integer, LocalServer> owners = cluster.owners(views);
        BitSet importing = Cluster.ownEntry(to, views).map(ClusterNode::moving).orElseGet(BitSet::new);
        for (int slot : slots) {
            if (importing.get(slot) && from.equals(owners.get(slot))) {
                // The target refuses a new primary until it learns of the promotion over the cluster bus.
                retryOn("not a master", () -> to.command("CLUSTER", "SETSLOT", "" + slot, "NODE", cluster.id(from)));
            }
        }
    }

    /** Retries a call for a few seconds, while the server's error contains this text. */
    private static void retryOn(String error, Runnable call) {
        Deadline deadline = Deadline.after(CLUSTER_WAIT_TIMEOUT);
        while (true) {
            try {
                call.run();
                return;
            } catch (LocalRedisException e) {
                if (deadline.isExpired() || !String.valueOf(e.getMessage()).contains(error)) {
                    throw e;
                }
                LockSupport.parkNanos(POLL_INTERVAL_NANOS);
            }
        }
    }

    /**
     * Waits until source and target report the cluster as up, which lags slightly behind a failover. Returns false if the move was stopped
     * or interrupted.
     */
    private boolean awaitClusterUp() {
        Deadline deadline = Deadline.after(CLUSTER_WAIT_TIMEOUT);
        for (LocalServer node : List.of(from, to)) {
            while (!Cluster.isServing(node)) {
                if (stopped || Thread.currentThread().isInterrupted()) {
                    return false;
                }
                if (deadline.isExpired()) {
                    throw new LocalRedisException("Cannot move slots: " + node
                            + " did not report cluster_state:ok within " + Deadline.format(CLUSTER_WAIT_TIMEOUT)
                            + ". Last lines of its log:\n" + node.logTail(5));
                }
                LockSupport.parkNanos(POLL_INTERVAL_NANOS);
            }
        }
        return true;
    }

    /** The connections to the primaries for one run. */
    private final class Peers implements AutoCloseable {
        private final SlotPeer source;
        private final SlotPeer target;
        private final List<SlotPeer> others = new ArrayList<>();
        private final BitSet ownedByTarget;

        Peers() {
            Map<LocalServer, List<ClusterNode>> views = cluster.views();
            target = new SlotPeer(SlotMove.this, to);
            ownedByTarget = Cluster.ownEntry(to, views).map(ClusterNode::slots).orElseGet(BitSet::new);
            try {
                source = new SlotPeer(SlotMove.this, from);
                for (LocalServer node : views.keySet()) {
                    Optional<ClusterNode> primary =
                            Cluster.ownEntry(node, views).filter(ClusterNode::isPrimary);
                    if (!node.equals(from) && !node.equals(to) && primary.isPresent()) {
                        others.add(new SlotPeer(SlotMove.this, node));
                    }
                }
            } catch (LocalRedisException e) {
                close();
                throw e;
            }
        }

        void move(int slot, boolean isLast) {
            String number = String.valueOf(slot);
            if (!ownedByTarget.get(slot)) {
                target.call(slot, "CLUSTER", "SETSLOT", number, "IMPORTING", cluster.id(from));
                source.send(slot, "CLUSTER", "SETSLOT", number, "MIGRATING", cluster.id(to));
                for (int database = 0; database < databases; database++) {
                    moveKeys(slot, "" + database);
                }
            }
            String[] assignCommand = {"CLUSTER", "SETSLOT", number, "NODE", cluster.id(to)};
            target.call(slot, assignCommand);
            if (isLast) {
                awaitOwnerPropagated(slot);
            }
            // Do not wait for these replies: each node first writes nodes.conf, and meanwhile the target can begin the
            // next slot. Other primaries that fail are dropped.
            source.send(slot, assignCommand);
            others.removeIf(other -> !other.trySend(slot, assignCommand));
        }

        /**
         * Waits until the other nodes have seen the target claim the slot, before the source releases it.
         *
         * <p>A node that sees the release first marks the slot as unclaimed. Redis 7.0 clears that mark only when the target claims another
         * slot, so it would remain for the last slot. If that node were later promoted, it would give the slot to the first claimant: its
         * former primary, when that returns.
         */
        private void awaitOwnerPropagated(int slot) {
            Deadline deadline = Deadline.after(CLUSTER_WAIT_TIMEOUT);
            while (!deadline.isExpired() && !cluster.isOwnerPropagated(slot, to, from)) {
                LockSupport.parkNanos(POLL_INTERVAL_NANOS);
            }
        }

        void awaitReplies() {
            source.awaitReplies();
            others.removeIf(other -> !other.tryAwaitReplies());
        }

        private void moveKeys(int slot, String database) {
            if (databases > 1) {
                source.send(slot, "SELECT", database);
            }
            while (source.call(slot, "CLUSTER", "GETKEYSINSLOT", "" + slot, "" + keysPerStep) instanceof List<?> keys
                    && !keys.isEmpty()) {
                // Use the direct port. MIGRATE does not connect from the server's own address, so a fault-injecting
                // proxy would mistake it for the application.
                List<String> migrate =
                        new ArrayList<>(List.of("MIGRATE", to.host(), "" + to.directPort(), "", database));
                migrate.addAll(List.of("" + migrateTimeout.toMillis(), "REPLACE"));
                Login login = to.spec().endpoint().login();
                if (login != null) {
                    migrate.add(login.user() == null ? "AUTH" : "AUTH2");
                    migrate.addAll(login.authArguments());
                }
                migrate.add("KEYS");
                keys.forEach(key -> migrate.add(String.valueOf(key)));
                // A cluster whose nodes briefly lost contact, as on a busy machine, is soon up again.
                retryOn("CLUSTERDOWN", () -> source.call(slot, migrate.toArray(String[]::new)));
            }
        }

        @Override
        public void close() {
            target.close();
            if (source != null) {
                source.close();
            }
            others.forEach(SlotPeer::close);
        }
    }

    @Override
    public String toString() {
        return size() + (size() == 1 ? " slot" : " slots") + " from " + from + " to " + to;
    }
}
