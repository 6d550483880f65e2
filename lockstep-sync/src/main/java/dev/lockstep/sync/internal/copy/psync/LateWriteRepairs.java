package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Marks the keys of late writes as suspect. A key that cannot be repaired then causes a full copy. Confined to one thread. */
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
    void add(TargetCommand command, int keyIndex) {
        suspectKeys.add(DatabaseKey.of(command.database(), command.args().bytes(keyIndex)));
        suspectKeys.propagate(command.database(), command.args());
    }

    /** Marks the keys that a command writes, if they can be repaired. The source is about to delete them, which repairs them too. */
    void addExpiring(TargetCommand command) throws InterruptedException {
        if (suspectKeys.spareCapacity(Integer.MAX_VALUE) > 0 && canRead(command.firstKey())) {
            addWritten(command);
        }
    }

    /** Marks the keys that a command writes, since it may have been late. */
    void addWritten(TargetCommand command) {
        suspectKeys.addWritten(command.database(), command.args());
    }

    private boolean canRead(DatabaseKey key) throws InterruptedException {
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
