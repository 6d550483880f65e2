package dev.lockstep.sync.internal.backup.memory;

import dev.lockstep.format.internal.command.Resp;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.format.internal.rdb.RdbType;
import dev.lockstep.sync.internal.transfer.apply.SnapshotWriter;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import java.io.IOException;
import java.util.concurrent.atomic.LongAdder;

/**
 * Estimates by how much a load grows one primary's replication backlog. Since Redis 7.0 the backlog is allocated as it fills, and it counts
 * towards {@code maxmemory}. Thread-safe.
 */
final class BacklogGrowth {

    /** The shortest RESTORE, without its key and payload. */
    private static final int RESTORE_BYTES = 49;

    /** The framing of a key and a value in an MSET. */
    private static final int PAIR_BYTES = 12;

    /** Generous for a command's name, framing and expiry time. A short command, such as RENAME, counts with half of it. */
    private static final int COMMAND_BYTES = 96;

    private final boolean renamesKeys;
    private final LongAdder minBytes = new LongAdder();
    private final LongAdder estimatedBytes = new LongAdder();
    /** What collections add that the load may choose to send in pieces, because one RESTORE would block the server. */
    private final LongAdder pieceBytes = new LongAdder();

    private volatile boolean isUnbounded;
    private volatile boolean hasUnmeasuredPieces;

    /** @param renamesKeys whether the load builds its keys under temporary names */
    BacklogGrowth(boolean renamesKeys) {
        this.renamesKeys = renamesKeys;
    }

    /**
     * @param isCertain false if the key may have expired when it is written
     * @param needsPieces whether the value is too long for one RESTORE
     */
    void addValue(int keyLength, ConvertedValue value, boolean expires, boolean isCertain, boolean needsPieces)
            throws IOException, RetryLaterException, InterruptedException {
        long[] stringLength = {Long.MAX_VALUE}; // measured only for a string without expiry, which may go in an MSET
        if (value.family() == RdbType.Family.STRING && !expires) {
            value.measure((_, string, _) -> stringLength[0] = string.length());
        }
        // MSET carries a string uncompressed.
        boolean fitsMset = stringLength[0] <= SnapshotWriter.MAX_MSET_VALUE_BYTES;
        long valueBytes = fitsMset ? PAIR_BYTES + stringLength[0] : RESTORE_BYTES + value.length();
        long bytes = needsPieces ? measurePieces(value) : keyLength + valueBytes;
        minBytes.add(isCertain ? bytes : 0);
        estimatedBytes.add(bytes + COMMAND_BYTES / 2 + followUpBytes(keyLength, expires));
        pieceBytes.add(needsPieces ? 0 : value.estimatedPieceBytes());
    }

    private static long measurePieces(ConvertedValue value)
            throws IOException, RetryLaterException, InterruptedException {
        long[] bytes = {0};
        value.buildByCommands(Resp.ascii(MetadataKeys.UNNAMED.largeValueTempKey(0)), Long.MAX_VALUE, args -> {
            for (byte[] arg : args) {
                bytes[0] += PAIR_BYTES / 2 + arg.length;
            }
        });
        return bytes[0];
    }

    void addCommand(RespCommand command) {
        if (command.argEquals(0, "EVAL")) {
            addUnknown();
            return;
        }
        minBytes.add(command.totalBytes());
        int keyLength = command.argCount() > 1 ? command.view(1).remaining() : 0;
        estimatedBytes.add(command.maxEncodedBytes() + followUpBytes(keyLength, /* expires= */ true));
        if (command.argEquals(0, "RESTORE") && DumpPayload.mayBeSlowToRestore(command.totalBytes())) {
            hasUnmeasuredPieces = true;
        }
    }

    /** The commands that give a key its final expiry time and name. */
    private long followUpBytes(int keyLength, boolean expires) {
        return (expires ? COMMAND_BYTES / 2 + keyLength : 0) + (renamesKeys ? COMMAND_BYTES / 2 + 2L * keyLength : 0);
    }

    void addDeletions(long keys) {
        estimatedBytes.add(keys * COMMAND_BYTES);
    }

    /** Adds a command whose effects may be far longer than itself. */
    void addUnknown() {
        isUnbounded = true;
    }

    long minBytes(ServerFacts facts) {
        return Math.min(facts.unallocatedBacklogBytes(), minBytes.sum());
    }

    /** A generous estimate if each value goes in one command where it can. An eighth is added for the headers of the backlog's blocks. */
    long estimatedBytes(ServerFacts facts) {
        return Math.min(facts.unallocatedBacklogBytes(), isUnbounded ? Long.MAX_VALUE : estimatedBytes.sum() * 9 / 8);
    }

    /** What large collections may add to the estimate if they go in pieces. */
    long pieceBytes(ServerFacts facts) {
        return Math.min(
                facts.unallocatedBacklogBytes() - estimatedBytes(facts),
                hasUnmeasuredPieces ? Long.MAX_VALUE : pieceBytes.sum());
    }
}
