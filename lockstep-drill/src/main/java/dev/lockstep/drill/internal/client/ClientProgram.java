package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.internal.faults.CallCount;
import dev.lockstep.drill.internal.faults.NodeRoles;
import dev.lockstep.drill.internal.faults.PodMain;
import java.io.Serializable;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The program that runs the clients of a drill inside a pod. */
final class ClientProgram implements PodMain.Program<CallCount> {

    /**
     * The connection and load settings that the drill sends to the pod.
     *
     * @param endpoint null if the URIs name the servers
     */
    record Setup(List<String> uris, @Nullable DrillEndpoint endpoint, DrillSettings.Load load, long seed)
            implements Serializable {}

    private volatile @Nullable InProcessClients clients;
    private volatile @Nullable NodeRoles roles;

    /** On Linux, {@link System#nanoTime} is the same in all processes, and goes on while one is frozen. */
    private volatile long originNanos = System.nanoTime();

    /** Connects the clients, and returns the keys that they use. */
    List<Key> connect(Setup setup, NodeRoles currentRoles) {
        roles = currentRoles;
        ClientAdapter.Context context = new ClientAdapter.Context(
                setup.uris(),
                setup.endpoint(),
                setup.load().timeout(),
                () -> System.nanoTime() - originNanos,
                port -> Objects.requireNonNull(roles).primaryPorts().contains(port),
                name -> Objects.requireNonNull(roles).shardNamed(name),
                /* basicCallsOnly= */ false);
        clients = new InProcessClients(InProcessClients.DEFAULT_CLIENTS, context, setup.load(), setup.seed());
        return clients().keys();
    }

    void updateRoles(NodeRoles currentRoles) {
        roles = currentRoles;
    }

    /** Starts the workload. The drill's clock is zero at the given {@link System#nanoTime}. */
    void start(long startNanos) {
        originNanos = startNanos;
        clients().start(startNanos);
    }

    InProcessClients clients() {
        return Objects.requireNonNull(clients);
    }

    @Override
    public List<CallCount> status() {
        return clients == null ? List.of() : clients().counts();
    }
}
