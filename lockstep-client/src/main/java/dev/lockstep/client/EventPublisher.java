package dev.lockstep.client;

import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.runtime.Counters;
import dev.lockstep.client.internal.runtime.Events;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.internal.Durations;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes the client's events to the log, the counters and the application's {@link LockstepListener}s. A rollback means that a failover
 * discarded data that a session had already seen.
 */
final class EventPublisher implements Events {

    private static final Logger log = LoggerFactory.getLogger(Lockstep.class);

    private final List<LockstepListener> listeners;
    private final boolean hasLostWritesListener;
    private final Counters counters = new Counters();

    /**
     * The lost writes of each shard whose primary has restarted. They are collected from {@code onRestartDetected} until
     * {@code onFailover}, so that one log line reports both the restart and the loss.
     */
    private final Map<String, List<LostWrites>> lossesByRestartingShard = new ConcurrentHashMap<>();

    EventPublisher(List<LockstepListener> listeners) {
        this.listeners = List.copyOf(listeners);
        this.hasLostWritesListener = anyListenerOverrides("onWritesLost", LostWrites.class);
    }

    @Override
    public Counters counters() {
        return counters;
    }

    @Override
    public boolean hasLostWritesListener() {
        return hasLostWritesListener;
    }

    /** Creates the read floors (the lowest replication positions that reads may use) shared by all views without an explicit session. */
    SessionFloors newSharedFloors(OnRollback onRollback) {
        SessionFloors floors = SessionFloors.shared(rollbackListenerFor(null));
        if (onRollback == OnRollback.FAIL || anyListenerOverrides("onRollback", Rollback.class)) {
            floors.enablePositionTracking();
        }
        return floors;
    }

    /** Whether any listener overrides this callback. Otherwise the client skips the server requests that the event would need. */
    private boolean anyListenerOverrides(String method, Class<?> event) {
        for (LockstepListener listener : listeners) {
            try {
                if (listener.getClass().getMethod(method, event).getDeclaringClass() != LockstepListener.class) {
                    return true;
                }
            } catch (NoSuchMethodException withoutReflection) {
                return true;
            }
        }
        return false;
    }

    @Override
    public void onRestartDetected(String shard) {
        lossesByRestartingShard.putIfAbsent(shard, new ArrayList<>());
    }

    @Override
    public void onFailover(Failover failover) {
        counters.failovers.increment();
        String change = failover.to().equals(failover.from())
                ? "primary " + failover.to() + " has restarted, or another server has taken its address"
                : "primary " + failover.to() + " replaces " + failover.from();
        String line = "Shard " + failover.shard() + ": " + change + "; calls were held for "
                + Durations.format(failover.outage().toNanos());
        List<LostWrites> losses = lossesByRestartingShard.remove(failover.shard());
        if (losses == null || losses.isEmpty()) {
            log.info("{}", line);
        } else {
            log.warn("{}. {}", line, losses.stream().map(LostWrites::toString).collect(Collectors.joining(". ")));
        }
        notifyListeners(listener -> listener.onFailover(failover));
    }

    /** @param session null for the views without an explicit session */
    SessionFloors.RollbackListener rollbackListenerFor(@Nullable Session session) {
        return (shard, seen, replicationId, historyKnown) -> {
            if (historyKnown) { // or anyone could raise an alert with a forged token
                counters.rollbacks.increment();
            }
            publish(new Rollback(shard, session, seen, replicationId));
        };
    }

    private void publish(Rollback rollback) {
        Position seen = rollback.seen();
        log.debug(
                "Shard {}: possible rollback. The new primary (replication ID {}) may have lost {}, which {} had"
                        + " already seen",
                rollback.shard(),
                rollback.replicationId(),
                seen == null ? "the latest writes" : "writes up to offset " + seen.offset(),
                rollback.session() == null ? "this client" : "a session");
        notifyListeners(listener -> listener.onRollback(rollback));
    }

    @Override
    public void onUnsafeSetting(UnsafeSetting setting) {
        log.warn("{}", setting);
        notifyListeners(listener -> listener.onUnsafeSetting(setting));
    }

    /** Warns only once, since a full journal of unreplicated writes evicts an entry with every new write. */
    @Override
    public void onJournalOverflow(String shard, long writes, Supplier<String> reason) {
        boolean first = counters.writesEvictedFromJournal.sum() == 0;
        counters.writesEvictedFromJournal.add(writes);
        if (first) {
            log.warn(
                    "Shard {}: too many writes are awaiting replication for Lockstep to track them all. If a"
                            + " failover loses the oldest ones, the loss report will include their number, but not their keys. {}",
                    shard,
                    reason.get());
        }
    }

    @Override
    public void onWritesLost(LostWrites lost) {
        counters.writesLost.add(lost.writes().size());
        List<LostWrites> deferred = lossesByRestartingShard.computeIfPresent(lost.shard(), (_, losses) -> {
            losses.add(lost);
            return losses;
        });
        if (deferred == null) {
            log.warn("{}", lost);
        }
        notifyListeners(listener -> listener.onWritesLost(lost));
    }

    @Override
    public void onReplicaChanged(ReplicaEvent replica, boolean up) {
        log.info(
                "Shard {}: replica {} is {} for reads",
                replica.shard(),
                replica.replica(),
                up ? "available" : "unavailable");
        notifyListeners(up ? listener -> listener.onReplicaUp(replica) : listener -> listener.onReplicaDown(replica));
    }

    private void notifyListeners(Consumer<LockstepListener> event) {
        for (LockstepListener listener : listeners) {
            try {
                event.accept(listener);
            } catch (Throwable e) { // it must not stop the calls that wait for the failover
                log.warn("A LockstepListener threw an exception", e);
            }
        }
    }
}
