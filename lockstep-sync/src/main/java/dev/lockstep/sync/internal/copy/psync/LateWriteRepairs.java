package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Marks keys as suspect after a write that may have met them expired in the target only (a late write). Confined to one thread. */
final class LateWriteRepairs {

    private static final long READ_RETRY_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** Whether the source lets single keys be read, which a repair needs. */
    private enum ReadAccess {
        UNTESTED,
        ALLOWED,
        REFUSED
    }

    private final CopySession session;
    private final SuspectKeys suspectKeys;

    private long nextReadNanos;
    private ReadAccess readAccess = ReadAccess.UNTESTED;

    LateWriteRepairs(CopySession session, SuspectKeys suspectKeys) {
        this.session = session;
        this.suspectKeys = suspectKeys;
        this.nextReadNanos = session.parts().nowNanos();
    }

    /** Marks one key of a command, and the keys that the command writes. */
    void markKeyAndWritten(TargetCommand command, int keyIndex) {
        suspectKeys.add(DatabaseKey.of(command.database(), command.args().bytes(keyIndex)));
        suspectKeys.propagate(command.database(), command.args());
    }

    /** For keys that the source is about to expire too. A repair is optional for them, and an impossible one would cause a full copy. */
    void markWrittenIfRepairable(TargetCommand command) throws InterruptedException {
        boolean hasRoom = suspectKeys.spareCapacity(Integer.MAX_VALUE) > 0;
        if (hasRoom && testReadAccess(command.firstKey())) {
            markWritten(command);
        }
    }

    void markWritten(TargetCommand command) {
        suspectKeys.addWritten(command.database(), command.args());
    }

    /** Tries to read this key from the source, unless an earlier test has decided. Returns false only if the source refuses. */
    private boolean testReadAccess(DatabaseKey key) throws InterruptedException {
        KeySelection selection = session.parts().selection();
        // The test holds up the stream, so it is skipped while the link is slow.
        if (readAccess == ReadAccess.UNTESTED
                && session.source().timeline().replyDelayMillis() == 0
                && session.parts().nowNanos() - nextReadNanos >= 0
                && selection.selectsUserKey(key)) {
            readAccess = ReadAccess.ALLOWED;
            try {
                new KeyTranslator(session.reader(), selection).read(List.of(key));
            } catch (DivergenceException e) {
                readAccess = ReadAccess.REFUSED;
            } catch (RetryLaterException e) {
                readAccess = ReadAccess.UNTESTED;
                nextReadNanos = session.parts().nowNanos() + READ_RETRY_NANOS;
            } catch (SourceReader.ValueTooLargeException e) {
                // the repair handles it
            }
        }
        return readAccess != ReadAccess.REFUSED;
    }
}
