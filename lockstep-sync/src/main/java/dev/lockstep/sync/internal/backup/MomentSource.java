package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.Moment;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerProbe;
import dev.lockstep.sync.internal.server.SlotView;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.TopologyWatcher;
import io.netty.channel.EventLoopGroup;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Asks all primaries of a source at once for their positions and slots. Confined to one thread. */
public final class MomentSource implements AutoCloseable {

    private static final Duration PATIENCE = Duration.ofSeconds(2);
    private static final CommandWords INFO = CommandWords.of("INFO", "replication");
    private static final CommandWords EXEC = CommandWords.of("EXEC");
    private static final List<Integer> PAUSES_MILLIS = List.of(25, 100, 400);
    /** A server's clock is a little behind while it works. */
    private static final int MARGIN_MILLIS = 5;

    private final Deployment source;
    private final boolean sharded;
    private final TopologyWatcher watcher;
    private final EventLoopGroup loops;
    private final Clock clock;
    private final Map<NodeAddress, ServerProbe> probes = new HashMap<>();
    private final MomentSchedule schedule = new MomentSchedule();
    private Duration took = Duration.ZERO;

    public MomentSource(Deployment source, TopologyWatcher watcher, EventLoopGroup loops, Clock clock) {
        this.source = source;
        this.sharded = source.mode() == Deployment.Mode.CLUSTER;
        this.watcher = watcher;
        this.loops = loops;
        this.clock = clock;
    }

    /**
     * Waits until just before the next full second, and asks then.
     *
     * @throws RetryLaterException if a primary does not answer, or slots are moving
     */
    public Moment nextByClock() throws RetryLaterException, InterruptedException {
        Thread.sleep(schedule.millisToWait(clock.millis()));
        Moment moment = ask(0);
        schedule.answeredIn(took.toMillis());
        return moment;
    }

    /**
     * Pauses writes for so long that all primaries answer within the pause. It lets the pause run out, because {@code CLIENT UNPAUSE}
     * would also end the pause of a switchover or a cut-over.
     */
    public Moment exact() throws RetryLaterException, InterruptedException {
        ask(0); // no writes are paused for a moment that cannot be had
        for (int millis : PAUSES_MILLIS) {
            Moment moment = ask(millis);
            if (took.toMillis() < millis - MARGIN_MILLIS) {
                return moment;
            }
        }
        throw new RetryLaterException(
                "the primaries took " + took.toMillis() + " ms to answer, longer than their pause");
    }

    private Moment ask(int pauseMillis) throws RetryLaterException, InterruptedException {
        List<Replies> primaries = primaries();
        CommandWords pause = CommandWords.of("CLIENT", "PAUSE", Integer.toString(pauseMillis), "WRITE");
        List<CompletableFuture<Reply>> paused = new ArrayList<>();
        List<CompletableFuture<Reply>> asked = new ArrayList<>();
        Instant began = clock.instant();
        for (Replies node : primaries) {
            if (pauseMillis > 0) {
                paused.add(node.send(pause));
            }
            asked.add(question(node));
        }
        List<Reply> answers = new ArrayList<>();
        try {
            for (int i = 0; i < primaries.size(); i++) {
                if (pauseMillis > 0) {
                    primaries.get(i).await(paused.get(i), pause);
                }
                answers.add(primaries.get(i).await(asked.get(i), sharded ? EXEC : INFO));
            }
        } catch (RetryLaterException e) {
            close();
            throw e;
        }
        Instant time = clock.instant();
        took = Duration.between(began, time);
        return moment(time.truncatedTo(ChronoUnit.MILLIS), answers);
    }

    private CompletableFuture<Reply> question(Replies node) {
        if (!sharded) {
            return node.send(INFO);
        }
        node.send(CommandWords.of("MULTI"));
        node.send(INFO);
        node.send(CommandWords.of("CLUSTER", "NODES"));
        return node.send(EXEC);
    }

    private Moment moment(Instant time, List<Reply> answers) throws RetryLaterException {
        List<Position> positions = new ArrayList<>();
        List<String> slots = new ArrayList<>();
        BitSet owned = new BitSet();
        BitSet known = new BitSet();
        boolean moving = false;
        for (Reply answer : answers) {
            Position position =
                    Replies.ofPrimary(sharded ? Replies.elements(answer).get(0) : answer);
            if (position == null) {
                throw new RetryLaterException("a shard was changing its primary");
            }
            BitSet its = SlotSets.all();
            if (sharded) {
                SlotView view = SlotView.parse(
                        String.valueOf(Replies.text(Replies.elements(answer).get(1))));
                its = view.owned();
                view.others().values().forEach(known::or);
                moving |= !view.isAtRest() || its.isEmpty() || its.intersects(owned);
            }
            owned.or(its);
            positions.add(position);
            slots.add(SlotRange.text(SlotRange.of(its)));
        }
        known.andNot(owned);
        if (moving || !known.isEmpty() || positions.isEmpty()) {
            throw new RetryLaterException("slots were moving");
        }
        return new Moment(time, positions, slots);
    }

    private List<Replies> primaries() throws RetryLaterException, InterruptedException {
        List<Replies> primaries = new ArrayList<>();
        for (Shard shard : watcher.current().shards()) {
            Node primary = shard.primary();
            if (shard.slots().isEmpty()) {
                continue;
            }
            if (primary == null || !primary.reachable()) {
                throw new RetryLaterException("shard " + shard.name() + " had no primary that answered");
            }
            ServerProbe probe = probes.get(primary.address());
            if (probe == null) {
                probe = ServerProbe.open(source, PATIENCE, loops, primary.address());
                probes.put(primary.address(), probe);
            }
            primaries.add(probe.replies());
        }
        return primaries;
    }

    /** It connects again at the next question. */
    @Override
    public void close() {
        probes.values().forEach(ServerProbe::close);
        probes.clear();
    }
}
