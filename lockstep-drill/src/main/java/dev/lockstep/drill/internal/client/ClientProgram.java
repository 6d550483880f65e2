package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.internal.faults.CallCount;
import dev.lockstep.drill.internal.faults.NodeRoles;
import dev.lockstep.drill.internal.faults.PodMain;
import java.io.Serializable;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** What runs in the pod of a client drill: the usual clients. */
final class ClientProgram implements PodMain.Program<CallCount> {

    /** @param endpoint the id of a {@link DrillEndpoint}; null if the URIs name the servers */
    record Setup(List<String> uris, @Nullable String endpoint, int threads, int rate, Duration timeout, long seed)
            implements Serializable {}

    private volatile @Nullable Clients clients;
    private volatile @Nullable NodeRoles roles;

    /** On Linux, {@link System#nanoTime} is the same in all processes, and goes on while one is frozen. */
    private volatile long origin = System.nanoTime();

    /** Returns the keys of all clients. */
    List<Key> connect(Setup setup, NodeRoles now) {
        roles = now;
        String endpoint = setup.endpoint();
        Subject.Context context = new Subject.Context(
                setup.uris(),
                endpoint == null ? null : new DrillEndpoint(endpoint),
                setup.timeout(),
                () -> System.nanoTime() - origin,
                port -> Objects.requireNonNull(roles).primaryPorts().contains(port),
                name -> Objects.requireNonNull(roles).shardNamed(name),
                false);
        DrillSettings.Load load = new DrillSettings.Load(setup.threads(), setup.rate(), setup.timeout());
        clients = new Clients(Clients.USUAL, context, load, setup.seed());
        return clients().keys();
    }

    /** The drill has seen the nodes change. */
    void observe(NodeRoles now) {
        roles = now;
    }

    /** As {@link ClientApplication#start}. */
    void start(long from) {
        origin = from;
        clients().start(from);
    }

    Clients clients() {
        return Objects.requireNonNull(clients);
    }

    @Override
    public List<CallCount> status() {
        return clients == null ? List.of() : clients().counts();
    }
}
