package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes the target's lease for this process, and renews it on a thread of its own. */
public final class LeaseKeeper implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(LeaseKeeper.class);
    private static final long RENEW_MILLIS = 2_000;

    private final CopyContext context;
    private final Thread thread;
    private CopyRecord storedRecord = CopyRecord.NOTHING;
    private @Nullable Deal deal;
    private @Nullable TargetNode primary;
    private volatile @Nullable RuntimeException failure;

    private LeaseKeeper(CopyContext context) {
        this.context = context;
        this.thread = new Thread(this::renewUntilStopped, "lockstep-keeper");
        thread.setDaemon(true);
    }

    /** Takes the lease, reads the target's facts and records, and starts the renewals. */
    public static LeaseKeeper start(CopyContext context) throws InterruptedException {
        LeaseKeeper keeper = new LeaseKeeper(context);
        try {
            keeper.take();
            keeper.thread.start();
            CopyOptions options = context.options();
            if (options.member.isOnly() && options.dealsFor == null) { // a member may find a deal that it can join
                keeper.endDeal();
            }
        } catch (RetryLaterException e) {
            keeper.close();
            throw new OperatorNeededException("The target cannot be taken: " + e.getMessage(), e);
        } catch (RuntimeException | InterruptedException e) {
            keeper.close();
            throw e;
        }
        return keeper;
    }

    private void take() throws RetryLaterException, InterruptedException {
        ServerConnection node = node();
        context.ownership().acquire(node);
        context.ownership().keep(node, runIds());
        byte[] own =
                node.ask("DUMP", context.own().epoch(context.options().member)).bytes();
        if (own == null) {
            throw new RetryLaterException("what was written there is gone again");
        }
        context.setFacts(TargetFacts.ask(node, context.target().isSharded(), own));
        context.ownership().register().forgetIfDropped(node);
        deal = Deal.read(node, context.own());
        readRecord(node);
    }

    private void readRecord(ServerConnection node) throws RetryLaterException, InterruptedException {
        storedRecord = TargetStore.storedRecord(node, context.own()).of(context.options().member);
    }

    /**
     * Ends the deal that the target had when the lease of the whole copy was taken, and reads what its members have recorded since.
     *
     * @throws OperatorNeededException if a member is at work; the message names it
     */
    public void endDeal() throws RetryLaterException, InterruptedException {
        if (deal != null && !deal.isEnded()) {
            context.ownership().membership().endDeal(context, deal);
            try (TargetNode records = context.connectToRecords()) { // the renewals have the other connection
                readRecord(records.connection());
            }
        }
    }

    /** Whether the target had a deal, also an ended one, when the lease was taken. */
    public boolean foundDeal() {
        return deal != null;
    }

    private ServerConnection node() throws RetryLaterException, InterruptedException {
        TargetNode now = primary;
        if (now == null || now.link().isLost()) {
            now = context.connectToRecords();
            primary = now;
        }
        return now.connection();
    }

    private Set<String> runIds() {
        return context.target().shards().stream()
                .flatMap(Shard::nodes)
                .map(Node::runId)
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());
    }

    private void disconnect() {
        if (primary != null) {
            primary.close();
            primary = null;
        }
    }

    /** The target's record of a copy when the lease was taken, or when the deal was ended. */
    public CopyRecord storedRecord() {
        return storedRecord;
    }

    private void renewUntilStopped() {
        while (!Thread.currentThread().isInterrupted()) {
            try {
                Thread.sleep(RENEW_MILLIS);
                context.ownership().keep(node(), runIds());
            } catch (RetryLaterException e) {
                LOG.info("The lease of the target could not be prolonged: {}", e.getMessage());
                disconnect();
            } catch (InterruptedException e) {
                return;
            } catch (RuntimeException e) {
                failure = e;
                return;
            }
        }
    }

    /** @throws RuntimeException if this process has lost the lease */
    public void throwFailure() {
        RuntimeException why = failure;
        if (why != null) {
            throw why;
        }
    }

    /** Stops renewing the lease. */
    public void stopRenewing() throws InterruptedException {
        thread.interrupt();
        thread.join();
    }

    @Override
    public void close() {
        thread.interrupt();
        try {
            thread.join(context.timeout().toMillis());
            if (primary != null) {
                context.ownership().release(node());
                context.fence().leave(context);
            }
        } catch (RetryLaterException | RuntimeException e) {
            LOG.info("The lease of the target ends by itself: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            disconnect();
        }
    }
}
