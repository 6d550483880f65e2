package dev.lockstep.client;

import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.runtime.Counters;
import dev.lockstep.client.internal.runtime.Durations;
import dev.lockstep.client.internal.runtime.Events;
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

/** Reports the client's events to the log, the counters and the application's listeners. */
final class Listeners implements Events {

    private static final Logger log = LoggerFactory.getLogger(Lockstep.class);

    private final List<LockstepListener> listeners;
    private final boolean hearsOfLosses;
    private final Counters counters = new Counters();

    /** The losses of each shard whose restart is being processed, so that one log line tells of both. */
    private final Map<String, List<LostWrites>> restarts = new ConcurrentHashMap<>();

    Listeners(List<LockstepListener> listeners) {
        this.listeners = List.copyOf(listeners);
        this.hearsOfLosses = overrides("onWritesLost", LostWrites.class);
    }

    @Override
    public Counters counters() {
        return counters;
    }

    @Override
    public boolean hearsOfLosses() {
        return hearsOfLosses;
    }

    /** The floors of the client's own views. */
    Floors sharedFloors(OnRollback choice) {
        Floors floors = Floors.shared(rollbacksOf(null));
        if (choice == OnRollback.FAIL || overrides("onRollback", Rollback.class)) {
            floors.wantPositions();
        }
        return floors;
    }

    /** Whether a listener has its own version of this method. Only then must the servers pay for its reports. */
    private boolean overrides(String method, Class<?> event) {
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
    public void restartDetected(String shard) {
        restarts.putIfAbsent(shard, new ArrayList<>());
    }

    @Override
    public void failedOver(Failover failover) {
        counters.failovers.increment();
        String change = failover.to().equals(failover.from())
                ? "primary " + failover.to() + " has restarted, or another server has taken its address"
                : "primary " + failover.to() + " replaces " + failover.from();
        String line = "Shard " + failover.shard() + ": " + change + "; calls were held for "
                + Durations.text(failover.outage().toNanos());
        List<LostWrites> losses = restarts.remove(failover.shard());
        if (losses == null || losses.isEmpty()) {
            log.info("{}", line);
        } else {
            log.warn("{}. {}", line, losses.stream().map(LostWrites::toString).collect(Collectors.joining(". ")));
        }
        report(listener -> listener.onFailover(failover));
    }

    /** @param session null for the client's own views */
    Floors.RollbackListener rollbacksOf(@Nullable Session session) {
        return (shard, seen, history) -> {
            counters.rollbacks.increment();
            Rollback rollback = new Rollback(shard, session, seen, history);
            log.debug(
                    "Shard {}: history {} does not (certainly) hold {}, which {} had seen",
                    shard,
                    history,
                    seen == null ? "the last calls" : seen.brief(),
                    session == null ? "the shared views" : "a session");
            report(listener -> listener.onRollback(rollback));
        };
    }

    @Override
    public void unsafe(UnsafeSetting setting) {
        log.warn("{}", setting);
        report(listener -> listener.onUnsafeSetting(setting));
    }

    /** Warns only once, since a full journal forgets a write with every new one. */
    @Override
    public void writesForgotten(String shard, long writes, Supplier<String> why) {
        boolean first = counters.forgotten.sum() == 0;
        counters.forgotten.add(writes);
        if (first) {
            log.warn(
                    "Shard {}: the journal of unreplicated writes is full, so Lockstep forgets the"
                            + " oldest. If they get lost, it can count them but not name their keys. {}",
                    shard,
                    why.get());
        }
    }

    @Override
    public void writesLost(LostWrites lost) {
        counters.lost.add(lost.writes().size());
        List<LostWrites> deferred = restarts.computeIfPresent(lost.shard(), (shard, losses) -> {
            losses.add(lost);
            return losses;
        });
        if (deferred == null) {
            log.warn("{}", lost);
        }
        report(listener -> listener.onWritesLost(lost));
    }

    @Override
    public void replicaChanged(ReplicaEvent replica, boolean up) {
        log.info("Shard {}: replica {} {} be read from", replica.shard(), replica.replica(), up ? "can" : "cannot");
        report(up ? listener -> listener.onReplicaUp(replica) : listener -> listener.onReplicaDown(replica));
    }

    private void report(Consumer<LockstepListener> event) {
        for (LockstepListener listener : listeners) {
            try {
                event.accept(listener);
            } catch (Throwable e) { // it must not stop the calls that wait for the failover
                log.warn("A LockstepListener has thrown", e);
            }
        }
    }
}
