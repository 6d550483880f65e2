package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks that the sentinels of a source would not fail over a primary whose writes are paused. */
final class SentinelTimeoutCheck {
    /* A sentinel publishes to the primary, which counts as a write, on the same connection as its PING. So a paused primary looks
     * silent until the sentinel reconnects. It does so after half of down-after-milliseconds, and not before 15 s. If that setting
     * is too small, the sentinels fail over first.
     *
     * A sentinel that is down is ignored, since it cannot vote. One that refuses the question fails the check. */

    private static final Logger LOG = LoggerFactory.getLogger(SentinelTimeoutCheck.class);
    private static final long LEAST_MILLIS = 15_000;
    private static final Set<ErrorCode> DENIED = Set.of(ErrorCode.NOAUTH, ErrorCode.WRONGPASS, ErrorCode.NOPERM);

    private final Deployment deployment;
    private final ServerAccess sentinels;
    private final String name;

    private final ArrayDeque<NodeAddress> toAsk = new ArrayDeque<>();
    private final Set<NodeAddress> known = new HashSet<>();
    private boolean anyAnswered;

    private SentinelTimeoutCheck(ServerAccess source) {
        this.deployment = source.deployment();
        this.name = String.valueOf(deployment.primaryName());
        this.sentinels = source.loggingInAs(
                deployment.sentinelAsServer(deployment.seeds().get(0)));
    }

    /**
     * Asks all sentinels of a source, if it has some.
     *
     * @throws OperatorNeededException if one would fail over, or that cannot be found out
     */
    static void check(ServerAccess source) throws InterruptedException {
        if (source.deployment().mode() == Deployment.Mode.SENTINEL) {
            new SentinelTimeoutCheck(source).checkAll();
        }
    }

    private void checkAll() throws InterruptedException {
        deployment.seeds().forEach(this::enqueue);
        while (!toAsk.isEmpty()) {
            NodeAddress sentinel = toAsk.remove();
            try (ServerConnection probe = sentinels.probe(sentinel)) {
                check(probe);
            } catch (RetryLaterException e) {
                String why = String.valueOf(e.getMessage());
                if (DENIED.contains(e.code())) {
                    throw new OperatorNeededException("Sentinel " + sentinel
                            + " does not report after how long it would replace a primary whose writes are"
                            + " paused: " + why
                            + ". Give the source's URI the user and password of the sentinels, and grant that user"
                            + " +sentinel|master and +sentinel|sentinels");
                }
                LOG.warn("Sentinel {} was not asked for its down-after-milliseconds: {}", sentinel, why);
            }
        }
        if (!anyAnswered) {
            throw new OperatorNeededException(
                    "No sentinel of the source has told after how long it would replace a primary whose"
                            + " writes are paused; expected one that answers SENTINEL MASTER " + name
                            + ". Look after the sentinels that the source's URI names, and start again");
        }
    }

    private void enqueue(NodeAddress sentinel) {
        if (known.add(sentinel)) {
            toAsk.add(sentinel);
        }
    }

    private void check(ServerConnection sentinel) throws RetryLaterException, InterruptedException {
        String millis = ask(sentinel, "MASTER").field("down-after-milliseconds").string();
        if (millis == null) {
            throw new RetryLaterException("its answer does not say");
        }
        anyAnswered = true;
        if (Long.parseLong(millis) < LEAST_MILLIS) {
            throw new OperatorNeededException(
                    "Sentinel " + sentinel.node()
                            + " would replace a primary whose writes are paused, since it takes"
                            + " one for dead after " + millis + " ms; expected at least " + LEAST_MILLIS
                            + ". Set it on each sentinel first, and back later: SENTINEL SET " + name
                            + " down-after-milliseconds 30000. Or stop the writers yourself, with lockstep cut-over --no-pause");
        }
        for (Reply other : ask(sentinel, "SENTINELS").elements()) {
            String host = other.field("ip").string();
            String port = other.field("port").string();
            if (host != null && !host.isEmpty() && port != null && !port.equals("0")) {
                enqueue(deployment.addressTranslation().apply(new NodeAddress(host, Integer.parseInt(port))));
            }
        }
    }

    private Reply ask(ServerConnection sentinel, String what) throws RetryLaterException, InterruptedException {
        Reply reply = sentinel.askOrError("SENTINEL", what, name);
        if (reply instanceof Reply.Failure failure) {
            throw new RetryLaterException("it answered SENTINEL " + what + " with: " + failure.text(), failure.code());
        }
        return reply;
    }
}
