package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.TargetCommand;
import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyContext;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Marks the keys of late writes as suspect, or warns if the source does not allow their repair. Confined to one thread. */
final class LateWriteRepairs {

    private static final long READ_RETRY_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final CopySession session;
    private final SuspectKeys suspectKeys;
    private final BooleanSupplier isLagging;
    private long nextReadNanos;
    private boolean hasTestedRead;
    private boolean hasWarnedOfSkips;
    private boolean canReadSource = true;

    LateWriteRepairs(CopySession session, SuspectKeys suspectKeys, BooleanSupplier isLagging) {
        this.session = session;
        this.suspectKeys = suspectKeys;
        this.isLagging = isLagging;
        this.nextReadNanos = session.context().nowNanos();
    }

    /**
     * Marks one key of a command, and the keys that the command writes. If the source's keys cannot be read, that forces a full copy. A
     * lagging copy accepts this; a live one could need one after another, so it only warns.
     */
    void add(TargetCommand command, int keyIndex) throws InterruptedException {
        DatabaseKey key = DatabaseKey.of(command.database(), command.args().bytes(keyIndex));
        if (canRead(key) || isLagging.getAsBoolean()) {
            suspectKeys.add(key);
            suspectKeys.propagate(command.database(), command.args());
        }
    }

    /** Marks the keys that a command writes if there is room. The source is about to delete them, which repairs them too. */
    void addExpiring(TargetCommand command) throws InterruptedException {
        if (canRead(command.firstKey())) {
            suspectKeys.addPrecautionary(command.database(), command.args());
        }
    }

    /** Marks the keys that a command writes, although nothing shows that it was late. */
    void addPrecautionary(TargetCommand command) throws InterruptedException {
        if (canRead(command.firstKey())
                && !suspectKeys.addPrecautionary(command.database(), command.args())
                && !hasWarnedOfSkips) {
            hasWarnedOfSkips = true;
            warnOfSkippedPrecaution(session.context(), "too many keys are waiting to be copied again");
        }
    }

    static void warnOfSkippedPrecaution(CopyContext context, String reason) {
        context.warnings()
                .accept("The target may differ from the source: some keys may have expired on the target before a"
                        + " replicated command such as LMOVE or HINCRBY used them. Sync could not repair all of"
                        + " them, because " + reason + ". To check for differences, run lockstep verify");
    }

    private boolean canRead(DatabaseKey key) throws InterruptedException {
        KeySelection selection = session.context().selection();
        // The test holds up the stream, so it is skipped while the link is slow.
        if (!hasTestedRead
                && session.source().timeline().replyDelayMillis() == 0
                && session.context().nowNanos() - nextReadNanos >= 0
                && selection.selectsUserKey(key)) {
            hasTestedRead = true;
            try {
                new KeyTranslator(session.reader(), selection).read(List.of(key));
            } catch (DivergenceException e) {
                canReadSource = false;
                session.context()
                        .warnings()
                        .accept("Cannot repair keys that expired on the target before a replicated write reached"
                                + " them, because " + e.getMessage()
                                + ". Such keys may differ from the source. Grant the source user +dump +pexpiretime"
                                + " +memory|usage +multi +exec, and run"
                                + " lockstep verify");
            } catch (RetryLaterException e) {
                hasTestedRead = false;
                nextReadNanos = session.context().nowNanos() + READ_RETRY_NANOS;
            } catch (SourceReader.ValueTooLargeException e) {
                // the repair handles it
            }
        }
        return canReadSource;
    }
}
