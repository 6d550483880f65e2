package dev.lockstep.local;

import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/**
 * An atomic slot migration between two primaries of a local test cluster, on Valkey 9 or Redis 8.4 and later.
 *
 * <pre>{@code
 * AtomicMigration migration = redis.moveSlots(from, to, 0, 99).atomically().startHeld();
 * // The source still serves the slots, and streams their writes to the target.
 * migration.complete(); // or cancel()
 * }</pre>
 *
 * <p>A node takes part in one migration at a time. Each method throws {@link LocalRedisException} if a server refuses or does not answer,
 * if the migration that it waits for fails, or after waiting for a minute.
 */
public final class AtomicMigration {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final Duration GOSSIP_TIMEOUT = Duration.ofSeconds(10);
    private static final Set<String> FINAL_STATES = Set.of("success", "completed", "failed", "canceled", "cancelled");

    private final Cluster cluster;
    private final LocalServer from;
    private final LocalServer to;
    private final BitSet slots = new BitSet();
    private final boolean isValkey;
    private volatile boolean held;

    AtomicMigration(Cluster cluster, LocalServer from, LocalServer to, List<Integer> slots) {
        ServerBinary binary = from.binary();
        if (!binary.supportsAtomicMigration()) {
            throw new IllegalStateException(
                    "Atomic slot migration requires Valkey 9 or Redis 8.4, but the servers run " + binary.version());
        }
        this.cluster = cluster;
        this.from = from;
        this.to = to;
        this.isValkey = binary.isValkey();
        slots.forEach(this.slots::set);
    }

    /** Starts the migration, which then completes by itself. The source's {@code rdb-key-save-delay} slows its snapshot down. */
    public AtomicMigration start() {
        if (!Deadline.after(GOSSIP_TIMEOUT).await(() -> isOwnedBy(from))) {
            throw failure("cannot start: not all nodes list the source as the owner of these slots");
        }
        List<String> command = new ArrayList<>(
                isValkey
                        ? List.of("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE")
                        : List.of("CLUSTER", "MIGRATION", "IMPORT"));
        for (int first = slots.nextSetBit(0), end; first >= 0; first = slots.nextSetBit(end)) {
            end = slots.nextClearBit(first);
            command.addAll(List.of("" + first, "" + (end - 1)));
        }
        if (isValkey) {
            command.addAll(List.of("NODE", cluster.id(to)));
        }
        (isValkey ? from : to).command(command.toArray(String[]::new));
        return this;
    }

    /**
     * Starts the migration, and returns once the target has applied the snapshot. The slots do not change their owner before
     * {@link #complete}. The deployment needs {@code config("enable-debug-command", "local")}. Redis restarts a migration that is held for
     * a minute.
     */
    public AtomicMigration startHeld() {
        setHeld(true);
        start();
        awaitProgress(
                "transfer its snapshot",
                () -> isValkey
                        ? runningStates(from).contains("waiting-to-pause")
                        : runningStates(to).contains("wait-stream-eof"));
        return this;
    }

    /** Releases a held migration, and waits until every answering node assigns the slots to the target. */
    public void complete() {
        setHeld(false);
        awaitProgress("complete", () -> isOwnedBy(to) && !isRunning());
    }

    /** Cancels the migration, and waits until its living nodes have ended it. Unless it was held, it may have completed before. */
    public void cancel() {
        if (isValkey) {
            cancelExport();
        } else {
            // The target first, since it retries. The source keeps even a failed task, which blocks CLUSTER SETSLOT.
            Stream.of(to, from)
                    .filter(LocalServer::isAlive)
                    .forEach(node -> node.command("CLUSTER", "MIGRATION", "CANCEL", "ALL"));
        }
        await("stop", () -> !isRunning());
        setHeld(false);
    }

    private void cancelExport() {
        try {
            from.command("CLUSTER", "CANCELSLOTMIGRATIONS");
        } catch (LocalRedisException e) {
            if (!runningStates(from).isEmpty()) { // Valkey also refuses if nothing is left to cancel
                throw e;
            }
        }
    }

    /** Whether the source or the target is alive, and reports a migration in progress. */
    public boolean isRunning() {
        return !runningStates(from).isEmpty() || !runningStates(to).isEmpty();
    }

    private void setHeld(boolean hold) {
        if (hold != held && from.isAlive()) {
            if (isValkey) {
                from.command("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", hold ? "1" : "0");
            } else {
                from.command("DEBUG", "ASM-FAILPOINT", hold ? "migrate-main-channel" : "", hold ? "handoff-prep" : "");
            }
        }
        held = hold;
    }

    private boolean isOwnedBy(LocalServer owner) {
        return slots.stream().allMatch(cluster.stableSlotsOf(owner)::get);
    }

    private List<String> runningStates(LocalServer node) {
        return tasks(node).stream()
                .map(task -> (List<?>) task)
                .map(fields -> String.valueOf(fields.get(fields.indexOf("state") + 1)))
                .filter(state -> !FINAL_STATES.contains(state))
                .toList();
    }

    private List<?> tasks(LocalServer node) {
        String command = isValkey ? "CLUSTER GETSLOTMIGRATIONS" : "CLUSTER MIGRATION STATUS ALL";
        return node.isAlive() && node.command(command.split(" ")) instanceof List<?> tasks ? tasks : List.of();
    }

    private void awaitProgress(String step, BooleanSupplier done) {
        await(step, () -> {
            if (!isRunning() && !to.equals(cluster.owners(cluster.views()).get(slots.nextSetBit(0)))) {
                throw failure("failed");
            }
            return done.getAsBoolean();
        });
    }

    private void await(String step, BooleanSupplier done) {
        if (!Deadline.after(TIMEOUT).await(done)) {
            throw failure("did not " + step + " within " + Deadline.format(TIMEOUT));
        }
    }

    private LocalRedisException failure(String problem) {
        return new LocalRedisException("The migration of " + this + " " + problem + ". Migration tasks on the source: "
                + tasks(from) + "; on the target: " + tasks(to));
    }

    @Override
    public String toString() {
        return slots.cardinality() + (slots.cardinality() == 1 ? " slot" : " slots") + " from " + from + " to " + to;
    }
}
