package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.HashKey;
import dev.lockstep.sync.internal.key.SipHash;
import dev.lockstep.sync.verify.StreamedReply.ReplyHandler;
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

    private static final ReplyHandler IGNORE_REPLY = ReplyHandler.ofInteger(reply -> {});

    private final Side side;
    private final int database;
    private final HashKey hashKey;
    private final Map<NodeAddress, Server> servers = new HashMap<>();

    /** The readings of a server's clock before and after some PTTL commands. */
    private record Interval(ServerTime start, ServerTime end) {}

    private static final class Server {
        final ReadConnection connection;
        final CommandPermissions permissions;
        /** The commands that the next {@link #execute} sends. */
        List<ReadCommand> queued = new ArrayList<>();

        private @Nullable Interval interval;

        Server(ReadConnection connection, CommandPermissions permissions) {
            this.connection = connection;
            this.permissions = permissions;
        }

        /** The interval in which the server runs the queued commands. */
        Interval requestInterval() {
            if (interval == null) {
                interval = new Interval(new ServerTime(), new ServerTime());
            }
            return interval;
        }

        Pipeline takeQueued() {
            if (interval != null) {
                queued.add(0, interval.start.command);
                queued.add(interval.end.command);
                interval = null;
            }
            Pipeline pipeline = new Pipeline(connection, queued);
            queued = new ArrayList<>();
            return pipeline;
        }
    }

    QuickReader(Side side, int database, HashKey hashKey) {
        this.side = side;
        this.database = database;
        this.hashKey = hashKey;
        side.onReadStarted();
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
        Server server = serverOf(keys.get(0));
        List<Object> args = new ArrayList<>(List.of("EXISTS"));
        args.addAll(keys);
        long[] existing = {0};
        ReadCommand exists = ReadCommand.of(ReplyHandler.ofInteger(count -> existing[0] = count), args.toArray());
        // The probe has all keys too, because a proxy may refuse keys of several slots.
        if (server.permissions.allows(server.connection, exists)) {
            server.queued.add(exists);
            execute(this);
        }
        return existing[0] == keys.size();
    }

    /** Sends the queued commands of these readers to all their servers in parallel, and waits for the replies. */
    static void execute(QuickReader... readers) throws InterruptedException {
        List<Pipeline> pipelines = new ArrayList<>();
        for (QuickReader reader : readers) {
            for (Server server : reader.servers.values()) {
                pipelines.add(server.takeQueued());
            }
        }
        Pipeline.runAll(pipelines);
        for (Pipeline pipeline : pipelines) {
            RedisException failure = pipeline.failure();
            if (failure != null) {
                throw failure;
            }
        }
    }

    @Override
    public void close() {
        side.onReadFinished();
    }

    /** What is known of one key. Each {@code request} method queues commands, whose results are there after {@link #execute}. */
    final class Read {
        private static final long NO_SUCH_KEY = -2;

        private final byte[] key;
        private final Server server;

        private String type = KeyState.NONE;
        /** The memory usage in bytes; 0 if it is unknown, or the key does not exist. */
        private long size;

        /** The reply to PEXPIRETIME or PTTL. An error reply leaves it unchanged. */
        private long expiryReply = NO_SUCH_KEY;
        /** Null unless PTTL was used. */
        private @Nullable Interval ttlInterval;
        /** The whole string or dump, or its hash if it is long; null if it is unknown. */
        private byte @Nullable [] value;

        private Read(byte[] key, Server server) {
            this.key = key;
            this.server = server;
        }

        void requestType() {
            server.queued.add(ReadCommand.of((text, depth, index) -> type = ReadConnection.text(text), "TYPE", key));
        }

        /** Returns false if the server does not allow it. */
        boolean requestSize() throws InterruptedException {
            ReadCommand usage = ReadCommand.of(ReplyHandler.ofInteger(bytes -> size = bytes), "MEMORY", "USAGE", key);
            boolean isAllowed =
                    server.permissions.isKnownToAllow("memory") || server.permissions.allows(server.connection, usage);
            if (isAllowed) {
                server.queued.add(usage);
            }
            return isAllowed;
        }

        /** Requests a string that is shorter than {@code maxBytes}. */
        void requestString(int maxBytes) {
            ReplyHandler handler = (bytes, depth, index) -> {
                // GETRANGE also returns an empty string for a missing key.
                if (bytes != null && bytes.hasRemaining() && bytes.remaining() < maxBytes) {
                    setValue(bytes);
                }
            };
            server.queued.add(
                    ReadCommand.of(handler, "GETRANGE", key, 0L, maxBytes - 1L).expecting(maxBytes));
            requestExpiry();
        }

        /** May send DUMP to find out, so call it only for a small value. */
        boolean mayDump() throws InterruptedException {
            return server.permissions.isKnownToAllow("dump")
                    || server.permissions.allows(server.connection, ReadCommand.of(IGNORE_REPLY, "DUMP", key));
        }

        void requestDump() {
            ReplyHandler handler = (bytes, depth, index) -> {
                ByteBuffer body = OpaqueContentReader.withoutFooter(bytes);
                if (body != null) {
                    setValue(body);
                }
            };
            server.queued.add(ReadCommand.of(handler, "DUMP", key).expecting(size));
            requestExpiry();
        }

        private void setValue(ByteBuffer bytes) {
            if (bytes.remaining() <= MAX_UNHASHED_BYTES) {
                value = ReadConnection.copy(bytes);
                return;
            }
            SipHash hash = hashKey.newHasher();
            hash.add(bytes);
            hash.finish();
            value = ByteBuffer.allocate(2 * Long.BYTES)
                    .putLong(hash.high())
                    .putLong(hash.low())
                    .array();
        }

        private void requestExpiry() {
            boolean isAbsolute = server.connection.traits().absoluteExpiry();
            ttlInterval = isAbsolute ? null : server.requestInterval();
            server.queued.add(ReadCommand.of(
                    ReplyHandler.ofInteger(millis -> expiryReply = millis), isAbsolute ? "PEXPIRETIME" : "PTTL", key));
        }

        /** Null if it is unknown. */
        private @Nullable Expiry expiry() {
            if (expiryReply == NO_SUCH_KEY) {
                return null;
            }
            if (ttlInterval == null) {
                return Expiry.at(expiryReply);
            }
            long startMillis = ttlInterval.start.millis();
            long endMillis = ttlInterval.end.millis();
            return startMillis == 0 || endMillis == 0 ? null : Expiry.fromTtl(expiryReply, startMillis, endMillis);
        }

        String type() {
            return type;
        }

        int size() {
            return Math.toIntExact(size);
        }

        /** Whether the size is known, and within this limit. */
        boolean isAtMost(int bytes) {
            return size > 0 && size <= bytes;
        }

        boolean provesEqualTo(Read other) {
            Expiry expiry = expiry();
            Expiry otherExpiry = other.expiry();
            return value != null
                    && Arrays.equals(value, other.value)
                    && expiry != null
                    && otherExpiry != null
                    && expiry.overlaps(otherExpiry);
        }
    }
}
