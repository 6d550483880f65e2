package dev.lockstep.client;

import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.replica.ReplicaPreference;
import dev.lockstep.client.internal.route.RoutingTable;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Events;
import dev.lockstep.client.internal.runtime.Limits;
import dev.lockstep.topology.Topology;
import io.lettuce.core.codec.StringCodec;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** The client as {@link Lockstep} puts it together, but in an environment that the simulation supplies. */
public final class SimulatedLockstep {

    private final EventPublisher listeners;
    private final ClientCore core;

    public SimulatedLockstep(
            Function<Events, Environment> environment, Limits limits, LockstepListener listener, OnRollback choice) {
        listeners = new EventPublisher(List.of(listener));
        SessionFloors floors = listeners.newSharedFloors(choice);
        core = new ClientCore(environment.apply(listeners), limits, ReplicaPreference.NONE, Map.of(), choice, floors);
    }

    public void follow(Topology topology) {
        core.routes.update(topology);
    }

    public RoutingTable routes() {
        return core.routes;
    }

    public boolean callsWait() {
        return core.deadlines.hasPendingCalls();
    }

    public View<String, String> primary() {
        return new View<>(core, core.policy, StringCodec.UTF8);
    }

    public View<String, String> replica() {
        return new View<>(core, core.policy.withReplicaReads(), StringCodec.UTF8);
    }

    public Session newSession() {
        return new Session(core, listeners, false);
    }

    public LockstepStats stats() {
        return new LockstepStats(listeners.counters());
    }
}
