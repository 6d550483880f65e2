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

/** One run of the client's drill: its servers, its clients and its faults. */
public final class ClientExecution implements AutoCloseable {

    /** Behind an address, calls go on this long after the last fault, to show that the client has found the primary again. */
    private static final Duration AFTERWARDS = Duration.ofSeconds(2);

    private final DrillSettings settings;
    private final Schedule schedule;
    private final List<Subject.Connector> clients;
    private final DrillListener listener;
    private final DrilledServers servers;
    private final ObservedShards observed;
    private @Nullable AvailabilityProbe probe;

    private ClientExecution(DrillSettings settings, List<Subject.Connector> clients, DrillListener listener) {
        this.settings = settings;
        this.schedule = Schedule.of(settings);
        this.clients = clients;
        this.listener = listener;
        this.servers = DrilledServers.start(settings.topology(), settings.serverBin(), System::nanoTime, listener);
        this.observed = servers.observed();
    }

    /** Drills Lockstep, and plain Lettuce as control. */
    public static DrillResult run(DrillSettings settings, DrillListener listener) throws InterruptedException {
        return run(settings, settings.isDemo() ? Clients.DEMO : Clients.USUAL, listener);
    }

    static DrillResult run(DrillSettings settings, List<Subject.Connector> clients, DrillListener listener)
            throws InterruptedException {
        if (!clients.equals(Clients.USUAL) && Schedule.of(settings).pausesApplication()) {
            throw new IllegalArgumentException("only the usual clients can run in a process of their own");
        }
        listener.onPhase("starting servers");
        try (ClientExecution execution = new ClientExecution(settings, clients, listener)) {
            return execution.play();
        }
    }

    private DrillResult play() throws InterruptedException {
        listener.onPhase("connecting clients");
        DrillEndpoint endpoint = settings.endpoint();
        List<String> uris = endpoint == null ? List.of(servers.deployment().uri()) : servers.behind(endpoint);
        if (clients.equals(Clients.USUAL)
                && schedule.steps().stream()
                        .anyMatch(step -> AvailabilityChecker.OUTAGES.contains(
                                step.fault().kind()))) {
            probe = new AvailabilityProbe(servers, uris);
        }
        if (schedule.pausesApplication()) {
            try (ApplicationProcess application = new ApplicationProcess(uris, settings, observed::roles)) {
                return play(application, application.process());
            }
        }
        Subject.Context context = new Subject.Context(
                uris,
                endpoint,
                settings.load().timeout(),
                servers::now,
                observed::isPrimary,
                observed::shardNamed,
                settings.isDemo());
        try (Clients application = new Clients(clients, context, settings.load(), settings.seed())) {
            return play(application, null);
        }
    }

    private DrillResult play(ClientApplication application, @Nullable LocalProcess process)
            throws InterruptedException {
        listener.onPhase("running");
        servers.startClock();
        application.start(servers.origin());

        Set<Integer> keySlots = application.keys().stream().map(Key::slot).collect(Collectors.toSet());
        FaultLoop faults = servers.faults(
                schedule, keySlots, () -> application.counts().get(0).ok(), process);
        faults.addObserver(new CallQuota(
                () -> application.counts().get(0),
                servers.placement(),
                settings.load().threads()));
        if (probe != null) {
            faults.addObserver(probe);
        }
        Runnable meanwhile = () -> {
            application.tick();
            servers.reportProgress(schedule.length().toNanos(), application::counts);
        };
        servers.strike(faults, schedule.length(), meanwhile);
        if (settings.endpoint() != null) {
            servers.strike(faults, Duration.ofNanos(lastSettled(faults)).plus(AFTERWARDS), meanwhile);
        }
        application.finish();
        long end = servers.now();
        servers.recover(faults);
        listener.onPhase("judging");
        return result(application.records(), probe == null ? List.of() : probe.finish(), faults, end);
    }

    private long lastSettled(FaultLoop faults) {
        return faults.windows(servers.now()).stream()
                .mapToLong(FaultWindow::settledNanos)
                .max()
                .orElse(0);
    }

    private DrillResult result(List<ClientRecord> records, List<ProbedOutage> outages, FaultLoop faults, long end) {
        List<FaultWindow> windows = faults.windows(end);
        List<NodeLane> lanes = observed.lanes(end);
        boolean replicaWasUp = lanes.stream()
                .flatMap(lane -> lane.spans().stream())
                .anyMatch(span -> span.state() == NodeLane.State.REPLICA);
        ClientJudge.Conditions conditions =
                new ClientJudge.Conditions(windows, end, replicaWasUp, faults.problem(), settings.endpoint() != null);
        IntFunction<@Nullable LocalServer> owners = SlotOwners.holders(servers.deployment(), observed.count());
        List<ClientResult> results = new ArrayList<>();
        for (ClientRecord client : records) {
            ClientJudge.Conditions its = results.isEmpty() ? conditions.withOutages(outages) : conditions;
            results.add(client.result(observed.changes(), servers.placement().snapshot(), owners, its));
        }
        return new DrillResult(settings, end, servers.description(), windows, servers.failovers(), lanes, results);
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
