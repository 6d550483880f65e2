package dev.lockstep.topology.internal.probe;

import static dev.lockstep.topology.internal.AdminConnection.dispatch;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.connect.ConnectionStyle;
import dev.lockstep.topology.internal.connect.Problem;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.ListOfMapsOutput;
import io.lettuce.core.output.MapOutput;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.output.ValueListOutput;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls one sentinel for its view of the primary, the replicas and the other sentinels, and subscribes to its events on the same
 * connection. The superclass connects, schedules the polls, and tracks whether the sentinel is reachable.
 *
 * <p>An event only triggers an immediate poll. Its content is ignored, because it lacks the configuration epoch.
 */
public final class SentinelProbe extends ServerProbe<StatefulRedisPubSubConnection<String, String>, SentinelReport> {

    private static final Logger LOG = LoggerFactory.getLogger(SentinelProbe.class);

    private final Runnable onEvent;
    private @Nullable String id;
    private @Nullable SentinelReport lastReport;
    private long reportPolledAtNanos;

    /** @param onEvent runs on the topology watcher's thread when the sentinel publishes any event */
    public SentinelProbe(NodeAddress address, ProbeContext context, Runnable onEvent) {
        super(
                address,
                context,
                ConnectionStyle.toSentinel(context.deployment()),
                () -> context.sentinelClient()
                        .connectPubSubAsync(
                                StringCodec.UTF8, context.deployment().sentinelNode(address)));
        this.onEvent = onEvent;
    }

    @Override
    CompletableFuture<SentinelReport> sendPoll(
            StatefulRedisPubSubConnection<String, String> connection, long nowNanos, boolean failoverSuspected) {
        String name = Objects.requireNonNull(context.deployment().primaryName());
        StringCodec utf8 = StringCodec.UTF8;
        // MASTER goes first. If a failover ends before GET-MASTER-ADDR-BY-NAME, a new address gets an old epoch, which
        // is harmless. The reverse order would give an old address a new epoch. MASTER alone is not enough: while a
        // failover ends, it reports the old address with the new epoch for about a second.
        CompletableFuture<String> myId = dispatch(connection.async(), new StatusOutput<>(utf8), "SENTINEL", "MYID")
                .exceptionally(_ -> "");
        CompletableFuture<Map<String, String>> master =
                dispatch(connection.async(), new MapOutput<>(utf8), "SENTINEL", "MASTER", name);
        CompletableFuture<List<String>> primaryAddress =
                dispatch(connection.async(), new ValueListOutput<>(utf8), "SENTINEL", "GET-MASTER-ADDR-BY-NAME", name);
        CompletableFuture<List<Map<String, String>>> replicas =
                dispatch(connection.async(), new ListOfMapsOutput<>(utf8), "SENTINEL", "REPLICAS", name);
        CompletableFuture<List<Map<String, String>>> sentinels =
                dispatch(connection.async(), new ListOfMapsOutput<>(utf8), "SENTINEL", "SENTINELS", name);
        return CompletableFuture.allOf(myId, master, primaryAddress, replicas, sentinels)
                .thenApply(_ -> new SentinelReport.Replies(
                                myId.join(), master.join(), primaryAddress.join(), replicas.join(), sentinels.join())
                        .parse(context.deployment().addressTranslation()));
    }

    @Override
    void onReply(SentinelReport report) {
        if (lastReport == null || !lastReport.namedPrimary().equals(report.namedPrimary())) {
            LOG.debug("Sentinel {} reports {}", address, report.namedPrimary());
        }
        id = report.id() == null ? address.toString() : report.id();
        lastReport = report;
        reportPolledAtNanos = polledAtNanos();
        markReachable();
    }

    @Override
    void onPollFailure(Throwable cause) {
        if (String.valueOf(cause.getMessage()).contains("No such master")) {
            reportUnknownMasterName();
        } else {
            markFailed(cause);
        }
    }

    private void reportUnknownMasterName() {
        lastReport = null;
        StatefulRedisPubSubConnection<String, String> connection = connector.connection();
        CompletableFuture<List<Map<String, String>>> names = connection == null
                ? CompletableFuture.completedFuture(List.of())
                : dispatch(connection.async(), new ListOfMapsOutput<>(StringCodec.UTF8), "SENTINEL", "MASTERS");
        var _ = names.whenComplete((masters, _) -> context.executor().execute(() -> {
            markFailed(Problem.permanent(TopologyException.Kind.UNKNOWN_NAME, describeUnknownName(masters)));
        }));
    }

    private Message describeUnknownName(@Nullable List<Map<String, String>> masters) {
        String name = context.deployment().primaryName();
        if (masters == null) {
            return Message.of("topology.problem.unknown-name", name);
        }
        String names =
                masters.stream().map(m -> m.getOrDefault("name", "?")).sorted().collect(Collectors.joining(", "));
        return names.isEmpty()
                ? Message.of("topology.problem.nothing-monitored", name)
                : Message.of("topology.problem.other-names", name, names);
    }

    /** The id by which sentinels know it, or its address if it reports none; null until it has answered once. */
    public @Nullable String id() {
        return id;
    }

    /** Its last answer, also while it is not reachable; null until it has answered once. */
    public @Nullable SentinelReport lastReport() {
        return lastReport;
    }

    /** When the poll was sent that brought {@link #lastReport}. */
    public long reportPolledAtNanos() {
        return reportPolledAtNanos;
    }

    /** A snapshot for the public API. Without a report, the epoch is -1 and the counts are 0. */
    public SentinelView view() {
        Problem problem = problem();
        return new SentinelView(
                address,
                isReachable(),
                problem == null ? null : problem.text(),
                lastReport == null ? null : lastReport.namedPrimary().primary(),
                lastReport == null ? -1 : lastReport.namedPrimary().epoch(),
                lastReport == null ? "" : lastReport.flags(),
                lastReport == null ? 0 : lastReport.replicas().size(),
                lastReport == null ? 0 : lastReport.otherSentinels().size() + lastReport.addresslessSentinelCount(),
                problem == null || problem.cause() != ProblemCause.NOT_POLLED,
                problem == null ? null : problem.message());
    }

    @Override
    public void onConnected(StatefulRedisPubSubConnection<String, String> connection) {
        super.onConnected(connection);
        connection.addListener(new RedisPubSubAdapter<>() {
            @Override
            public void message(String pattern, String channel, String message) {
                context.executor().execute(onEvent);
            }
        });
        // Each new connection subscribes, and polls right after, since events in between are lost.
        var _ = connection.async().psubscribe("*");
    }
}
