package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.internal.faults.DrilledServers;
import dev.lockstep.drill.internal.faults.FaultLoop;
import dev.lockstep.drill.internal.faults.ObservedShards;
import dev.lockstep.drill.internal.faults.Schedule;
import dev.lockstep.drill.internal.faults.SlotOwners;
import dev.lockstep.local.LocalProcess;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One run of the client drill, a fault-injection test that compares the Lockstep client with plain Lettuce. It starts local Redis servers
 * and the clients, injects the scheduled faults under load, and checks the recorded calls for consistency violations.
 */
public final class ClientScenario implements AutoCloseable {

    /**
     * How long calls continue after the last fault if the clients use an endpoint (one address that simulates a proxy or managed service).
     * These calls show whether a client has found the new primary.
     */
    private static final Duration POST_FAULT_DURATION = Duration.ofSeconds(2);

    private final DrillSettings settings;
    private final Schedule schedule;
    private final List<ClientAdapter.Connector> clients;
    private final DrillListener listener;
    private final DrilledServers servers;
    /** The node roles and failovers that the drill has seen by polling the servers, independently of the clients. */
    private final ObservedShards observed;
    /** Tests whether replica reads keep working while a primary is down; null if this drill does not test that. */
    private @Nullable AvailabilityProbe probe;

    private ClientScenario(DrillSettings settings, List<ClientAdapter.Connector> clients, DrillListener listener) {
        this.settings = settings;
        this.schedule = Schedule.of(settings);
        this.clients = clients;
        this.listener = listener;
        this.servers = DrilledServers.start(settings, System::nanoTime, listener);
        this.observed = servers.observed();
    }

    /** Runs the drill on Lockstep and, for comparison, on plain Lettuce. */
    public static DrillResult run(DrillSettings settings, DrillListener listener) throws InterruptedException {
        return run(
                settings,
                settings.isDemo() ? InProcessClients.DEMO_CLIENTS : InProcessClients.DEFAULT_CLIENTS,
                listener);
    }

    static DrillResult run(DrillSettings settings, List<ClientAdapter.Connector> clients, DrillListener listener)
            throws InterruptedException {
        if (!clients.equals(InProcessClients.DEFAULT_CLIENTS)
                && Schedule.of(settings).pausesApplication()) {
            throw new IllegalArgumentException(
                    "Fault 'pause-app' cannot be used with custom clients. Remove the fault, or use the built-in clients");
        }
        listener.onPhase("starting servers");
        try (ClientScenario execution = new ClientScenario(settings, clients, listener)) {
            return execution.execute();
        }
    }

    private DrillResult execute() throws InterruptedException {
        listener.onPhase("connecting clients");
        DrillEndpoint endpoint = settings.endpoint();
        List<String> uris = endpoint == null ? List.of(servers.deployment().uri()) : servers.openEndpoints(endpoint);
        if (clients.equals(InProcessClients.DEFAULT_CLIENTS)
                && schedule.steps().stream()
                        .anyMatch(step -> AvailabilityChecker.OUTAGE_FAULTS.contains(
                                step.fault().kind()))) {
            probe = new AvailabilityProbe(servers, uris);
        }
        // A fault can freeze the clients only if they run in a child JVM.
        if (schedule.pausesApplication()) {
            try (ApplicationProcess application = new ApplicationProcess(uris, settings, observed::roles)) {
                return execute(application, application.process());
            }
        }
        ClientAdapter.Context context = new ClientAdapter.Context(
                uris,
                endpoint,
                settings.load().timeout(),
                servers::nowNanos,
                observed::isPrimary,
                observed::shardNamed,
                settings.isDemo());
        try (InProcessClients application = new InProcessClients(clients, context, settings.load(), settings.seed())) {
            return execute(application, null);
        }
    }

    /**
     * Runs the workload and the faults. The application's first client is the client under test.
     *
     * @param process the child JVM that runs the clients; null if they run in this JVM
     */
    private DrillResult execute(ClientApplication application, @Nullable LocalProcess process)
            throws InterruptedException {
        listener.onPhase("running");
        servers.startClock();
        application.start(servers.originNanos());

        Set<Integer> keySlots = application.keys().stream().map(Key::slot).collect(Collectors.toSet());
        FaultLoop faultLoop = servers.newFaultLoop(
                schedule, keySlots, () -> application.counts().get(0).ok(), process);
        // CallQuota extends each fault's time window until it contains enough calls for a verdict.
        faultLoop.addObserver(new CallQuota(
                () -> application.counts().get(0),
                servers.placement(),
                settings.load().threads()));
        if (probe != null) {
            faultLoop.addObserver(probe);
        }
        Runnable onTick = () -> {
            application.tick();
            servers.reportProgress(schedule.length().toNanos(), application::counts);
        };
        servers.runFaults(faultLoop, schedule.length(), onTick);
        if (settings.endpoint() != null) {
            servers.runFaults(
                    faultLoop, Duration.ofNanos(lastRecoveryNanos(faultLoop)).plus(POST_FAULT_DURATION), onTick);
        }
        application.finish();
        long endNanos = servers.nowNanos();
        servers.recover(faultLoop);
        listener.onPhase("checking results");
        return buildResult(application.records(), probe == null ? List.of() : probe.finish(), faultLoop, endNanos);
    }

    private long lastRecoveryNanos(FaultLoop faultLoop) {
        return faultLoop.windows(servers.nowNanos()).stream()
                .mapToLong(FaultWindow::settledNanos)
                .max()
                .orElse(0);
    }

    private DrillResult buildResult(
            List<ClientRecord> records, List<ProbedOutage> outages, FaultLoop faultLoop, long endNanos) {
        List<FaultWindow> windows = faultLoop.windows(endNanos);
        // A lane is the timeline of one node's states.
        List<NodeLane> lanes = observed.lanes(endNanos);
        boolean replicaWasUp = lanes.stream()
                .flatMap(lane -> lane.spans().stream())
                .anyMatch(span -> span.state() == NodeLane.State.REPLICA);
        ClientJudge.Conditions conditions = new ClientJudge.Conditions(
                windows, endNanos, replicaWasUp, faultLoop.failureReason(), settings.endpoint() != null);
        IntFunction<@Nullable LocalServer> slotOwners =
                SlotOwners.currentOwners(servers.deployment(), observed.shardCount());
        List<ClientResult> results = new ArrayList<>();
        for (ClientRecord client : records) {
            // Availability was probed only for the client under test, which comes first.
            ClientJudge.Conditions clientConditions = results.isEmpty() ? conditions.withOutages(outages) : conditions;
            // evaluate() reads the keys' final values from their current owners, and runs the consistency checks.
            results.add(client.evaluate(
                    observed.primaryChanges(), servers.placement().snapshot(), slotOwners, clientConditions));
        }
        return new DrillResult(settings, endNanos, servers.description(), windows, servers.failovers(), lanes, results);
    }

    @Override
    public void close() {
        try (servers) {
            if (probe != null) {
                probe.close();
            }
        }
    }
}
