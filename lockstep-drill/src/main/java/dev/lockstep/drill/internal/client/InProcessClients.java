package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.internal.faults.CallCount;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** The clients of a drill, running in the drill's own JVM. */
final class InProcessClients implements ClientApplication {
    /** Lockstep, and plain Lettuce as the control. */
    static final List<ClientAdapter.Connector> DEFAULT_CLIENTS = List.of(LockstepAdapter::new, LettuceAdapter::new);

    /** Lockstep, and both ways in which Lettuce connects through Sentinel. */
    static final List<ClientAdapter.Connector> DEMO_CLIENTS =
            List.of(LockstepAdapter::new, LettuceAdapter::masterReplica, LettuceAdapter::primaryOnly);

    private final List<ClientRun> runs = new ArrayList<>();
    private final Duration timeout;

    InProcessClients(
            List<ClientAdapter.Connector> clients, ClientAdapter.Context context, DrillSettings.Load load, long seed) {
        this.timeout = load.timeout();
        try {
            // Connect in reverse order, so that Lockstep is last. The first client to connect loads Lettuce's classes,
            // which could take longer than Lockstep's timeout.
            for (ClientAdapter.Connector connector : clients.reversed()) {
                runs.addFirst(new ClientRun(connector.connect(context), load, seed, context));
            }
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    @Override
    public List<Key> keys() {
        return runs.stream().flatMap(run -> run.keys().stream()).toList();
    }

    /** Ignores the origin, because these clients read the drill's own clock. */
    @Override
    public void start(long originNanos) {
        runs.forEach(ClientRun::start);
    }

    @Override
    public List<CallCount> counts() {
        return runs.stream().map(ClientRun::count).toList();
    }

    @Override
    public void finish() throws InterruptedException {
        for (ClientRun run : runs) {
            run.stop(timeout.multipliedBy(2).plusSeconds(5));
        }
    }

    @Override
    public List<ClientRecord> records() {
        return runs.stream().map(ClientRun::toRecord).toList();
    }

    @Override
    public void close() {
        runs.forEach(ClientRun::close);
    }
}
