package dev.lockstep.sync.verify;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.key.HashKey;
import dev.lockstep.sync.internal.server.Distance;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import io.lettuce.core.RedisException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reads many keys of one database of one side together: in rounds, each of which asks all servers side by side. Thread-safe. */
final class SideReader {
    /* If a key's slot moves, its server is lost, or its type changes during the reading, the key is read again from the beginning
     * at its current node. A lasting failure ends the run, since an unread key cannot be judged. */

    private static final int MOST_RESTARTS = 8;
    private static final int WEIGHT_OF_EARLIER_STRINGS = 16;

    private final Side side;
    private final int database;
    private final boolean streamCounters;
    private final boolean fieldExpiry;
    private final HashKey hashKey;

    /** The mean length of the first page of the latest strings. Nothing tells a string's length before it is read. */
    private volatile long usualString = StringContent.FIRST_BYTES;

    /**
     * @param streamCounters whether to look at what only servers since 7.0 count of streams
     * @param fieldExpiry whether to look at the expiry times of hash fields
     */
    SideReader(Side side, int database, boolean streamCounters, boolean fieldExpiry, HashKey hashKey) {
        this.side = side;
        this.database = database;
        this.streamCounters = streamCounters;
        this.fieldExpiry = fieldExpiry;
        this.hashKey = hashKey;
    }

    /** A key that is being read. */
    private static final class Pending {
        KeyReading<?> reading;
        int restarts;
        boolean finished;

        @Nullable
        Redirect redirect;

        List<ReadCommand> asked = List.of();

        Pending(KeyReading<?> reading) {
            this.reading = reading;
        }

        /** Restarts with a new reading, which late replies cannot reach. */
        void restart(@Nullable Redirect to) {
            reading = reading.fresh();
            redirect = to;
        }
    }

    Distance distance() {
        return side.distance();
    }

    /** The states of the keys, in their order. */
    List<KeyState> states(List<byte[]> keys) throws InterruptedException {
        List<KeyState> states = new ArrayList<>(keys.size());
        long strings = 0;
        long bytes = 0;
        for (KeyReading<ValueDigest> reading : read(keys, key -> new ValueDigest(key.hash()))) {
            states.add(new KeyState(
                    reading.type(),
                    reading.expiry(),
                    reading.elements(),
                    reading.readAt(),
                    reading.isWhole(),
                    reading.size()));
            if (reading.type().equals("string")) {
                strings++;
                bytes += Math.min(reading.elementsRead(), StringContent.FIRST_BYTES);
            }
        }
        usualString = (bytes + usualString * WEIGHT_OF_EARLIER_STRINGS) / (strings + WEIGHT_OF_EARLIER_STRINGS);
        return states;
    }

    /** The keys that do not exist. */
    List<byte[]> missing(List<byte[]> keys) throws InterruptedException {
        List<KeyReading<ElementSink>> readings = new ArrayList<>(keys.size());
        keys.forEach(key -> readings.add(KeyReading.ofPresence(key, hashKey)));
        List<byte[]> missing = new ArrayList<>();
        for (KeyReading<ElementSink> reading : read(readings)) {
            if (reading.isAbsent()) {
                missing.add(reading.key());
            }
        }
        return missing;
    }

    /**
     * Reads keys, in their order. One that never stays the same for long enough is given up, and
     * {@link KeyReading#isWhole} says so.
     *
     * @param sinks makes what takes the elements of one reading
     * @throws SyncException if a server refuses, or does not answer for longer than the deployment's timeout
     */
    <E extends ElementSink> List<KeyReading<E>> read(List<byte[]> keys, Function<HashKey, E> sinks)
            throws InterruptedException {
        List<KeyReading<E>> readings = new ArrayList<>(keys.size());
        keys.forEach(key -> readings.add(KeyReading.of(key, hashKey, sinks)));
        return read(readings);
    }

    @SuppressWarnings("unchecked") // a fresh reading is of the same kind
    private <E extends ElementSink> List<KeyReading<E>> read(List<KeyReading<E>> readings) throws InterruptedException {
        if (!side.has(database)) {
            readings.forEach(KeyReading::absent);
            return readings;
        }
        List<Pending> all = new ArrayList<>(readings.size());
        readings.forEach(reading -> all.add(new Pending(reading)));
        finish(new ArrayList<>(all));
        return all.stream().map(pending -> (KeyReading<E>) pending.reading).toList();
    }

    private void finish(List<Pending> left) throws InterruptedException {
        Retries retries = new Retries(side);
        side.readingBegins();
        try {
            while (!left.isEmpty()) {
                String failure = round(left);
                left.removeIf(pending -> pending.finished);
                if (failure == null) {
                    retries.worked();
                } else {
                    retries.failed(failure);
                }
            }
        } finally {
            side.readingEnds();
        }
    }

    /** Advances as many keys as the round has room for. Returns a failure as text; null if there was none. */
    private @Nullable String round(List<Pending> left) throws InterruptedException {
        String failure = null;
        Map<NodeAddress, Batch> batches = new LinkedHashMap<>();
        long room = side.bytesPerRound();
        for (int i = 0; i < left.size() && room > 0; i++) {
            Pending pending = left.get(i);
            try {
                Redirect redirect = pending.redirect;
                NodeAddress named = redirect == null ? null : redirect.address();
                NodeAddress at = named == null ? side.route(pending.reading.key()) : side.translated(named);
                Batch batch = batches.get(at);
                if (batch == null) {
                    batch = new Batch(at);
                    batches.put(at, batch);
                }
                room -= batch.add(pending, room);
            } catch (RedisException e) {
                failure = e.getMessage();
            }
        }
        List<Pipeline> pipelines = new ArrayList<>();
        batches.values().forEach(batch -> batch.addPipeline(pipelines));
        Pipeline.runAll(pipelines);
        for (Batch batch : batches.values()) {
            String problem = batch.end();
            failure = problem == null ? failure : problem;
        }
        return failure;
    }

    /** What one round asks of one server. */
    private final class Batch {
        private final NodeAddress address;
        private final List<Pending> keys = new ArrayList<>();
        private final List<Pending> timed = new ArrayList<>();
        private final List<ReadCommand> commands = new ArrayList<>();
        private final Clock before = new Clock();
        private final Clock after = new Clock();
        private @Nullable ReadConnection node;
        private @Nullable RedisException unreachable;
        private @Nullable Pipeline pipeline;

        Batch(NodeAddress address) throws InterruptedException {
            this.address = address;
            try {
                node = side.node(address, database);
            } catch (RedisException e) {
                unreachable = e;
            }
        }

        /** Adds the next commands of a key, and returns the bytes that they ask for. */
        long add(Pending pending, long room) {
            if (node == null) {
                keys.add(pending);
                return 0;
            }
            boolean first = pending.reading.wantsClock();
            pending.asked = pending.reading.next(
                    node.traits().limitedTo(fieldExpiry, streamCounters),
                    Allowance.of(room, node.distance(), usualString));
            if (pending.asked.isEmpty()) {
                pending.finished = true;
                return 0;
            }
            keys.add(pending);
            if (first) {
                timed.add(pending);
            }
            for (ReadCommand ask : pending.asked) {
                if (pending.redirect != null && pending.redirect.asking()) {
                    commands.add(ReadCommand.asking());
                }
                commands.add(ask);
            }
            return ReadCommand.expectedBytes(pending.asked);
        }

        void addPipeline(List<Pipeline> pipelines) {
            if (node != null) {
                if (!timed.isEmpty()) {
                    commands.add(0, before.ask());
                    commands.add(after.ask());
                }
                pipeline = new Pipeline(node, commands);
                pipelines.add(pipeline);
            }
        }

        /** Takes the outcome, once the pipeline has run. Returns a failure as text; null if there was none. */
        @Nullable
        String end() {
            RedisException lost = pipeline == null ? unreachable : pipeline.failure();
            if (lost != null) {
                side.suspect(address, "it could not be read");
                keys.forEach(pending -> pending.restart(null));
                return lost.getMessage();
            }
            timed.forEach(pending -> pending.reading.clock(before.millis, after.millis));
            String failure = null;
            for (Pending pending : keys) {
                String problem = handleRefusals(address, pending);
                failure = problem == null ? failure : problem;
            }
            return failure;
        }
    }

    /** Handles the error replies to one key's commands. Returns a failure as text; null if there was none. */
    private @Nullable String handleRefusals(NodeAddress address, Pending pending) {
        String refusal = null;
        String command = "";
        for (ReadCommand ask : pending.asked) {
            String problem = ask.refusal();
            if (problem != null && (!ask.isOptional() || ErrorCode.of(problem).isPassingForReads())) {
                refusal = problem;
                command = ask.commandName();
                break;
            }
        }
        pending.asked = List.of();
        if (refusal == null) {
            return null;
        }
        Redirect redirect = Redirect.of(refusal, address);
        if (redirect != null) {
            side.suspect(address, "it redirects to another server");
            pending.restart(redirect);
            return refusal;
        }
        if (hasChanged(refusal)) {
            pending.restart(pending.redirect);
            pending.finished = ++pending.restarts > MOST_RESTARTS;
            return null;
        }
        if (ErrorCode.of(refusal).isPassingForReads()) {
            side.suspect(address, "it answers " + refusal);
            pending.restart(null);
            return address + " answers " + refusal;
        }
        String next = ErrorCode.of(refusal) == ErrorCode.NOPERM
                ? "; grant the user +" + command + " and the permission to read all keys (%R~*)"
                : "";
        throw new SyncException(
                "The " + side + " cannot be read: " + address + " answers " + command + " with " + refusal + next);
    }

    /** Whether the key's type or content changed during the reading. */
    private static boolean hasChanged(String refusal) {
        ErrorCode code = ErrorCode.of(refusal);
        return code == ErrorCode.WRONGTYPE || code == ErrorCode.NOGROUP || refusal.startsWith("ERR no such key");
    }

    /** Reads the server's clock. */
    private static final class Clock {
        private static final long MICROS_PER_MILLI = 1_000;
        private long millis;

        ReadCommand ask() {
            return ReadCommand.of(this::take, "TIME");
        }

        private void take(@Nullable ByteBuffer text, int depth, int index) {
            long number = Long.parseLong(ReadConnection.text(text));
            millis = index == 0 ? number * MICROS_PER_MILLI : millis + number / MICROS_PER_MILLI;
        }
    }
}
