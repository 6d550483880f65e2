package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.TargetCommand;
import dev.lockstep.sync.internal.command.CommandExpiry;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects keys that expired in the target before a replicated write reached them, and marks them as suspect, so that they are copied again.
 * Active only over high-latency links. Confined to one thread.
 */
final class LateWriteDetector {
    /* The source may write to a key in the last millisecond before it expires. However short the lag, the key is then gone when the write
     * reaches the target. No reply shows that: INCR recreates the key, and a following PEXPIREAT succeeds. This is rare with low latency
     * and common with high latency, so in that case the copy remembers the expiry times that it has written.
     *
     * The source replicates a deletion before it writes to an expired key. So a write without a preceding deletion found the key at the
     * source. If the remembered time has passed, the write may have missed the key in the target. */

    private static final Logger LOG = LoggerFactory.getLogger(LateWriteDetector.class);

    private final CopySession session;
    private final ExpiryTable table;
    private final SuspectKeys suspectKeys;
    private boolean enabled;
    private boolean hasTriedToRead;
    private boolean canReadSource = true;
    /** By how much the target's clock is ahead of this machine's, at most. */
    private long clockSkewMillis;

    /** @param table the remembered expiry times, which survive reconnects */
    LateWriteDetector(CopySession session, ExpiryTable table, SuspectKeys suspectKeys) {
        this.session = session;
        this.table = table;
        this.suspectKeys = suspectKeys;
    }

    /** Enables the detection, until the next reconnect, if the latency is high or the table was already filled before a reconnect. */
    void enableIfHighLatency() throws RetryLaterException, InterruptedException {
        if (!enabled && (table.isScanned() || session.latencies().isHigh())) {
            long localMillis = session.context().wallClockMillis().getAsLong();
            long serverMicros = session.primaries()
                    .recordsConnection()
                    .call("INFO", "server")
                    .info()
                    .number("server_time_usec", -1);
            clockSkewMillis = serverMicros < 0 ? 0 : serverMicros / 1_000 - localMillis;
            enabled = true;
        }
    }

    /** Whether the target must be scanned, because the table lacks the expiry times of keys written before detection began. */
    boolean needsScan() {
        return enabled && !table.isScanned();
    }

    /** Call it when a scan that began while {@link #needsScan} was true has passed all keys to {@link #recordExpiry}. */
    void markScanned() {
        table.setScanned(true);
    }

    void markUnscanned() {
        table.setScanned(false);
    }

    /**
     * Remembers a key's expiry time in the target.
     *
     * @param expireAtMillis the epoch time; negative if the key does not expire
     */
    void recordExpiry(DatabaseKey key, long expireAtMillis) {
        if (enabled) {
            table.put(key.database(), key.name(), expireAtMillis, targetNowMillis());
        }
    }

    /** Checks commands that the target has just executed, in this order. */
    void onCommitted(List<TargetCommand> commands) throws InterruptedException {
        if (enabled) {
            long targetNowMillis = targetNowMillis();
            for (TargetCommand each : commands) {
                ReplicatedCommand command = ReplicatedCommand.of(each.args());
                if (command != null) {
                    track(command, each.args(), each.database(), targetNowMillis);
                }
            }
        }
    }

    /**
     * Marks each key of the command as suspect if its remembered expiry time has passed, unless the command overwrites the whole key. Then
     * updates the remembered time.
     */
    private void track(ReplicatedCommand command, RespCommand args, int database, long targetNowMillis)
            throws InterruptedException {
        int[] keyIndexes = command.keyPositions().indexesOrEmpty(args);
        Set<Integer> replaced = EarlyExpiryDetector.replacedKeyIndexes(command, args, keyIndexes);
        long newExpireAtMillis = command == ReplicatedCommand.HPEXPIREAT || command == ReplicatedCommand.HSETEX
                ? ExpiryTable.UNKNOWN // a field's time
                : CommandExpiry.expireAtMillis(command, args).orElse(ExpiryTable.UNKNOWN);
        for (int keyIndex : keyIndexes) {
            long expireAtMillis = table.remove(database, args.view(keyIndex));
            if (replaced.contains(keyIndex)) {
                expireAtMillis = ExpiryTable.UNKNOWN;
            } else if (expireAtMillis != ExpiryTable.UNKNOWN && expireAtMillis <= targetNowMillis) {
                markSuspect(DatabaseKey.of(database, args.bytes(keyIndex)));
            }
            if (newExpireAtMillis != ExpiryTable.UNKNOWN || command == ReplicatedCommand.PERSIST) {
                expireAtMillis = newExpireAtMillis;
            }
            if (EarlyExpiryDetector.transfersExpiry(command)) {
                newExpireAtMillis = expireAtMillis; // the second key gets the time of the first
            }
            if (expireAtMillis != ExpiryTable.UNKNOWN) {
                table.put(database, args.view(keyIndex), expireAtMillis, targetNowMillis);
            }
        }
    }

    /**
     * Marks a key as suspect. The first call tests whether the source allows reading single keys. If it does not, no key is marked, because
     * each suspect key would force a new full copy.
     */
    private void markSuspect(DatabaseKey key) throws InterruptedException {
        if (!hasTriedToRead) {
            hasTriedToRead = true;
            try {
                new KeyTranslator(session.reader(), session.context().selection()).read(List.of(key));
            } catch (DivergenceException e) {
                canReadSource = false;
                LOG.warn("Keys that expire in the target just before a write to them may differ: {}", e.getMessage());
            } catch (RetryLaterException e) {
                // the repair tries again
            }
        }
        if (canReadSource) {
            suspectKeys.add(key);
        }
    }

    private long targetNowMillis() {
        return session.context().wallClockMillis().getAsLong() + clockSkewMillis;
    }
}
