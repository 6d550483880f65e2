package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.state.MemberKeys;
import dev.lockstep.topology.Node;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The two keys in the target through which a cut-over is controlled remotely: the requester writes a {@link CutOverRequest}, and the
 * running copy writes its {@link CutOverStatus}. Reconnects after a failover of the target. Confined to one thread.
 */
final class CutOverMailbox implements AutoCloseable {
    /* Both keys expire unless their writers renew them. So each side notices that the other has died, and nothing is left behind. */

    private static final Duration REQUEST_TTL = Duration.ofSeconds(5);
    private static final Duration STATUS_TTL = Duration.ofSeconds(15);
    /** Long enough for a temporarily disconnected requester to read the outcome. */
    private static final Duration FINAL_STATUS_TTL = Duration.ofMinutes(2);

    /** @param age how long ago the status was written */
    record ReceivedStatus(CutOverStatus status, Duration age) {}

    private final ServerAccess target;
    private final String requestKey;
    private final String statusKey;
    private @Nullable ServerConnection cachedConnection;

    /** @param member the process that receives the requests, if several share the copy */
    CutOverMailbox(ServerAccess target, MetadataKeys metadataKeys, Member member) {
        this.target = target;
        this.requestKey = new MemberKeys(metadataKeys, member).cutOverRequestKey();
        this.statusKey = new MemberKeys(metadataKeys, member).cutOverStatusKey();
    }

    /** The connection to the primary that has the keys. After an exception, call {@link #close} to get a new one. */
    ServerConnection connection() throws RetryLaterException, InterruptedException {
        Node primary = ShardNodes.primary(target.shards().get(0));
        ServerConnection node = cachedConnection;
        if (node == null || node.isLost() || !node.node().equals(primary.address())) {
            close();
            node = target.connect(primary, "lockstep-order", target.deployment().timeout());
            cachedConnection = node;
        }
        return node;
    }

    /** Null if there is none. */
    @Nullable
    CutOverRequest readRequest() throws RetryLaterException, InterruptedException {
        String text = connection().get(requestKey);
        return text == null ? null : parse(requestKey, text, CutOverRequest::fromProperties);
    }

    /** How long ago the request was written or renewed; more than its TTL if there is none. */
    Duration readRequestAge() throws RetryLaterException, InterruptedException {
        return REQUEST_TTL.minusMillis(connection().call("PTTL", requestKey).number(0));
    }

    /** Writes or renews a request. Returns false if a different, active request exists. */
    boolean putRequest(CutOverRequest request) throws RetryLaterException, InterruptedException {
        CutOverRequest existing = readRequest();
        if (existing != null && !existing.id().equals(request.id()) && !existing.isCancelled()) {
            return false;
        }
        String ttlMillis = Long.toString(REQUEST_TTL.toMillis());
        String text = serialize(request.toProperties());
        Reply reply = connection().call("SET", requestKey, text, "PX", ttlMillis, existing == null ? "NX" : "XX");
        // The conditional SET fails if the key has appeared or expired since it was read.
        return reply instanceof Reply.Status || putRequest(request);
    }

    void writeStatus(CutOverStatus status) throws RetryLaterException, InterruptedException {
        String ttlMillis = Long.toString(ttlOf(status).toMillis());
        connection().call("SET", statusKey, serialize(status.toProperties()), "PX", ttlMillis);
    }

    /** Returns null if there is no status for this request. The age is derived from the key's remaining TTL. */
    @Nullable
    ReceivedStatus readStatus(String requestId) throws RetryLaterException, InterruptedException {
        List<RespCommand> reads = List.of(RespCommand.of("GET", statusKey), RespCommand.of("PTTL", statusKey));
        List<Reply> replies = connection().callAllOrThrow(reads);
        String text = replies.get(0).string();
        CutOverStatus status = text == null ? null : parse(statusKey, text, CutOverStatus::fromProperties);
        if (status == null || !status.requestId().equals(requestId)) {
            return null;
        }
        Duration age = ttlOf(status).minusMillis(replies.get(1).number(0));
        return new ReceivedStatus(status, age);
    }

    private static Duration ttlOf(CutOverStatus status) {
        return status.isFinal() ? FINAL_STATUS_TTL : STATUS_TTL;
    }

    void clear() throws RetryLaterException, InterruptedException {
        connection().call("DEL", requestKey, statusKey);
    }

    private static String serialize(Properties fields) {
        StringWriter writer = new StringWriter();
        try {
            fields.store(writer, null);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return writer.toString();
    }

    private static <T> T parse(String key, String text, Function<Properties, T> parser) {
        try {
            Properties fields = new Properties();
            fields.load(new StringReader(text));
            return parser.apply(fields);
        } catch (IOException | RuntimeException e) {
            throw new OperatorNeededException(
                    "Cannot parse the key " + key
                            + " on the target. Check that cut-over and sync run the same Lockstep version. If they do,"
                            + " delete that key, and retry the cut-over",
                    e);
        }
    }

    @Override
    public void close() {
        if (cachedConnection != null) {
            cachedConnection.close();
            cachedConnection = null;
        }
    }
}
