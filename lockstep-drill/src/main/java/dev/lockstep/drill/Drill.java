package dev.lockstep.drill;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalProcess;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A drill, which runs a client and its control together on real servers, injects faults, and ends with a verdict.
 *
 * <pre>{@code
 * DrillResult result = new Drill(DrillSettings.story(DrillSettings.Topology.CLUSTER)).run();
 * Report.write(result, Path.of("report.html"));
 * }</pre>
 *
 * <p>Each run starts servers of its own on 127.0.0.1 and leaves nothing behind. It never freezes the calling JVM: if the schedule has
 * {@link FaultKind#PAUSE_APP}, the clients run in another one, which gets the class path of the caller. Not thread-safe.
 */
public final class Drill {
    /** Behind an address, calls go on this long after the last fault, to show that the client has found the primary again. */
    private static final Duration AFTERWARDS = Duration.ofSeconds(2);

    private final DrillSettings settings;
    private final List<Subject.Connector> clients;
    private DrillListener listener = new DrillListener() {};

    /** Lockstep, and plain Lettuce as control. */
    public Drill(DrillSettings settings) {
        this(settings, Clients.USUAL);
    }

    Drill(DrillSettings settings, List<Subject.Connector> clients) {
        if (settings.faults().contains(FaultKind.GUARDED_EMPTY_PRIMARY)) {
            Guard.cli(settings.serverBin()); // fails before any server starts
        }
        DrillSettings.require(
                clients.equals(Clients.USUAL) || !Schedule.of(settings).pausesApplication(),
                "only the usual clients can run in a process of their own");
        this.settings = settings;
        this.clients = List.copyOf(clients);
    }

    /** Sets the listener that receives the drill's progress. */
    public Drill listener(DrillListener listener) {
        this.listener = listener;
        return this;
    }

    /**
     * Runs the drill. That takes about the configured duration, plus the time that the servers need to start and to recover.
     *
     * @throws InterruptedException if the thread is interrupted; nothing is left running then
     */
    public DrillResult run() throws InterruptedException {
        listener.onPhase("starting servers");
        try (Execution execution = new Execution()) {
            return execution.play();
        }
    }

    /** The servers, the clients and the faults of one run. */
    private final class Execution implements AutoCloseable {
        private final DrilledServers servers =
                DrilledServers.start(settings.topology(), settings.serverBin(), System::nanoTime, listener);
        private final LocalDeployment deployment = servers.deployment();
        private final ObservedShards observed = servers.observed();
        private List<CallCount> shown = List.of();

        DrillResult play() throws InterruptedException {
            listener.onPhase("connecting clients");
            DrillEndpoint endpoint = settings.endpoint();
            List<String> uris = endpoint == null ? List.of(deployment.uri()) : servers.behind(endpoint);
            if (Schedule.of(settings).pausesApplication()) {
                try (ApplicationProcess application = new ApplicationProcess(uris, settings, observed::roles)) {
                    return play(application, application.process());
                }
            }
            Subject.Context context = new Subject.Context(
                    uris, endpoint, settings.load().timeout(), servers::now, observed::isPrimary, observed::shardNamed);
            try (Clients application = new Clients(clients, context, settings.load(), settings.seed())) {
                return play(application, null);
            }
        }

        private DrillResult play(ClientApplication application, @Nullable LocalProcess process)
                throws InterruptedException {
            listener.onPhase("running");
            shown = application.counts();
            servers.startClock();
            application.start(servers.origin());
            Schedule schedule = Schedule.of(settings);
            Set<Integer> keySlots = application.keys().stream().map(Key::slot).collect(Collectors.toSet());
            FaultLoop faults = servers.faults(
                    schedule, keySlots, () -> application.counts().get(0).ok(), process);
            Runnable meanwhile = () -> {
                application.tick();
                servers.reportProgress(schedule.length().toNanos(), nanos -> since(application.counts(), nanos));
            };
            servers.strike(faults, schedule.length(), meanwhile);
            if (settings.endpoint() != null) {
                servers.strike(faults, Duration.ofNanos(lastSettled(faults)).plus(AFTERWARDS), meanwhile);
            }
            application.finish();
            long end = servers.now();
            servers.recover(faults);
            listener.onPhase("judging");
            return result(application.records(), faults, end);
        }

        private long lastSettled(FaultLoop faults) {
            return faults.windows(servers.now()).stream()
                    .mapToLong(FaultWindow::settledNanos)
                    .max()
                    .orElse(0);
        }

        private List<DrillListener.Calls> since(List<CallCount> counts, long nanos) {
            List<CallCount> before = shown;
            shown = counts;
            return IntStream.range(0, counts.size())
                    .mapToObj(i -> counts.get(i).since(before.get(i), nanos))
                    .toList();
        }

        private DrillResult result(List<ClientRecord> records, FaultLoop faults, long end) {
            List<FaultWindow> windows = faults.windows(end);
            List<NodeLane> lanes = observed.lanes(end);
            boolean replicaWasUp = lanes.stream()
                    .flatMap(lane -> lane.spans().stream())
                    .anyMatch(span -> span.state() == NodeLane.State.REPLICA);
            Judge.Conditions conditions =
                    new Judge.Conditions(windows, end, replicaWasUp, faults.problem(), settings.endpoint() != null);
            Function<Key, @Nullable LocalServer> owners = SlotOwners.holders(deployment, observed.count());
            List<ClientResult> results = records.stream()
                    .map(client -> client.result(
                            observed.changes(), servers.placement().snapshot(), owners, conditions))
                    .toList();
            return new DrillResult(settings, end, servers.description(), windows, servers.failovers(), lanes, results);
        }

        @Override
        public void close() {
            servers.close();
        }
    }
}
