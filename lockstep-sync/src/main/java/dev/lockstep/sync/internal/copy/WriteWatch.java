package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.copy.SourcePause.PausedAt;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.source.WriteCounts;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Watches all primaries of a source for writes, on a thread of its own. Thread-safe. */
final class WriteWatch implements AutoCloseable {
    /* The counters add up, so the reading after a failed one covers both. A primary that is new, or has begun another history, may have
     * taken any write. */

    private static final long EVERY_MILLIS = 100;
    private static final CommandWords CLIENT_LIST = CommandWords.of("CLIENT", "LIST");

    /**
     * What the readings so far have shown.
     *
     * @param positions of the primaries, at the last reading
     * @param writtenTo the primary that took the last write; null if none has taken one
     * @param trouble why the last reading failed; null if it did not
     */
    record Seen(
            Quiet.State quiet,
            List<PausedAt> positions,
            @Nullable NodeAddress writtenTo,
            @Nullable String trouble) {

        boolean isWrittenSince(Seen before) {
            return quiet.writes() != before.quiet.writes();
        }

        boolean isQuietSince(Seen before) {
            return trouble == null && !isWrittenSince(before);
        }

        /** How long the source has been quiet, with a warning if the last reading failed. */
        String describe() {
            return trouble == null
                    ? quiet.describe()
                    : quiet.describe() + " The last count of its writes failed: " + trouble
                            + ". The target lacks any write since the count before; compare the two before you switch.";
        }
    }

    private final ServerAccess source;
    private final LongSupplier clock;
    private final Duration leastQuiet;
    private final Thread thread = new Thread(this::watch, "lockstep-write-watch");
    private volatile Seen seen;

    /** Guards the fields below. It is fair, so that a caller waits for one reading at most. */
    private final ReentrantLock lock = new ReentrantLock(true);

    private final Map<NodeAddress, ServerConnection> probes = new HashMap<>();
    private final Map<NodeAddress, WriteCounts> counts = new HashMap<>();
    private final Map<NodeAddress, String> histories = new HashMap<>();
    private final Set<String> commands = new TreeSet<>();
    private Quiet quiet;

    /** @param clock monotonic nanoseconds */
    WriteWatch(ServerAccess source, LongSupplier clock, Duration leastQuiet) {
        this.leastQuiet = leastQuiet;
        this.source = source;
        this.clock = clock;
        this.quiet = new Quiet(clock.getAsLong(), leastQuiet);
        this.seen = new Seen(quiet.state(), List.of(), null, null);
        thread.setDaemon(true);
    }

    /** Takes the first reading, from which the writes count. */
    void start() throws RetryLaterException, InterruptedException {
        read();
        quiet = new Quiet(clock.getAsLong(), leastQuiet); // in the first reading every primary is new
        seen = new Seen(quiet.state(), seen.positions(), null, null);
        thread.start();
    }

    Seen seen() {
        return seen;
    }

    /** Asks every primary now. */
    Seen look() throws InterruptedException {
        lock.lockInterruptibly();
        try {
            read();
            return seen;
        } catch (RetryLaterException | RuntimeException e) {
            disconnect();
            seen = new Seen(quiet.state(), seen.positions(), seen.writtenTo(), String.valueOf(e.getMessage()));
            return seen;
        } finally {
            lock.unlock();
        }
    }

    private void watch() {
        try {
            while (true) {
                Thread.sleep(EVERY_MILLIS);
                look();
            }
        } catch (InterruptedException e) {
            // the watch is closed
        }
    }

    private void read() throws RetryLaterException, InterruptedException {
        List<Shard> shards = source.shardsWithSlots();
        List<ServerConnection> primaries = new ArrayList<>();
        for (Shard shard : shards) {
            primaries.add(probe(ShardNodes.primary(shard).address()));
        }
        long askedAt = clock.getAsLong();
        List<CompletableFuture<List<Reply>>> sent = primaries.stream()
                .map(primary -> primary.sendAll(WriteCounts.QUESTIONS))
                .toList();
        List<PausedAt> positions = new ArrayList<>();
        Set<String> called = new TreeSet<>();
        NodeAddress writtenTo = null;
        try {
            for (int i = 0; i < shards.size(); i++) {
                ServerConnection primary = primaries.get(i);
                List<Reply> answers = primary.awaitAll(sent.get(i));
                PausedAt position = PausedAt.of(shards.get(i).name(), primary.node(), answers.get(0));
                positions.add(position);
                WriteCounts.Verdict verdict = judge(primary, position.history(), answers);
                if (verdict.written()) {
                    writtenTo = primary.node();
                    called.addAll(verdict.commands());
                }
            }
        } finally {
            if (writtenTo != null) { // even if another primary has failed, since the next reading will not show it
                commands.addAll(called);
                called.removeIf(WriteCounts::isPoll);
                quiet.sawWrite(clock.getAsLong(), called);
                seen = new Seen(quiet.state(), seen.positions(), writtenTo, seen.trouble());
            }
        }
        quiet.sawNoWrite(askedAt);
        seen = new Seen(quiet.state(), positions, seen.writtenTo(), null);
    }

    private WriteCounts.Verdict judge(ServerConnection primary, String history, List<Reply> answers)
            throws RetryLaterException, InterruptedException {
        WriteCounts known = counts.get(primary.node());
        if (known != null && history.equals(histories.get(primary.node()))) {
            return known.next(answers, primary);
        }
        counts.put(primary.node(), WriteCounts.from(answers, primary));
        histories.put(primary.node(), history);
        return new WriteCounts.Verdict(true, Set.of());
    }

    private ServerConnection probe(NodeAddress node) throws RetryLaterException, InterruptedException {
        ServerConnection probe = probes.get(node);
        if (probe == null || probe.isLost()) {
            probe = source.probe(node);
            probes.put(node, probe);
        }
        return probe;
    }

    /** The commands that have written since the last call, and the clients of the primaries that show theirs. */
    Writers takeWriters() throws InterruptedException {
        lock.lockInterruptibly();
        try {
            List<ServerConnection> primaries = List.copyOf(probes.values());
            List<CompletableFuture<Reply>> sent =
                    primaries.stream().map(primary -> primary.send(CLIENT_LIST)).toList();
            List<String> clients = new ArrayList<>();
            for (int i = 0; i < sent.size(); i++) {
                try {
                    Reply list = primaries.get(i).awaitOrError(sent.get(i), CLIENT_LIST);
                    clients.addAll(list.info().text().lines().toList());
                } catch (RetryLaterException e) {
                    // The commands still name the writers, and the next reading reports a lasting failure.
                }
            }
            Writers writers = new Writers(List.copyOf(commands), clients);
            commands.clear();
            return writers;
        } finally {
            lock.unlock();
        }
    }

    private void disconnect() {
        probes.values().forEach(ServerConnection::close);
        probes.clear();
    }

    @Override
    public void close() {
        thread.interrupt();
        lock.lock();
        try {
            disconnect();
        } finally {
            lock.unlock();
        }
    }
}
