package dev.lockstep.sync.internal.backup.load;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.CommandEffect;
import dev.lockstep.format.internal.command.CommandExpiry;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.ProvisionalTimes;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.backup.memory.MemoryEstimator;
import dev.lockstep.sync.internal.transfer.apply.DryRunSink;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.Consumer;

/**
 * Receives everything that a dry run would send, and checks it against the target's commands, permissions, size limits and memory. Each
 * {@code require} method probes whether the target permits commands, and leads to an {@link OperatorNeededException} if not. Confined to
 * one thread.
 */
final class TargetCheck implements DryRunSink {

    private static final byte[] STAGED_PREFIX = ascii(Staging.PREFIX);

    private final TargetNodes primaries;
    private final TargetAccess targetAccess;
    private final CopyOptions options;
    /** Tests the required commands in batches, without running them. {@code verifyPending} tests the last batch. */
    private final LoadPermissions permissions;

    private final TargetSizeLimits sizeLimits;
    private final MemoryEstimator memory;
    private final CommandResolver resolver;

    /** A placeholder key for permission probes. The user can access it, since it has the same prefix as the load's lease key. */
    private final String probeKey;

    private boolean hasExpiryTimes;
    private boolean scansTarget;
    private boolean loadsAnyKey;

    TargetCheck(
            TargetNodes primaries,
            TargetAccess targetAccess,
            CopyOptions options,
            Consumer<String> warnings,
            MemoryEstimator memory)
            throws RetryLaterException, InterruptedException {
        this.primaries = primaries;
        this.targetAccess = targetAccess;
        this.options = options;
        this.permissions = new LoadPermissions(primaries, targetAccess, warnings);
        this.sizeLimits = new TargetSizeLimits(warnings);
        this.memory = memory;
        this.resolver = new CommandResolver(primaries.recordsConnection());
        this.probeKey = options.selection.metadataKeys().probeKey();
    }

    @Override
    public void onSnapshotValue(
            int slot, int database, byte[] name, ConvertedValue value, long expireAtMillis, boolean needsPieces)
            throws IOException, RetryLaterException, InterruptedException {
        hasExpiryTimes |= expireAtMillis >= 0;
        memory.addValue(slot, database, name, value, expireAtMillis, needsPieces);
    }

    private void checkCommand(int slot, int database, RespCommand args)
            throws RetryLaterException, InterruptedException {
        onSnapshotCommand(slot, database, args, /* payloadBytes= */ 0);
    }

    /** Checks the permissions, argument sizes and expiry time of a command that the load would send. */
    @Override
    public void onSnapshotCommand(int slot, int database, RespCommand args, long payloadBytes)
            throws RetryLaterException, InterruptedException {
        loadsAnyKey = loadsAnyKey || !args.name().matches("FLUSH.*|SWAPDB");
        TargetNode primary = primaries.nodeOf(slot);
        if (database != 0) {
            permissions.require(primary, RespCommand.select(database));
        }
        permissions.require(primary, args);
        if (permissions.restrictsKeys(primary)) {
            requireFinalNames(primary, args);
        }
        sizeLimits.checkArguments(primary, args, payloadBytes);
        ReplicatedCommand command = ReplicatedCommand.of(args);
        OptionalLong expiryMillis =
                command == null ? OptionalLong.empty() : CommandExpiry.expireAtMillis(command, args);
        if (command != ReplicatedCommand.HPEXPIREAT && command != ReplicatedCommand.HSETEX) {
            hasExpiryTimes |= expiryMillis.isPresent();
        } else if (!ProvisionalTimes.acceptsFieldExpiry(targetAccess.format(), expiryMillis.orElse(0))) {
            throw new OperatorNeededException(
                    args.name() + " on the key '" + KeyText.abbreviate(Staging.finalNameOf(args.bytes(1)))
                            + "' sets a hash field to expire at Unix time " + expiryMillis.orElse(0)
                            + " ms, but Redis does not support expiry times after the year 4199. Use a Valkey"
                            + " target, or leave the key out with --exclude");
        }
    }

    /** A user who may write a staged key may still be denied the name that it gets in the end. */
    private void requireFinalNames(TargetNode primary, RespCommand args)
            throws RetryLaterException, InterruptedException {
        for (int i = 1; i < args.argCount(); i++) {
            if (args.argStartsWith(i, STAGED_PREFIX) && Staging.kindOf(args.bytes(i)) == Staging.Kind.MISSING) {
                permissions.require(
                        primary, RespCommand.of(ascii("RENAMENX"), args.bytes(i), Staging.finalNameOf(args.bytes(i))));
            }
        }
    }

    @Override
    public void onAofCommand(int slot, int database, RespCommand args)
            throws RetryLaterException, InterruptedException {
        checkCommand(slot, database, args);
        sizeLimits.checkResultingString(primaries.nodeOf(slot), database, args);
        memory.addCommand(slot, database, resolver.resolve(args));
        if (args.argEquals(0, "SWAPDB")) {
            permissions.require("MOVE", probeKey, "0"); // the load then moves its own keys back to database 0
        }
    }

    /** Checks a command that spans several slots of the target, so that the load must emulate it with other commands. */
    @Override
    public void onCrossSlotCommand(int database, CommandEffect.CrossSlot effect)
            throws RetryLaterException, InterruptedException {
        memory.addCrossSlotCommand(database, effect);
        // The command may change any string, so the string lengths tracked for the size limit are no longer valid.
        sizeLimits.clearTrackedStrings();
        CommandEffect.KeyedCommand keyed = effect.keyedCommand();
        // A command without keys, such as FLUSHDB, is emulated by a scan. A transfer, such as LMOVE, reads, adds and
        // removes an element. Anything else moves whole values by DUMP and RESTORE; a computation, such as ZUNIONSTORE,
        // then runs in one slot.
        if (keyed == null) {
            requireScanAndUnlink();
        } else if (effect instanceof CommandEffect.Transfer transfer) {
            if (transfer.element() == null) {
                checkCommand(transfer.fromSlot(), /* database= */ 0, transfer.peekCommand());
            }
            checkCommand(transfer.toSlot(), /* database= */ 0, transfer.addCommand(new byte[0]));
            checkCommand(transfer.fromSlot(), /* database= */ 0, transfer.removeCommand());
        } else {
            permissions.require("DUMP", probeKey);
            permissions.require("RESTORE", probeKey, "0", "");
            if (effect instanceof CommandEffect.Computation computation) {
                checkCommand(computation.slot(), /* database= */ 0, keyed.args());
            } else {
                requireExpiryReads();
            }
        }
    }

    /**
     * Requires that every primary permits these commands. The probe key is inserted as the first argument, and also replaces {@code KEY}:
     * {@code "RENAME KEY"} checks {@code RENAME probeKey probeKey}.
     */
    void requireKeyCommands(String... templates) throws RetryLaterException, InterruptedException {
        for (String template : templates) {
            List<String> args =
                    new ArrayList<>(List.of(template.replace("KEY", probeKey).split(" ", -1)));
            args.add(1, probeKey);
            permissions.require(args.toArray(String[]::new));
        }
    }

    MemoryEstimator memory() {
        return memory;
    }

    /** Ends a group of files that has no key in common with any other group, so that per-key state can be dropped. */
    void endGroup(int number) {
        memory.endGroup(number);
        sizeLimits.clearTrackedStrings();
    }

    /**
     * In a parallel dry run, each thread has its own check. This tests the thread's pending commands, and merges its results into the
     * overall check, on which {@code finish} is called later. Any thread may call this.
     */
    void mergeInto(TargetCheck overall) throws RetryLaterException, InterruptedException {
        permissions.verifyPending();
        synchronized (overall) {
            overall.hasExpiryTimes |= hasExpiryTimes;
            overall.scansTarget |= scansTarget;
            overall.loadsAnyKey |= loadsAnyKey;
        }
    }

    private void requireExpiryReads() throws RetryLaterException, InterruptedException {
        ServerConnection node = primaries.recordsConnection();
        requireKeyCommands(node.expiryQuery().commandFor(new byte[0]).name());
        if (node.expiryQuery() == ExpiryQuery.RELATIVE) {
            permissions.require("TIME");
        }
    }

    private void requireScanAndUnlink() throws RetryLaterException, InterruptedException {
        requireScan();
        requireKeyCommands("UNLINK");
    }

    private void requireScan() throws RetryLaterException, InterruptedException {
        permissions.require("SCAN", "0");
        scansTarget = true;
    }

    /**
     * Checks the commands that the load sends before and after the files.
     *
     * @param usesStaging whether keys are built under temporary names
     * @throws OperatorNeededException if the load would fail
     */
    void finish(LoadExpiries expiries, boolean usesStaging) throws RetryLaterException, InterruptedException {
        requireKeyCommands("SET 1", "DEL", "HGETALL"); // for the load's own keys
        boolean wipesTarget = options.existing == Existing.WIPE;
        if (wipesTarget) {
            permissions.require("MULTI");
            permissions.require("WAIT", "0", "1");
        }
        if (usesStaging) {
            requireScanAndUnlink();
        } else if (options.existing == Existing.REPLACE
                || (wipesTarget && !permissions.isPermitted("FLUSHALL", "ASYNC"))) {
            // Existing keys are deleted by a scan. UNLINK is required only if there are keys to delete.
            requireScan();
            permissions.verifyPending();
            if (!permissions.isPermitted("UNLINK", probeKey)
                    && new TargetSweep(primaries, SlotSets.all(), wipesTarget ? KeySelection.ALL : options.selection)
                            .hasKeys()) {
                requireScanAndUnlink();
            }
        }
        // A final scan replaces the provisional expiry times with the real ones.
        if (expiries.areProvisional()) {
            scansTarget = true;
            requireKeyCommands("PTTL");
        }
        if (expiries.areProvisional() && hasExpiryTimes) {
            requireScan();
            requireExpiryReads();
            requireKeyCommands("PEXPIREAT 1");
        }
        if (expiries.hasProvisionalFieldTimes()) {
            requireScan();
            requireKeyCommands("TYPE", "HSCAN 0", "HPEXPIRETIME FIELDS 1 f", "HPEXPIREAT 1 FIELDS 1 f");
        }
        permissions.verifyPending();
        if (scansTarget && primaries.isSharded()) {
            TargetKeyScan.requireNoOpenSlots(primaries); // a scan cannot begin while a slot is migrating
        }
    }

    boolean loadsAnyKey() {
        return loadsAnyKey;
    }

    /** Whether the ACL user may build a large collection piece by piece, instead of with one RESTORE. Call it after {@code finish}. */
    boolean canBuildCollections() throws RetryLaterException, InterruptedException {
        for (String template : List.of(
                "HSET KEY f v",
                "HDEL KEY f",
                "RPUSH KEY v",
                "SADD KEY v",
                "ZADD KEY 1 v",
                "XADD KEY * f v",
                "RENAME KEY KEY",
                "UNLINK KEY")) {
            if (!permissions.isPermitted(template.replace("KEY", probeKey).split(" ", -1))) {
                return false;
            }
        }
        return true;
    }
}
