package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.ClientResult;
import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.DrillListener;
import dev.lockstep.drill.DrillResult;
import dev.lockstep.drill.DrillSettings;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.NodeLane;
import dev.lockstep.drill.internal.faults.CallCount;
import dev.lockstep.drill.internal.faults.DrillRunner;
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
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The drill of the client: Lockstep and plain Lettuce run the same workload on Redis servers with faults. */
public final class ClientScenario
        implements DrillRunner.Workload, DrillRunner.Faults, DrillRunner.Checkers<DrillResult> {

    /**
     * How long calls continue after the last fault if the clients use an endpoint. These calls show whether a client has found the new
     * primary.
     */
    private static final Duration POST_FAULT_DURATION = Duration.ofSeconds(2);

    private final DrillSettings settings;
    private final Schedule schedule;
    private final DrillListener listener;
    private final DrilledServers servers;

    /** The node roles and failovers that the drill has seen by polling the servers, independently of the clients. */
    private final ObservedShards observed;

    /** Tests whether replica reads keep working while a primary is down; null if this drill does not test that. */
    private final @Nullable AvailabilityProbe probe;

    /** Its first client is the client under test. */
    private final ClientApplication application;

    private final FaultLoop faultLoop;

    /** Compares Lockstep with plain Lettuce. */
    public static DrillRunner.Scenario<DrillResult> of(DrillSettings settings) {
        return of(settings, settings.isDemo() ? InProcessClients.DEMO_CLIENTS : InProcessClients.DEFAULT_CLIENTS);
    }

    static DrillRunner.Scenario<DrillResult> of(DrillSettings settings, List<ClientAdapter.Connector> clients) {
        if (!clients.equals(InProcessClients.DEFAULT_CLIENTS)
                && Schedule.of(settings).pausesApplication()) {
            throw new IllegalArgumentException(
                    "Fault 'pause-app' cannot be used with custom clients. Remove the fault, or use the built-in clients");
        }

        return runner -> {
            ClientScenario scenario = new ClientScenario(settings, clients, runner);
            return new DrillRunner.Parts<>(scenario, scenario, scenario);
        };
    }

    private ClientScenario(DrillSettings settings, List<ClientAdapter.Connector> clients, DrillRunner runner)
            throws InterruptedException {
        this.settings = settings;
        schedule = Schedule.of(settings);
        listener = runner.listener();
        listener.onPhase("starting servers");
        servers = runner.own(DrilledServers.start(settings, runner.clock(), listener));
        observed = servers.observed();

        listener.onPhase("connecting clients");
        DrillEndpoint endpoint = settings.endpoint();
        List<String> uris = endpoint == null ? List.of(servers.deployment().uri()) : servers.openEndpoints(endpoint);
        boolean probesOutages = clients.equals(InProcessClients.DEFAULT_CLIENTS)
                && schedule.steps().stream()
                        .anyMatch(step -> AvailabilityChecker.OUTAGE_FAULTS.contains(
                                step.fault().kind()));
        probe = probesOutages ? runner.own(new AvailabilityProbe(servers, uris)) : null;
        if (schedule.pausesApplication()) { // a fault can freeze the clients only in a pod
            application = runner.own(new ApplicationProcess(uris, settings, observed::roles));
        } else {
            ClientAdapter.Context context = new ClientAdapter.Context(
                    uris,
                    endpoint,
                    settings.load().timeout(),
                    servers::nowNanos,
                    observed::isPrimary,
                    observed::shardNamed,
                    settings.isDemo());
            application = runner.own(new InProcessClients(clients, context, settings.load(), settings.seed()));
        }
        faultLoop = newFaultLoop(settings, schedule, servers, application);
        if (probe != null) {
            faultLoop.addObserver(probe);
        }
    }

    private static FaultLoop newFaultLoop(
            DrillSettings settings, Schedule schedule, DrilledServers servers, ClientApplication application) {
        Set<Integer> keySlots = application.keys().stream().map(Key::slot).collect(Collectors.toSet());
        LocalProcess process = application instanceof ApplicationProcess pod ? pod.process() : null;
        Supplier<CallCount> callsUnderTest = () -> application.counts().getFirst();
        FaultLoop loop = servers.newFaultLoop(
                schedule, keySlots, () -> callsUnderTest.get().ok(), process);
        loop.addObserver(new CallQuota(
                callsUnderTest, servers.placement(), settings.load().threads()));
        return loop;
    }

    @Override
    public void start() {
        listener.onPhase("running");
        application.start(servers.clock().originNanos());
    }

    @Override
    public void inject() throws InterruptedException {
        servers.runFaults(faultLoop, schedule.length(), this::tick);
        if (settings.endpoint() != null) {
            long lastRecoveryNanos = faultLoop.windows(servers.nowNanos()).stream()
                    .mapToLong(FaultWindow::settledNanos)
                    .max()
                    .orElse(0);
            servers.runFaults(faultLoop, POST_FAULT_DURATION.plusNanos(lastRecoveryNanos), this::tick);
        }
    }

    private void tick() {
        application.tick();
        servers.reportProgress(schedule.length().toNanos(), application::counts);
    }

    @Override
    public void stop() throws InterruptedException {
        application.finish();
    }

    @Override
    public void heal() throws InterruptedException {
        servers.recover(faultLoop);
    }

    @Override
    public DrillResult check(long endNanos) throws InterruptedException {
        listener.onPhase("checking results");
        List<ClientRecord> records = application.records();
        List<ProbedOutage> outages = probe == null ? List.of() : probe.finish();

        List<FaultWindow> windows = faultLoop.windows(endNanos);
        List<NodeLane> lanes = observed.lanes(endNanos);
        boolean replicaWasUp = lanes.stream()
                .flatMap(lane -> lane.spans().stream())
                .anyMatch(span -> span.state() == NodeLane.State.REPLICA);
        IntFunction<@Nullable LocalServer> slotOwners =
                SlotOwners.currentOwners(servers.deployment(), observed.shardCount());
        List<ClientResult> results = new ArrayList<>();
        for (ClientRecord client : records) {
            // Availability was probed only for the client under test, which comes first.
            List<ProbedOutage> probed = results.isEmpty() ? outages : List.of();
            ClientJudge.Conditions conditions = new ClientJudge.Conditions(
                    windows, endNanos, replicaWasUp, faultLoop.failureReason(), settings.endpoint() != null, probed);
            results.add(client.evaluate(
                    observed.primaryChanges(), servers.placement().snapshot(), slotOwners, conditions));
        }
        return new DrillResult(settings, endNanos, servers.description(), windows, servers.failovers(), lanes, results);
    }
}
