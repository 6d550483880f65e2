package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment;
import dev.lockstep.sync.internal.transfer.server.CommandStats;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Keyspace;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Captures a backup's moments by querying all primaries in parallel for their replication positions and slots. Confined to one thread. */
final class MomentSource implements AutoCloseable {

    private static final Duration TIMEOUT = Duration.ofSeconds(2);
    private static final int MAX_ATTEMPTS_DURING_MIGRATION = 3;
    private static final int NO_PAUSE = 0;
    /** How much longer than a round trip writes are paused, in successive attempts. */
    private static final List<Integer> EXTRA_PAUSE_MILLIS = List.of(25, 100, 400);
    /** A server caches its clock while it works, so a pause may end this much early. */
    private static final int MARGIN_MILLIS = 5;

    private final ServerAccess source;
    private final boolean sharded;
    private final Clock clock;
    private final SourceNodes nodes;
    private final MomentSchedule schedule = new MomentSchedule();

    /** How far this machine's clock is ahead of each primary's, as far as its replies have shown. */
    private final Map<NodeAddress, Duration> skewByNode = new HashMap<>();

    /** The last primary's own time in the latest query; null if that server reports none. */
    private @Nullable Instant serverTime;

    /** How long the latest capture took. */
    private Duration lastLatency = Duration.ZERO;

    /** When the last primary ran the latest query, by this machine's clock. That is the time of the moment. */
    private Instant sampledAt = Instant.MIN;

    /** The time from the start of the latest capture to {@code sampledAt}. The schedule sends the next query about that much early. */
    private Duration lastSampleDelay = Duration.ZERO;

    MomentSource(ServerAccess source, Clock clock) {
        this.source = source;
        this.sharded = source.isSharded();
        this.nodes = new SourceNodes(source, ServerAccess.PROBE_CLIENT_NAME, TIMEOUT);
        this.clock = clock;
    }

    /**
     * Waits until just before the next full second, and captures a moment.
     *
     * @throws RetryLaterException if a primary does not reply, or keys migrate in both directions
     */
    RecordedMoment captureNextPeriodic() throws RetryLaterException, InterruptedException {
        Thread.sleep(schedule.millisToWait(clock.millis()));
        RecordedMoment moment = capture(NO_PAUSE);
        schedule.recordLatency(lastSampleDelay.toMillis(), nodes.roundTripTime());
        return moment;
    }

    /**
     * Captures a moment that is consistent across shards, by pausing writes until all primaries have replied. The pause is left to expire,
     * because {@code CLIENT UNPAUSE} would also end the pause of a switchover or a cut-over. A single primary needs no pause.
     */
    RecordedMoment captureExact() throws RetryLaterException, InterruptedException {
        RecordedMoment unpaused = capture(NO_PAUSE); // fail before pausing writes if no moment can be captured
        if (primaries().size() == 1) {
            return unpaused;
        }
        int rttMillis = (int) nodes.roundTripTime().millis();
        for (int extraMillis : EXTRA_PAUSE_MILLIS) {
            int pauseMillis = rttMillis + extraMillis;
            RecordedMoment moment = capture(pauseMillis);
            if (lastLatency.toMillis() < pauseMillis - MARGIN_MILLIS) {
                return moment;
            }
        }
        throw new RetryLaterException("the primaries took " + lastLatency.toMillis()
                + " ms to respond, which is too slow for a consistent restore point across shards");
    }

    /** How far this machine's clock was ahead of a primary's clock at the moment just captured; zero if no primary reports its time. */
    Duration clockSkew(RecordedMoment moment) {
        return serverTime == null ? Duration.ZERO : Duration.between(serverTime, moment.time());
    }

    /**
     * Captures a moment, while writes are paused unless {@code pauseMillis} is 0. A migrating key would be missed if its new node were
     * sampled before the move, and its old node after it. So during a migration without a pause, this queries twice, and merges the
     * samples.
     */
    private RecordedMoment capture(int pauseMillis) throws RetryLaterException, InterruptedException {
        List<ServerConnection> primaries = primaries();
        Instant startedAt = clock.instant();
        for (int attempt = 0; attempt < (pauseMillis > 0 ? 1 : MAX_ATTEMPTS_DURING_MIGRATION); attempt++) {
            List<PrimarySample> samples = queryAll(primaries, pauseMillis);
            if (pauseMillis == NO_PAUSE && !PrimarySample.areSlotsStable(samples)) { // no key moves within a pause
                samples = PrimarySample.mergeRounds(samples, queryAll(primaries, NO_PAUSE));
            }
            lastLatency = Duration.between(startedAt, clock.instant());
            lastSampleDelay = Duration.between(startedAt, sampledAt);
            // The samples are null if a primary both received and sent keys. The moment is also null if a node that
            // was not sampled has a slot.
            RecordedMoment moment =
                    samples == null ? null : PrimarySample.toMoment(sampledAt.truncatedTo(ChronoUnit.MILLIS), samples);
            if (moment != null) {
                return moment;
            }
        }
        throw new RetryLaterException("slots were migrating back and forth, or a slot had no reachable primary");
    }

    /** Sends the pause, if any, and the query to all primaries before it awaits a reply. Sets {@code sampledAt} and {@code serverTime}. */
    private List<PrimarySample> queryAll(List<ServerConnection> primaries, int pauseMillis)
            throws RetryLaterException, InterruptedException {
        Instant sentAt = clock.instant();
        RespCommand pause = RespCommand.of("CLIENT", "PAUSE", Integer.toString(pauseMillis), "WRITE");
        List<CompletableFuture<Reply>> pauseReplies = new ArrayList<>();
        List<CompletableFuture<Reply>> queryReplies = new ArrayList<>();
        for (ServerConnection node : primaries) {
            if (pauseMillis > 0) {
                pauseReplies.add(node.send(pause));
            }
            queryReplies.add(sendQuery(node));
        }
        List<Reply> replies = new ArrayList<>();
        try {
            for (int i = 0; i < primaries.size(); i++) {
                if (pauseMillis > 0) {
                    primaries.get(i).await(pauseReplies.get(i), pause);
                }
                replies.add(primaries.get(i).await(queryReplies.get(i), sharded ? RespCommand.EXEC : RespCommand.INFO));
            }
        } catch (RetryLaterException e) {
            nodes.close(); // the next moment opens the connections again
            throw e;
        }
        Instant receivedAt = clock.instant();
        sampledAt = primaries.isEmpty() ? receivedAt : Instant.MIN;
        List<PrimarySample> samples = new ArrayList<>();
        for (int i = 0; i < replies.size(); i++) {
            Reply reply = replies.get(i);
            List<Reply> parts = sharded ? reply.elements() : List.of(reply);
            samples.add(parseSample(parts));
            long micros = parts.getFirst().info().number("server_time_usec", -1);
            serverTime = micros < 0 ? null : Instant.EPOCH.plus(micros, ChronoUnit.MICROS);
            Instant time = serverTime == null
                    ? receivedAt
                    : convertAndUpdateSkew(primaries.get(i).node(), serverTime, sentAt, receivedAt);
            sampledAt = time.isAfter(sampledAt) ? time : sampledAt;
        }
        return samples;
    }

    /**
     * Converts a primary's time of the query to this machine's clock; the time of the reply would be too late on a slow link. The query ran
     * between request and reply, so the result is clamped to that range, and the primary's skew is adjusted to match.
     */
    private Instant convertAndUpdateSkew(NodeAddress node, Instant nodeTime, Instant sentAt, Instant receivedAt) {
        Instant estimate = nodeTime.plus(skewByNode.getOrDefault(node, Duration.ZERO));
        Instant time = Collections.min(List.of(receivedAt, Collections.max(List.of(sentAt, estimate))));
        skewByNode.put(node, Duration.between(nodeTime, time));
        return time;
    }

    private CompletableFuture<Reply> sendQuery(ServerConnection node) {
        if (!sharded) {
            return node.send(RespCommand.INFO);
        }
        node.send(RespCommand.MULTI);
        node.send(RespCommand.INFO);
        node.send(RespCommand.CLUSTER_NODES);
        node.send(RespCommand.INFO_COMMANDSTATS);
        return node.send(RespCommand.EXEC);
    }

    /** @param replies the replies to INFO and, in a cluster, to CLUSTER NODES and INFO commandstats */
    private PrimarySample parseSample(List<Reply> replies) throws RetryLaterException {
        Position position = replies.get(0).primaryPosition();
        InfoText info = replies.get(0).info();
        if (position == null) {
            throw new RetryLaterException("a shard was failing over");
        }
        if (info.number("loading", 0) == 1) {
            throw new RetryLaterException("a primary was loading its dataset");
        }
        Map<String, Long> calls =
                CommandStats.calls(sharded ? String.valueOf(replies.get(2).string()) : "");
        return new PrimarySample(
                position,
                Keyspace.totalKeys(Keyspace.of(info)),
                sharded ? String.valueOf(replies.get(1).string()) : "",
                /* migrationsIn= */ calls.getOrDefault("restore-asking", 0L),
                /* migrationsOut= */ calls.getOrDefault("migrate", 0L));
    }

    private List<ServerConnection> primaries() throws RetryLaterException, InterruptedException {
        List<Node> primaries = new ArrayList<>();
        for (Shard shard : source.shards()) {
            Node primary = shard.primary();
            if (!RecorderGroup.mayHaveKeys(shard)) {
                continue;
            }
            if (primary == null || !primary.reachable()) {
                throw new RetryLaterException("shard " + shard.name() + " had no reachable primary");
            }
            primaries.add(primary);
        }
        return nodes.connectionTo(primaries);
    }

    @Override
    public void close() {
        nodes.close();
    }
}
