package dev.lockstep.sync.verify;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.key.HashKey;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import io.lettuce.core.RedisException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reads many keys of one database of one side together: in rounds, each of which is one batch of commands per server. Thread-safe. */
final class SideReader {
    /* If a key's slot moves, its server is lost, or its type changes during the reading, the key is read again from the beginning
     * at its current node. A lasting failure ends the run, since an unread key cannot be judged. */

    /** The most bytes that one round asks for. The last key may add one page. */
    private static final long ROUND_BYTES = 2 << 20;

    private static final int MOST_RESTARTS = 8;

    private final Side side;
    private final int database;
    private final boolean streamCounters;
    private final boolean fieldExpiry;
    private final HashKey hashKey;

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

    /** The states of the keys, in their order. */
    List<KeyState> states(List<byte[]> keys) throws InterruptedException {
        List<KeyState> states = new ArrayList<>(keys.size());
        for (KeyReading<ValueDigest> reading : read(keys, key -> new ValueDigest(key.hash()))) {
            states.add(new KeyState(
                    reading.type(), reading.expiry(), reading.elements(), reading.readAt(), reading.isWhole()));
        }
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
        while (!left.isEmpty()) {
            String failure = round(left);
            if (failure == null) {
                retries.worked();
            } else {
                retries.failed(failure);
            }
        }
    }

    /** Advances the keys by one batch of commands. Returns a failure as text; null if there was none. */
    private @Nullable String round(List<Pending> left) throws InterruptedException {
        String failure = null;
        Map<NodeAddress, List<Pending>> batches = new LinkedHashMap<>();
        long bytes = 0;
        for (Pending pending : left) {
            if (bytes > ROUND_BYTES) {
                break;
            }
            bytes += pending.reading.expectedBytes();
            try {
                Redirect redirect = pending.redirect;
                NodeAddress named = redirect == null ? null : redirect.address();
                NodeAddress at = named == null ? side.route(pending.reading.key()) : side.translated(named);
                batches.computeIfAbsent(at, unused -> new ArrayList<>()).add(pending);
            } catch (RedisException e) {
                failure = e.getMessage();
            }
        }
        List<Pending> finished = new ArrayList<>();
        for (Map.Entry<NodeAddress, List<Pending>> batch : batches.entrySet()) {
            String problem = send(batch.getKey(), batch.getValue(), finished);
            failure = problem == null ? failure : problem;
        }
        if (!finished.isEmpty()) {
            left.removeAll(new HashSet<>(finished));
        }
        return failure;
    }

    private @Nullable String send(NodeAddress address, List<Pending> batch, List<Pending> finished)
            throws InterruptedException {
        Clock before = new Clock();
        Clock after = new Clock();
        List<ReadCommand> commands = new ArrayList<>();
        List<Pending> timed = new ArrayList<>();
        try {
            ReadConnection node = side.node(address, database);
            ServerTraits own = node.traits();
            ServerTraits traits = new ServerTraits(
                    own.absoluteExpiry(),
                    own.fieldExpiry() && fieldExpiry,
                    own.streamCounters() && streamCounters,
                    own.readCounts(),
                    own.functions());
            commands.add(before.ask());
            for (Pending pending : batch) {
                boolean first = pending.reading.wantsClock();
                pending.asked = pending.reading.next(traits);
                if (pending.asked.isEmpty()) {
                    finished.add(pending);
                    continue;
                }
                if (first) {
                    timed.add(pending);
                }
                boolean asking = pending.redirect != null && pending.redirect.asking();
                for (ReadCommand ask : pending.asked) {
                    if (asking) {
                        commands.add(ReadCommand.of((text, depth, index) -> {}, "ASKING"));
                    }
                    commands.add(ask);
                }
            }
            if (!timed.isEmpty()) {
                commands.add(after.ask());
            } else {
                commands.remove(0);
            }
            node.ask(commands);
        } catch (RedisException e) {
            side.suspect(address, "it could not be read");
            for (Pending pending : batch) {
                if (!finished.contains(pending)) {
                    pending.restart(null);
                }
            }
            return e.getMessage();
        }
        timed.forEach(pending -> pending.reading.clock(before.millis, after.millis));
        String failure = null;
        for (Pending pending : batch) {
            String problem = handleRefusals(address, pending, finished);
            failure = problem == null ? failure : problem;
        }
        return failure;
    }

    /** Handles the error replies to one key's commands. Returns a failure as text; null if there was none. */
    private @Nullable String handleRefusals(NodeAddress address, Pending pending, List<Pending> finished) {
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
            if (++pending.restarts > MOST_RESTARTS) {
                finished.add(pending);
            }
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
