package dev.lockstep.topology.internal.probe;

import static dev.lockstep.topology.internal.AdminConnection.dispatch;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.connect.ConnectionStyle;
import dev.lockstep.topology.internal.connect.Problem;
import io.lettuce.core.RedisFuture;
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
 * Polls one sentinel, and subscribes to its events on the same connection.
 *
 * <p>An event only makes the next poll due at once: a poll reports the epoch, and an event does not.
 */
public final class SentinelProbe extends ServerProbe<StatefulRedisPubSubConnection<String, String>, SentinelAnswer> {

    private static final Logger LOG = LoggerFactory.getLogger(SentinelProbe.class);

    private final Runnable onNews;
    private @Nullable String id;
    private @Nullable SentinelAnswer answer;
    private long answerAskedAt;

    /** {@code onNews} is run on the watcher's thread when the sentinel publishes anything. */
    public SentinelProbe(NodeAddress address, ProbeContext context, Runnable onNews) {
        super(
                address,
                context,
                ConnectionStyle.toSentinel(context.deployment()),
                () -> context.sentinelClient()
                        .connectPubSubAsync(
                                StringCodec.UTF8, context.deployment().sentinelNode(address)));
        this.onNews = onNews;
    }

    @Override
    CompletableFuture<SentinelAnswer> ask(
            StatefulRedisPubSubConnection<String, String> connection, long now, boolean urgent) {
        String name = Objects.requireNonNull(context.deployment().primaryName());
        StringCodec utf8 = StringCodec.UTF8;
        // MASTER goes first. If a failover ends before GET-MASTER-ADDR-BY-NAME, a new address gets an old epoch, which
        // is harmless. The reverse order would give an old address a new epoch. MASTER alone is not enough: while a
        // failover ends, it reports the old address with the new epoch for about a second.
        CompletableFuture<String> myId = dispatch(connection.async(), new StatusOutput<>(utf8), "SENTINEL", "MYID")
                .exceptionally(e -> "");
        CompletableFuture<Map<String, String>> master =
                dispatch(connection.async(), new MapOutput<>(utf8), "SENTINEL", "MASTER", name);
        CompletableFuture<List<String>> addressOf =
                dispatch(connection.async(), new ValueListOutput<>(utf8), "SENTINEL", "GET-MASTER-ADDR-BY-NAME", name);
        CompletableFuture<List<Map<String, String>>> replicas =
                dispatch(connection.async(), new ListOfMapsOutput<>(utf8), "SENTINEL", "REPLICAS", name);
        CompletableFuture<List<Map<String, String>>> sentinels =
                dispatch(connection.async(), new ListOfMapsOutput<>(utf8), "SENTINEL", "SENTINELS", name);
        return CompletableFuture.allOf(myId, master, addressOf, replicas, sentinels)
                .thenApply(done -> new SentinelAnswer.Replies(
                                myId.join(), master.join(), addressOf.join(), replicas.join(), sentinels.join())
                        .read(context.deployment().addressTranslation()));
    }

    @Override
    void answered(SentinelAnswer read) {
        if (answer == null || !answer.named().equals(read.named())) {
            LOG.debug("Sentinel {} reports {}", address, read.named());
        }
        id = read.id() == null ? address.toString() : read.id();
        answer = read;
        answerAskedAt = polledAt();
        succeeded();
    }

    @Override
    void unanswered(Throwable why) {
        if (String.valueOf(why.getMessage()).contains("No such master")) {
            unknownName();
        } else {
            failed(why);
        }
    }

    private void unknownName() {
        answer = null;
        StatefulRedisPubSubConnection<String, String> connection = link.connection();
        CompletableFuture<List<Map<String, String>>> names = connection == null
                ? CompletableFuture.completedFuture(List.of())
                : dispatch(connection.async(), new ListOfMapsOutput<>(StringCodec.UTF8), "SENTINEL", "MASTERS");
        CompletableFuture<List<Map<String, String>>> unused =
                names.whenComplete((masters, failure) -> context.owner().execute(() -> {
                    String known = masters == null
                            ? "which it does not tell"
                            : masters.stream()
                                    .map(m -> m.getOrDefault("name", "?"))
                                    .sorted()
                                    .collect(Collectors.joining(", "));
                    failed(new Problem(
                            TopologyException.Kind.UNKNOWN_NAME,
                            "it does not know a primary named "
                                    + context.deployment().primaryName() + "; it knows "
                                    + (known.isEmpty() ? "none" : known) + "; give one of these names after the #",
                            true));
                }));
    }

    /** The id by which sentinels know it, or its address if it reports none; null until it has answered once. */
    public @Nullable String id() {
        return id;
    }

    /** Its last answer, also while it is not reachable; null until it has answered once. */
    public @Nullable SentinelAnswer answer() {
        return answer;
    }

    /** When the poll was sent that brought {@link #answer}. */
    public long answerAskedAt() {
        return answerAskedAt;
    }

    public SentinelView view() {
        Problem problem = problem();
        return new SentinelView(
                address,
                reachable(),
                problem == null ? null : problem.text(),
                answer == null ? null : answer.named().primary(),
                answer == null ? -1 : answer.named().epoch(),
                answer == null ? "" : answer.flags(),
                answer == null ? 0 : answer.replicas().size(),
                answer == null ? 0 : answer.others().size() + answer.nowhere());
    }

    @Override
    public void up(StatefulRedisPubSubConnection<String, String> connection) {
        super.up(connection);
        connection.addListener(new RedisPubSubAdapter<>() {
            @Override
            public void message(String pattern, String channel, String message) {
                context.owner().execute(onNews);
            }
        });
        // Each new connection subscribes, and polls right after, since events in between are lost.
        RedisFuture<Void> unused = connection.async().psubscribe("*");
    }
}
