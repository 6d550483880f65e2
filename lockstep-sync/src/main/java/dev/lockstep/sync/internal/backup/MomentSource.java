package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.RecordedMoment;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.CommandStats;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.source.SourceNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Keyspace;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Asks all primaries of a source at once for their positions and slots. Confined to one thread. */
final class MomentSource implements AutoCloseable {

    private static final Duration TIMEOUT = Duration.ofSeconds(2);
    private static final CommandWords INFO = CommandWords.of("INFO");

    private static final CommandWords EXEC = CommandWords.of("EXEC");
    private static final int ATTEMPTS_IN_A_MOVE = 3;
    /** By how much a pause is longer than the round trip. */
    private static final List<Integer> PAUSES_MILLIS = List.of(25, 100, 400);
    /** A server caches its clock while it works, so a pause may end this much early. */
    private static final int MARGIN_MILLIS = 5;

    private final ServerAccess source;
    private final boolean sharded;
    private final Clock clock;
    private final SourceNodes nodes;
    private final MomentSchedule schedule = new MomentSchedule();
    private @Nullable Instant serverTime;
    private Duration took = Duration.ZERO;

    MomentSource(ServerAccess source, Clock clock) {
        this.source = source;
        this.sharded = source.isSharded();
        this.nodes = new SourceNodes(source, ServerAccess.PROBE, TIMEOUT);
        this.clock = clock;
    }

    /**
     * Waits until just before the next full second, and asks then.
     *
     * @throws RetryLaterException if a primary does not answer, or keys move to and fro
     */
    RecordedMoment nextByClock() throws RetryLaterException, InterruptedException {
        Thread.sleep(schedule.millisToWait(clock.millis()));
        RecordedMoment moment = ask(0);
        schedule.answeredIn(took.toMillis(), nodes.distance());
        return moment;
    }

    /**
     * Pauses writes for so long that all primaries answer within the pause. It lets the pause run out, because {@code CLIENT UNPAUSE}
     * would also end the pause of a switchover or a cut-over. A single primary needs no pause.
     */
    RecordedMoment exact() throws RetryLaterException, InterruptedException {
        RecordedMoment unpaused = ask(0); // no writes are paused for a moment that cannot be had
        if (primaries().size() == 1) {
            return unpaused;
        }
        int roundTrip = (int) nodes.distance().millis();
        for (int beyond : PAUSES_MILLIS) {
            int millis = roundTrip + beyond;
            RecordedMoment moment = ask(millis);
            if (took.toMillis() < millis - MARGIN_MILLIS) {
                return moment;
            }
        }
        throw new RetryLaterException(
                "the primaries took " + took.toMillis() + " ms to answer, longer than their pause");
    }

    /** By how much the clock of this machine was ahead of a primary's at the moment that was just taken; zero if no primary reports its time. */
    Duration clockAhead(RecordedMoment moment) {
        return serverTime == null ? Duration.ZERO : Duration.between(serverTime, moment.time());
    }

    private RecordedMoment ask(int pauseMillis) throws RetryLaterException, InterruptedException {
        List<ServerConnection> primaries = primaries();
        Instant began = clock.instant();
        for (int attempt = 0; attempt < (pauseMillis > 0 ? 1 : ATTEMPTS_IN_A_MOVE); attempt++) {
            List<PrimaryAnswer> answers = askAll(primaries, pauseMillis);
            if (pauseMillis == 0 && !PrimaryAnswer.areAtRest(answers)) { // no key moves within a pause
                answers = PrimaryAnswer.withoutLoss(answers, askAll(primaries, 0));
            }
            Instant time = clock.instant();
            took = Duration.between(began, time);
            RecordedMoment moment =
                    answers == null ? null : PrimaryAnswer.moment(time.truncatedTo(ChronoUnit.MILLIS), answers);
            if (moment != null) {
                return moment;
            }
        }
        throw new RetryLaterException("slots were moving to and fro, or had no owner that answered");
    }

    private List<PrimaryAnswer> askAll(List<ServerConnection> primaries, int pauseMillis)
            throws RetryLaterException, InterruptedException {
        CommandWords pause = CommandWords.of("CLIENT", "PAUSE", Integer.toString(pauseMillis), "WRITE");
        List<CompletableFuture<Reply>> paused = new ArrayList<>();
        List<CompletableFuture<Reply>> asked = new ArrayList<>();
        for (ServerConnection node : primaries) {
            if (pauseMillis > 0) {
                paused.add(node.send(pause));
            }
            asked.add(sendQuestion(node));
        }
        List<Reply> replies = new ArrayList<>();
        try {
            for (int i = 0; i < primaries.size(); i++) {
                if (pauseMillis > 0) {
                    primaries.get(i).await(paused.get(i), pause);
                }
                replies.add(primaries.get(i).await(asked.get(i), sharded ? EXEC : INFO));
            }
        } catch (RetryLaterException e) {
            close();
            throw e;
        }
        List<PrimaryAnswer> answers = new ArrayList<>();
        for (Reply reply : replies) {
            answers.add(answer(sharded ? reply.elements() : List.of(reply)));
        }
        return answers;
    }

    private CompletableFuture<Reply> sendQuestion(ServerConnection node) {
        if (!sharded) {
            return node.send(INFO);
        }
        node.send(CommandWords.of("MULTI"));
        node.send(INFO);
        node.send(CommandWords.of("CLUSTER", "NODES"));
        node.send(CommandWords.of("INFO", "commandstats"));
        return node.send(EXEC);
    }

    private PrimaryAnswer answer(List<Reply> replies) throws RetryLaterException {
        Position position = replies.get(0).primaryPosition();
        InfoText info = replies.get(0).info();
        if (position == null) {
            throw new RetryLaterException("a shard was changing its primary");
        }
        if (info.number("loading", 0) == 1) {
            throw new RetryLaterException("a primary was loading its data");
        }
        long micros = info.number("server_time_usec", -1);
        serverTime = micros < 0 ? serverTime : Instant.ofEpochMilli(micros / 1_000);
        Map<String, Long> calls =
                CommandStats.calls(sharded ? String.valueOf(replies.get(2).string()) : "");
        return new PrimaryAnswer(
                position,
                Keyspace.keysIn(Keyspace.of(info)),
                sharded ? String.valueOf(replies.get(1).string()) : "",
                calls.getOrDefault("restore-asking", 0L),
                calls.getOrDefault("migrate", 0L));
    }

    private List<ServerConnection> primaries() throws RetryLaterException, InterruptedException {
        List<Node> primaries = new ArrayList<>();
        for (Shard shard : source.shards()) {
            Node primary = shard.primary();
            if (!Recorders.mayHaveKeys(shard)) {
                continue;
            }
            if (primary == null || !primary.reachable()) {
                throw new RetryLaterException("shard " + shard.name() + " had no primary that answered the backup");
            }
            primaries.add(primary);
        }
        return nodes.of(primaries);
    }

    /** The next moment opens the connections again. */
    @Override
    public void close() {
        nodes.close();
    }
}
