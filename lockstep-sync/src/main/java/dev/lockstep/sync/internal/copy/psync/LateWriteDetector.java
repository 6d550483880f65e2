package dev.lockstep.sync.internal.copy.psync;

import static dev.lockstep.sync.internal.copy.psync.ExpiryTable.NONE;
import static dev.lockstep.sync.internal.copy.psync.ExpiryTable.UNKNOWN;

import dev.lockstep.format.internal.command.ExpectedReply;
import dev.lockstep.format.internal.command.KeyUse;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.transfer.apply.TargetCommand;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Detects <em>late</em> commands, which may have met a key that had expired in the target only, and marks their keys as suspect. It works
 * at any lag. Confined to one thread.
 *
 * <p>A command can REPLACE a key (SET), MODIFY it (INCR), RENEW its expiry time, or READ it into another key (RENAME). A late REPLACE does
 * no harm. After a late MODIFY the key differs only until the source expires it too. A RENEW or a READ makes the difference last.
 */
final class LateWriteDetector {

    /* No reply shows a late write: INCR recreates the key, and a following PEXPIREAT succeeds. But the source replicates a deletion
     * before it uses an expired key, so a command without one found the key there. What is known decides the check:
     *
     * 1. The key's expiry time in the target is known. The command was late if that time has passed when its reply arrives.
     * 2. The time is unknown. A probe, a query of the time, goes before the command in its transaction. If the key is missing, it is
     *    either new or has expired. It is remembered in missingKeys, and becomes suspect if it is renewed or read before the horizon has
     *    passed.
     * 3. missingKeys may lack keys too, as after a restart. A recreated key has no expiry time, so renewing or reading any key without
     *    one makes it suspect.
     *
     * The horizon is a time of the source's clock before which none of the remaining commands ran. */

    /** Allows for a failover to a primary whose clock is slightly behind. */
    private static final long HORIZON_MARGIN_MILLIS = 1_000;

    /**
     * A key whose state a command depends on.
     *
     * @param expireAtMillis {@link ExpiryTable#UNKNOWN} if the key is probed
     * @param probeIndex the probe's position among the transaction's commands
     */
    record Check(TargetCommand command, int keyIndex, long keyHash, KeyUse use, long expireAtMillis, int probeIndex) {}

    /** The commands of a transaction with their probes, and what to check once it has run. */
    record CheckedCommands(List<TargetCommand> commands, List<Check> checks) {}

    /** Completes the checks of a command that has run. */
    interface PendingChecks {
        void complete() throws RetryLaterException, InterruptedException;
    }

    private final CopySession session;
    private final TargetClock clock;
    private final TargetExpiries expiries;
    private final FieldExpiries fieldExpiries;
    private final LateWriteRepairs repairs;

    /** When a write last found each key missing, or may have. */
    private final ExpiryTable missingKeys;

    /** Keys that were recreated before this time are not in {@code missingKeys}. */
    private long trackedSinceMillis = Long.MIN_VALUE;

    private long horizonMillis;
    private boolean lagging = true;

    /** Starts with a target in which no key can expire, as after a full copy. Otherwise call {@link #invalidate}. */
    LateWriteDetector(CopySession session, SuspectKeys suspectKeys) throws RetryLaterException, InterruptedException {
        CopyParts parts = session.parts();
        this.session = session;
        this.clock = new TargetClock(session.primaries(), parts.clocks());
        this.expiries = new TargetExpiries(session, clock);
        this.fieldExpiries =
                new FieldExpiries(KeyHashes.newHasher(), parts.heapShare(MemoryBudget.Use.FIELD_EXPIRY_TIMES));
        this.repairs = new LateWriteRepairs(session, suspectKeys);
        this.missingKeys = new ExpiryTable(parts.heapShare(MemoryBudget.Use.MISSING_KEYS));
    }

    TargetExpiries expiries() {
        return expiries;
    }

    /** Call it if the target has keys that this session has not written. */
    void invalidate() {
        expiries.invalidate();
        trackedSinceMillis = clock.nowMillis();
    }

    /** @param reached the last poll of the source's primary whose writes are all applied; null if there is none */
    void onProgress(PrimaryTimeline.@Nullable Sample reached, boolean isLagging) {
        lagging = isLagging;
        horizonMillis = reached == null ? 0 : reached.serverMillis() - HORIZON_MARGIN_MILLIS;
        expiries.setHorizon(horizonMillis);
        fieldExpiries.setHorizon(horizonMillis);
        missingKeys.setHorizon(horizonMillis);
        clock.refresh();
    }

    /** Inserts the probes, and tracks the expiry times that the commands set. Call it for each transaction, just before it is sent. */
    CheckedCommands prepare(List<TargetCommand> commands, ExpiryQuery query) {
        List<TargetCommand> withProbes = new ArrayList<>(commands.size());
        List<Check> checks = new ArrayList<>();
        for (TargetCommand each : commands) {
            ReplicatedCommand command = ReplicatedCommand.of(each.args());
            if (command == ReplicatedCommand.SWAPDB && expiries.mayAnyKeyExpire()) {
                invalidate();
            } else if (command != null) {
                int[] keyIndexes = command.keyPositions().indexesOrEmpty(each.args());
                for (int keyIndex : keyIndexes) {
                    KeyUse use = KeyUse.of(command, each.args(), keyIndexes, keyIndex);
                    Check check = newCheck(each, keyIndex, use, withProbes.size());
                    if (check != null) {
                        checks.add(check);
                        if (check.expireAtMillis() == UNKNOWN) {
                            RespCommand probe = query.commandFor(each.args().bytes(keyIndex));
                            withProbes.add(new TargetCommand(each.database(), probe, ExpectedReply.ANY));
                        }
                    }
                }
                expiries.onCommand(command, each.args(), each.database(), keyIndexes);
            }
            withProbes.add(each);
        }
        return new CheckedCommands(withProbes, checks);
    }

    /** Null if the command cannot be late for this key. */
    private @Nullable Check newCheck(TargetCommand command, int keyIndex, KeyUse use, int probeIndex) {
        if (use == KeyUse.REPLACE
                || !expiries.mayAnyKeyExpire()
                || MetadataKeys.isMetadataKey(command.args().view(keyIndex))) {
            return null;
        }
        long keyHash = expiries.hash(command.database(), command.args().view(keyIndex));
        long millis = expiries.earliestExpiry(keyHash);
        return millis == NONE ? null : new Check(command, keyIndex, keyHash, use, millis, probeIndex);
    }

    /** @param replies one for each of the commands */
    void onCommitted(CheckedCommands sent, List<Reply> replies) throws InterruptedException {
        for (Check check : sent.checks()) {
            if (check.expireAtMillis() == UNKNOWN) {
                checkProbe(check, replies.get(check.probeIndex()).number(ExpiryQuery.NO_SUCH_KEY));
            } else {
                checkDeadline(check, check.expireAtMillis());
            }
        }
        for (int i = 0; i < replies.size(); i++) {
            checkUnnamedState(sent.commands().get(i), replies.get(i));
        }
    }

    /** Checks what a command depends on besides the keys that it names: other databases, the keys of a pattern, or hash fields. */
    private void checkUnnamedState(TargetCommand each, Reply reply) throws InterruptedException {
        ReplicatedCommand command = ReplicatedCommand.of(each.args());
        if (command == ReplicatedCommand.SWAPDB && expiries.mayAnyKeyExpire()) {
            trackedSinceMillis = clock.nowMillis(); // the missing keys are listed under their former databases
        } else if (command == ReplicatedCommand.SORT && expiries.mayAnyKeyExpire() && readsKeysByPattern(each.args())) {
            repairs.markWritten(each);
        } else if (command != null) {
            switch (fieldExpiries.onCommitted(command, each, reply, clock, lagging)) {
                case LATE -> repairs.markKeyAndWritten(each, /* keyIndex= */ 1);
                case UNCERTAIN -> repairs.markWritten(each);
                case IN_TIME -> {}
            }
        }
    }

    private static boolean readsKeysByPattern(RespCommand sort) {
        return IntStream.range(2, sort.argCount() - 1)
                .anyMatch(i -> (sort.argEquals(i, "BY") || sort.argEquals(i, "GET"))
                        && sort.text(i + 1).contains("*"));
    }

    /** Case 1: the expiry time is known. */
    private void checkDeadline(Check check, long expireAtMillis) throws InterruptedException {
        if (expireAtMillis > clock.nowMillis()) {
            return;
        }
        if (check.use() == KeyUse.MODIFY) {
            missingKeys.put(check.keyHash(), clock.nowMillis());
            repairs.markWrittenIfRepairable(check.command());
        } else {
            repairs.markKeyAndWritten(check.command(), check.keyIndex());
        }
    }

    /** Cases 2 and 3: a probe has returned the expiry time, which is negative if the key is missing or has none. */
    private void checkProbe(Check check, long expiry) throws InterruptedException {
        if (expiry == ExpiryQuery.NO_SUCH_KEY) {
            missingKeys.put(check.keyHash(), clock.nowMillis());
        }
        if (expiry >= 0 || check.use() == KeyUse.MODIFY) {
            return;
        }
        boolean wasMissing = missingKeys.get(check.keyHash()) > NONE;
        boolean mayBeUntracked = horizonMillis <= trackedSinceMillis || !missingKeys.isComplete();
        if (wasMissing || (mayBeUntracked && check.use() == KeyUse.RENEW)) {
            repairs.markKeyAndWritten(check.command(), check.keyIndex());
        } else if (mayBeUntracked) {
            repairs.markWritten(check.command());
        }
    }

    /** Begins to check a command across slots, whose inputs are read outside a transaction. */
    PendingChecks prepareCrossSlot(TargetCommand command) throws RetryLaterException, InterruptedException {
        Map<Check, ExpiryQuery.PendingExpiry> pending = new LinkedHashMap<>();
        for (int keyIndex : inputIndexes(command.args())) {
            Check check = newCheck(command, keyIndex, KeyUse.READ, /* probeIndex= */ -1);
            if (check != null) {
                pending.put(
                        check,
                        check.expireAtMillis() == UNKNOWN ? sendProbe(command, keyIndex) : check::expireAtMillis);
            }
        }
        return () -> {
            for (Map.Entry<Check, ExpiryQuery.PendingExpiry> each : pending.entrySet()) {
                long expiry = each.getValue().awaitMillis();
                if (expiry >= 0) {
                    checkDeadline(each.getKey(), expiry);
                } else {
                    checkProbe(each.getKey(), expiry);
                }
            }
        };
    }

    private ExpiryQuery.PendingExpiry sendProbe(TargetCommand command, int keyIndex)
            throws RetryLaterException, InterruptedException {
        ServerConnection node =
                session.primaries().nodeOf(command.args().slot(keyIndex)).connection();
        node.selectDatabase(command.database());
        ExpiryQuery.PendingExpiry expiry =
                node.expiryQuery().send(node, command.args().bytes(keyIndex));
        node.resetDatabase(command.database());
        return expiry;
    }

    /** An earlier session has applied this command, perhaps without checking it. So what it computed from other keys is suspect. */
    void onReplayed(TargetCommand command) throws InterruptedException {
        if (expiries.mayAnyKeyExpire() && inputIndexes(command.args()).length > 0) {
            repairs.markWritten(command);
        }
    }

    private static int[] inputIndexes(RespCommand args) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null) {
            return new int[0];
        }
        int[] keyIndexes = command.keyPositions().indexesOrEmpty(args);
        return Arrays.stream(keyIndexes)
                .filter(keyIndex -> KeyUse.of(command, args, keyIndexes, keyIndex) == KeyUse.READ)
                .toArray();
    }
}
