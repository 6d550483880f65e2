package dev.lockstep.sync.internal.verify.scan;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.internal.verify.content.Expiry;
import dev.lockstep.sync.internal.verify.content.KeyState;
import dev.lockstep.sync.internal.verify.content.OpaqueContentReader;
import dev.lockstep.sync.internal.verify.side.CommandPermissions;
import dev.lockstep.sync.internal.verify.side.Pipeline;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.internal.verify.side.ReadConnection;
import dev.lockstep.sync.internal.verify.side.ServerTime;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.sync.internal.verify.side.StreamedReply.ReplyHandler;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.RedisException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads one batch of the {@link QuickPass} at the source or the target. It neither follows redirects nor retries: an error reply leaves the
 * result of its command unknown, and a server that does not answer causes a {@link RedisException}. Not thread-safe.
 */
final class QuickReader implements AutoCloseable {

    /** Copying a value is cheaper than hashing it, but the copies of a batch must fit into a small heap. */
    private static final int MAX_UNHASHED_BYTES = 256;

    /** A value with more hash table entries or list nodes is too large to be dumped anyway. */
    private static final long EXACT_SAMPLES = 64;

    private static final ReplyHandler IGNORE_REPLY = ReplyHandler.ofInteger(_ -> {});

    private final Side side;
    private final int database;
    private final HashKey hashKey;
    private final Map<NodeAddress, Server> servers = new HashMap<>();

    /** One server, and the commands that the next {@link #execute} sends to it. */
    private static final class Server {
        final ReadConnection connection;
        final CommandPermissions permissions;
        List<ReadCommand> queued = new ArrayList<>();
        TtlReads queuedTtls = new TtlReads();

        Server(ReadConnection connection, CommandPermissions permissions) {
            this.connection = connection;
            this.permissions = permissions;
        }

        /** Returns whether the server allows commands of this name. The first time, it sends this one at once to find out. */
        boolean probe(ReadCommand command) throws InterruptedException {
            return permissions.probe(connection, command);
        }

        void drainTo(List<Pipeline> pipelines) {
            pipelines.add(new Pipeline(connection, queued));
            pipelines.add(new Pipeline(connection, queuedTtls.withClockReads()));
            queued = new ArrayList<>();
            queuedTtls = new TtlReads();
        }
    }

    /** PTTL commands between two readings of the server's clock. They are sent apart from the values, which would widen that interval. */
    private static final class TtlReads {
        final List<ReadCommand> commands = new ArrayList<>();
        private final ServerTime time = new ServerTime();

        List<ReadCommand> withClockReads() {
            if (!commands.isEmpty()) {
                time.surround(commands);
            }
            return commands;
        }

        /** Null if the server has refused TIME. */
        @Nullable
        Expiry toExpiry(long ttlMillis) {
            return time.beforeMillis() == 0 || time.afterMillis() == 0
                    ? null
                    : Expiry.fromTtl(ttlMillis, time.beforeMillis(), time.afterMillis());
        }
    }

    QuickReader(Side side, int database, HashKey hashKey) {
        this.side = side;
        this.database = database;
        this.hashKey = hashKey;
        side.onReadStarted(); // until close(), this reader has a share of the side's budget of reply bytes
    }

    Read newRead(byte[] key) throws InterruptedException {
        return new Read(key, serverOf(key));
    }

    private Server serverOf(byte[] key) throws InterruptedException {
        NodeAddress address = side.route(key);
        Server server = servers.get(address);
        if (server == null) {
            server = new Server(side.connection(address, database), side.permissions(address));
            servers.put(address, server);
        }
        return server;
    }

    /** Whether one EXISTS shows that all these keys exist. They must be on one server. */
    boolean allExist(List<byte[]> keys) throws InterruptedException {
        Server server = serverOf(keys.getFirst());
        List<Object> args = new ArrayList<>(List.of("EXISTS"));
        args.addAll(keys);
        long[] existing = {0};
        ReadCommand exists = ReadCommand.of(ReplyHandler.ofInteger(count -> existing[0] = count), args.toArray());
        // The probe has all keys too, because a proxy may refuse keys of several slots.
        if (server.probe(exists)) {
            server.queued.add(exists);
            execute(this);
        }
        return existing[0] == keys.size();
    }

    /** Sends the queued commands of these readers to all their servers in parallel, and waits for the replies. */
    static void execute(QuickReader... readers) throws InterruptedException {
        List<Pipeline> pipelines = new ArrayList<>();
        for (QuickReader reader : readers) {
            reader.servers.values().forEach(server -> server.drainTo(pipelines));
        }
        Pipeline.runAll(pipelines);
        for (Pipeline pipeline : pipelines) {
            RedisException failure = pipeline.failure();
            if (failure != null) {
                throw failure;
            }
        }
    }

    /** Makes the topology watcher check the servers whose connections have failed. */
    @Override
    public void close() {
        servers.forEach((address, server) -> {
            if (!server.connection.isOpen()) {
                side.suspect(address, "the key could not be read");
            }
        });
        side.onReadFinished();
    }

    /** What is known of one key. Each {@code request} method queues commands, whose results are there after {@link #execute}. */
    final class Read {
        private final byte[] key;
        private final Server server;

        private String type = KeyState.NONE;
        /** In bytes; 0 if it is unknown, or the key does not exist. */
        private long memoryUsage;

        /** The reply to PEXPIRETIME or PTTL. An error reply leaves it unchanged. */
        private long expiryReply = Expiry.NO_SUCH_KEY;
        /** Null unless PTTL was used. */
        private @Nullable TtlReads ttlReads;
        /** The whole string or dump, or its hash if it is long; null if it is unknown. */
        private byte @Nullable [] fingerprint;

        private Read(byte[] key, Server server) {
            this.key = key;
            this.server = server;
        }

        void requestType() {
            server.queued.add(ReadCommand.of((text, _, _) -> type = ReadConnection.text(text), "TYPE", key));
        }

        /** Returns false if the server does not allow it. An exact request counts every element of a small collection, not a sample. */
        boolean requestMemoryUsage(boolean isExact) throws InterruptedException {
            ReplyHandler handler = ReplyHandler.ofInteger(bytes -> memoryUsage = bytes);
            ReadCommand usage = isExact
                    ? ReadCommand.of(handler, "MEMORY", "USAGE", key, "SAMPLES", EXACT_SAMPLES)
                    : ReadCommand.of(handler, "MEMORY", "USAGE", key);
            boolean isAllowed = server.probe(usage);
            if (isAllowed) {
                server.queued.add(usage);
            }
            return isAllowed;
        }

        /** Requests a string that is shorter than {@code maxBytes}. */
        void requestString(int maxBytes) {
            ReplyHandler handler = (bytes, _, _) -> {
                // An empty reply may mean a missing key, and a full one may be only the beginning.
                if (bytes != null && bytes.hasRemaining() && bytes.remaining() < maxBytes) {
                    setFingerprint(bytes);
                }
            };
            server.queued.add(
                    ReadCommand.of(handler, "GETRANGE", key, 0L, maxBytes - 1L).expecting(maxBytes));
            requestExpiry();
        }

        /** Returns whether the server allows DUMP. The first call finds out by dumping this key, so call it only for a small value. */
        boolean probeDump() throws InterruptedException {
            return server.probe(ReadCommand.of(IGNORE_REPLY, "DUMP", key));
        }

        void requestDump() {
            ReplyHandler handler = (bytes, _, _) -> {
                ByteBuffer body = OpaqueContentReader.withoutFooter(bytes);
                if (body != null) {
                    setFingerprint(body);
                }
            };
            server.queued.add(ReadCommand.of(handler, "DUMP", key).expecting(memoryUsage));
            requestExpiry();
        }

        private void setFingerprint(ByteBuffer bytes) {
            if (bytes.remaining() <= MAX_UNHASHED_BYTES) {
                fingerprint = ReadConnection.copy(bytes);
                return;
            }
            SipHash hash = hashKey.newHasher();
            hash.add(bytes);
            hash.finish();
            fingerprint = ByteBuffer.allocate(2 * Long.BYTES)
                    .putLong(hash.high())
                    .putLong(hash.low())
                    .array();
        }

        private void requestExpiry() {
            ReplyHandler handler = ReplyHandler.ofInteger(millis -> expiryReply = millis);
            if (server.connection.traits().absoluteExpiry()) {
                server.queued.add(ReadCommand.of(handler, "PEXPIRETIME", key));
            } else {
                ttlReads = server.queuedTtls;
                ttlReads.commands.add(ReadCommand.of(handler, "PTTL", key));
            }
        }

        /** Null if it is unknown. */
        private @Nullable Expiry expiry() {
            if (expiryReply == Expiry.NO_SUCH_KEY) {
                return null;
            }
            return ttlReads == null ? Expiry.at(expiryReply) : ttlReads.toExpiry(expiryReply);
        }

        String type() {
            return type;
        }

        int memoryUsage() {
            return Math.toIntExact(memoryUsage);
        }

        /** Whether the memory usage is known, and within this limit. */
        boolean isAtMost(int bytes) {
            return memoryUsage > 0 && memoryUsage <= bytes;
        }

        boolean provesEqualTo(Read other) {
            Expiry expiry = expiry();
            Expiry otherExpiry = other.expiry();
            return fingerprint != null
                    && Arrays.equals(fingerprint, other.fingerprint)
                    && expiry != null
                    && otherExpiry != null
                    && expiry.overlaps(otherExpiry);
        }
    }
}
