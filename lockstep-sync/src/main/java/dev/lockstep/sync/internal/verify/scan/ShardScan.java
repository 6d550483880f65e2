package dev.lockstep.sync.internal.verify.scan;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.Scan;
import dev.lockstep.sync.internal.transfer.server.ScanPage;
import dev.lockstep.sync.internal.verify.side.ReadCommand;
import dev.lockstep.sync.internal.verify.side.ReadConnection;
import dev.lockstep.sync.internal.verify.side.Retries;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.sync.internal.verify.side.StreamedReply;
import dev.lockstep.topology.internal.ErrorCode;
import io.lettuce.core.RedisException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Scans one shard's keys in one database. A key that exists throughout is returned at least once. Not thread-safe. */
public final class ShardScan {
    /* A cursor is valid only in the process that returned it. So the scan restarts after a failover or a restart of the primary. */

    private final Side side;
    private final String shard;
    private final int database;
    private final byte @Nullable [] match;

    private String cursorRunId = "";
    private Scan scan;
    private boolean isFirstPage;

    /** @param match the pattern for MATCH; null for all keys */
    public ShardScan(Side side, String shard, int database, byte @Nullable [] match) {
        this.side = side;
        this.shard = shard;
        this.database = database;
        this.match = match;
        this.scan = new Scan(database, match);
    }

    /**
     * The next keys, perhaps none; null at the end.
     *
     * @throws SyncException if the shard refuses, or does not answer for longer than the deployment's timeout
     */
    public @Nullable List<byte[]> next() throws InterruptedException {
        if (scan.isDone()) {
            return null;
        }
        Retries retries = new Retries(side);
        while (side.hasShard(shard)) {
            try {
                ReadConnection node = side.primary(shard, database);
                if (!node.runId().equals(cursorRunId)) {
                    cursorRunId = node.runId(); // another process, or the first page
                    scan = new Scan(database, match);
                }
                Page page = new Page();
                int count =
                        Math.max(QuickPass.BATCH_KEYS, node.roundTripTime().scaleBatchSize(BatchExecutor.BATCH_KEYS));
                ReadCommand command = match == null
                        ? ReadCommand.of(page, "SCAN", scan.cursor(), "COUNT", count)
                        : ReadCommand.of(page, "SCAN", scan.cursor(), "MATCH", match, "COUNT", count);
                node.execute(List.of(command));
                String refusal = command.refusal();
                if (refusal == null) {
                    isFirstPage = scan.cursor().equals(ScanPage.START);
                    return scan.advance(new ScanPage(page.nextCursor, page.keys));
                }
                String advice = advice(refusal);
                if (advice != null) {
                    throw new SyncException("Cannot read the " + side + ": " + node.address() + " rejected SCAN ("
                            + refusal + "); " + advice);
                }
                retries.backOffOrThrow(node.address() + " rejected SCAN (" + refusal + ")");
            } catch (RedisException e) {
                retries.backOffOrThrow(String.valueOf(e.getMessage()));
            }
        }
        return null; // the shard gave away its last slot and left; KeyScan scans the moved slots again
    }

    /** Whether the last keys began the scan, or began it again. */
    boolean isFirstPage() {
        return isFirstPage;
    }

    /** The advice for a refusal that retrying cannot end; null for any other. */
    static @Nullable String advice(String refusal) {
        return switch (ErrorCode.of(refusal)) {
            case NOPERM -> "grant the user +scan";
            case NOAUTH -> "add the password to the URI";
            default -> null;
        };
    }

    private static final class Page implements StreamedReply.ReplyHandler {
        private final List<byte[]> keys = new ArrayList<>();
        private String nextCursor = ScanPage.START;

        @Override
        public void onText(@Nullable ByteBuffer bytes, int depth, int index) {
            if (bytes == null) {
                return;
            }
            if (depth == 1) { // the reply is [cursor, [key, …]]
                nextCursor = ReadConnection.text(bytes);
            } else {
                keys.add(ReadConnection.copy(bytes));
            }
        }
    }
}
