package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.side.Pipeline;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.internal.verify.side.ReadConnection;
import dev.lockstep.sync.internal.verify.side.Redirect;
import dev.lockstep.sync.internal.verify.side.Retries;
import dev.lockstep.sync.internal.verify.side.ServerTime;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import io.lettuce.core.RedisException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Reads and hashes many keys of one database at one side of a comparison. Thread-safe.
 *
 * <p>Each key has a {@code KeyReadState}, which supplies its next commands (type, then size, then expiry and pages of the value) and
 * consumes their replies. In each round, this class pipelines those commands to all servers in parallel, up to a budget of reply bytes. It
 * also handles redirects and other error replies (refusals).
 */
public final class SideReader {
    /* If a key's slot moves, its server is lost, or its type changes during the reading, the key is read again from the beginning
     * at its current node. A lasting failure ends the run, since an unread key cannot be judged. */

    private static final int MAX_RESTARTS = 8;
    private static final int WEIGHT_OF_EARLIER_STRINGS = 16;

    private final Side side;
    private final int database;
    private final boolean streamCounters;
    private final boolean fieldExpiry;
    /** The random key of the hash function; not a Redis key. */
    private final HashKey hashKey;

    /** A moving average of the size of a string's first page. It is the estimate for the next strings, whose lengths are not queried. */
    private volatile long expectedStringBytes = StringContentReader.FIRST_BYTES;

    /**
     * @param streamCounters whether to read the stream counters of Redis 7.0, such as {@code entries-added}
     * @param fieldExpiry whether to read the expiry times of hash fields
     */
    public SideReader(Side side, int database, boolean streamCounters, boolean fieldExpiry, HashKey hashKey) {
        this.side = side;
        this.database = database;
        this.streamCounters = streamCounters;
        this.fieldExpiry = fieldExpiry;
        this.hashKey = hashKey;
    }

    /** A key that is being read. */
    private static final class Pending {
        KeyReadState<?> reading;
        int restarts;
        boolean finished;

        @Nullable
        Redirect redirect;

        // What the key has asked for in its latest round. Only Batch.add sets these.
        List<ReadCommand> sentCommands = List.of();
        boolean needsServerTime;

        Pending(KeyReadState<?> reading) {
            this.reading = reading;
        }

        /** Starts over with a new state, so that late replies cannot affect it. Without a redirect, the topology routes the key. */
        void restart(@Nullable Redirect to) {
            reading = reading.fresh();
            redirect = to;
        }
    }

    public HashKey hashKey() {
        return hashKey;
    }

    RoundTripTime roundTripTime() {
        return side.roundTripTime();
    }

    /** Returns each key's type, expiry and value digest, in the order of the keys. */
    List<KeyState> readStates(List<byte[]> keys) throws InterruptedException {
        List<KeyState> states = new ArrayList<>(keys.size());
        long strings = 0;
        long bytes = 0;
        for (KeyReadState<ValueDigest> reading : read(keys, key -> new ValueDigest(key.newHasher()))) {
            states.add(new KeyState(
                    reading.type(),
                    reading.expiry(),
                    reading.elements(),
                    reading.readAtMillis(),
                    reading.isComplete(),
                    reading.size()));
            if (reading.type().equals("string")) {
                strings++;
                bytes += Math.min(reading.elementsRead(), StringContentReader.FIRST_BYTES); // its elements are bytes
            }
        }
        expectedStringBytes =
                (bytes + expectedStringBytes * WEIGHT_OF_EARLIER_STRINGS) / (strings + WEIGHT_OF_EARLIER_STRINGS);
        return states;
    }

    public List<byte[]> missing(List<byte[]> keys) throws InterruptedException {
        List<KeyReadState<ElementSink>> readings = new ArrayList<>(keys.size());
        keys.forEach(key -> readings.add(KeyReadState.ofPresence(key, hashKey)));
        List<byte[]> missing = new ArrayList<>();
        for (KeyReadState<ElementSink> reading : readAll(readings)) {
            if (reading.isAbsent()) {
                missing.add(reading.key());
            }
        }
        return missing;
    }

    /**
     * Reads keys, and returns the results in the same order. A key that keeps changing during its read is returned with
     * {@link KeyReadState#isComplete} false.
     *
     * @param sinks creates the receiver of one value's hashed elements
     * @throws SyncException if a server refuses, or does not answer for longer than the deployment's timeout
     */
    <E extends ElementSink> List<KeyReadState<E>> read(List<byte[]> keys, Function<HashKey, E> sinks)
            throws InterruptedException {
        List<KeyReadState<E>> readings = new ArrayList<>(keys.size());
        keys.forEach(key -> readings.add(KeyReadState.of(key, hashKey, sinks)));
        return readAll(readings);
    }

    @SuppressWarnings("unchecked") // a fresh reading is of the same kind
    private <E extends ElementSink> List<KeyReadState<E>> readAll(List<KeyReadState<E>> readings)
            throws InterruptedException {
        if (!side.hasDatabase(database)) {
            readings.forEach(KeyReadState::markAbsent);
            return readings;
        }
        List<Pending> all = new ArrayList<>(readings.size());
        readings.forEach(reading -> all.add(new Pending(reading)));
        readToCompletion(new ArrayList<>(all));
        return all.stream().map(pending -> (KeyReadState<E>) pending.reading).toList();
    }

    private void readToCompletion(List<Pending> unfinished) throws InterruptedException {
        Retries retries = new Retries(side);
        // Concurrent reads share the side's budget of reply bytes.
        side.onReadStarted();
        try {
            while (!unfinished.isEmpty()) {
                String failure = runRound(unfinished);
                unfinished.removeIf(pending -> pending.finished);
                if (failure == null) {
                    retries.onSuccess();
                } else {
                    retries.backOffOrThrow(failure);
                }
            }
        } finally {
            side.onReadFinished();
        }
    }

    /** Advances as many keys as the round has room for. Returns a failure as text; null if there was none. */
    private @Nullable String runRound(List<Pending> unfinished) throws InterruptedException {
        String failure = null;
        Map<NodeAddress, Batch> batches = new LinkedHashMap<>();
        long bytesLeft = side.bytesPerRound();
        for (int i = 0; i < unfinished.size() && bytesLeft > 0; i++) {
            Pending pending = unfinished.get(i);
            try {
                NodeAddress owner = serverOf(pending);
                Batch batch = batches.get(owner);
                if (batch == null) {
                    batch = new Batch(owner);
                    batches.put(owner, batch);
                }
                bytesLeft -= batch.add(pending, bytesLeft);
            } catch (RedisException e) {
                failure = e.getMessage();
            }
        }
        List<Pipeline> pipelines = new ArrayList<>();
        batches.values().forEach(batch -> batch.addPipeline(pipelines));
        Pipeline.runAll(pipelines); // each command passes its reply to its key's KeyReadState
        for (Batch batch : batches.values()) {
            String problem = batch.finish();
            failure = problem == null ? failure : problem;
        }
        return failure;
    }

    private NodeAddress serverOf(Pending pending) {
        NodeAddress redirectAddress = pending.redirect == null ? null : pending.redirect.address();
        return redirectAddress == null ? side.route(pending.reading.key()) : side.translated(redirectAddress);
    }

    /** How far a batch has got with its server. */
    private sealed interface Link {
        record Unreachable(RedisException cause) implements Link {}

        record Connected(ReadConnection node) implements Link {}

        record Pipelined(Pipeline pipeline) implements Link {}
    }

    /** The commands that one round sends to one server. */
    private final class Batch {
        private final NodeAddress address;
        private final List<Pending> keys = new ArrayList<>();
        private final List<ReadCommand> commands = new ArrayList<>();
        private final ServerTime time = new ServerTime();
        private Link link;

        Batch(NodeAddress address) throws InterruptedException {
            this.address = address;
            try {
                link = new Link.Connected(side.connection(address, database));
            } catch (RedisException e) {
                link = new Link.Unreachable(e);
            }
        }

        /** Adds a key's next commands, and returns the estimated size of their replies. A key that has none is marked as finished. */
        long add(Pending pending, long bytesLeft) {
            if (!(link instanceof Link.Connected(ReadConnection node))) {
                keys.add(pending); // finish restarts it
                return 0;
            }
            pending.needsServerTime = pending.reading.needsServerTime();
            pending.sentCommands = pending.reading.nextCommands(
                    node.traits().limitedTo(fieldExpiry, streamCounters),
                    ReadBudget.of(bytesLeft, node.roundTripTime(), expectedStringBytes));
            if (pending.sentCommands.isEmpty()) {
                pending.finished = true;
                return 0;
            }
            keys.add(pending);
            for (ReadCommand readCommand : pending.sentCommands) {
                if (pending.redirect != null && pending.redirect.asking()) {
                    commands.add(ReadCommand.asking());
                }
                commands.add(readCommand);
            }
            return ReadCommand.expectedBytes(pending.sentCommands);
        }

        void addPipeline(List<Pipeline> pipelines) {
            if (link instanceof Link.Connected(ReadConnection node)) {
                // TIME before and after the batch dates the replies, which is needed to interpret expiry times.
                if (keys.stream().anyMatch(pending -> pending.needsServerTime)) {
                    time.surround(commands);
                }
                Pipeline pipeline = new Pipeline(node, commands);
                pipelines.add(pipeline);
                link = new Link.Pipelined(pipeline);
            }
        }

        /** Gives the keys the server's time, and handles errors. Returns a failure as text; null if there was none. */
        @Nullable
        String finish() {
            RedisException lost = switch (link) {
                case Link.Unreachable unreachable -> unreachable.cause();
                case Link.Pipelined pipelined -> pipelined.pipeline().failure();
                case Link.Connected _ -> throw new IllegalStateException("the batch has not been sent");
            };
            if (lost != null) {
                side.suspect(address, "the key could not be read"); // makes the topology watcher check the server
                keys.forEach(pending -> pending.restart(/* to= */ null));
                return lost.getMessage();
            }
            String failure = null;
            for (Pending pending : keys) {
                ReadCommand refused = firstRefused(pending.sentCommands);
                if (pending.needsServerTime) {
                    pending.reading.setServerTime(time.beforeMillis(), time.afterMillis());
                    if (refused == null && pending.reading.hasRelativeExpiry()) {
                        refused = firstRefused(time.commands()); // a TTL is useless without the time
                    }
                }
                String problem = refused == null ? null : handleRefusal(address, pending, refused);
                failure = problem == null ? failure : problem;
            }
            return failure;
        }
    }

    /** Restarts the key, or throws if the refusal is lasting. Returns a failure as text; null if the key has only changed. */
    private @Nullable String handleRefusal(NodeAddress address, Pending pending, ReadCommand refused) {
        String refusal = Objects.requireNonNull(refused.refusal());
        Redirect redirect = Redirect.of(refusal, address);
        if (redirect != null) {
            side.suspect(address, "the server redirects to another node");
            pending.restart(redirect);
            return refusal;
        }
        if (hasChanged(refusal)) {
            pending.restart(pending.redirect);
            pending.finished = ++pending.restarts > MAX_RESTARTS; // gives up, and leaves the reading incomplete
            return null;
        }
        if (ErrorCode.of(refusal).isTransientForReads()) {
            side.suspect(address, "the server returned " + refusal);
            pending.restart(/* to= */ null);
            return address + " returned " + refusal;
        }
        String commandName = refused.commandName();
        String advice = ErrorCode.of(refusal) == ErrorCode.NOPERM
                ? "; grant the user +" + commandName + " and the permission to read all keys (~*)"
                : "";
        throw new SyncException("Cannot read the " + side + ": " + address + " rejected " + commandName + " (" + refusal
                + ")" + advice);
    }

    /** The first command whose refusal needs handling. An optional command may be refused for good, which is ignored. */
    private static @Nullable ReadCommand firstRefused(List<ReadCommand> commands) {
        for (ReadCommand command : commands) {
            String refusal = command.refusal();
            if (refusal != null
                    && (!command.isOptional() || ErrorCode.of(refusal).isTransientForReads())) {
                return command;
            }
        }
        return null;
    }

    /** Whether the key's type or content changed during the reading. */
    private static boolean hasChanged(String refusal) {
        ErrorCode code = ErrorCode.of(refusal);
        return code == ErrorCode.WRONGTYPE || code == ErrorCode.NOGROUP || refusal.startsWith("ERR no such key");
    }
}
