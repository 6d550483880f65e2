package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.apply.Rehearsal;
import dev.lockstep.sync.internal.command.CommandExpiry;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Effect;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.memory.MemoryNeed;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.rdb.ProvisionalTimes;
import dev.lockstep.sync.internal.server.ExpiryTimes;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/** Compares all that a load would send with the target's commands, permissions, limits and memory. Confined to one thread. */
final class TargetCheck implements Rehearsal {

    private final TargetNodes primaries;
    private final CopyContext context;

    private final TargetRights rights;
    private final TargetSizes sizes;
    private final MemoryNeed memory;
    private final CommandNames names;

    /** Stands for any key in trial commands. The user has access to it, as to the key of the lease. */
    private final String key;

    private boolean hasTimes;
    private boolean walksKeys;
    private boolean bringsKeys;

    TargetCheck(TargetNodes primaries, CopyContext context, MemoryNeed memory)
            throws RetryLaterException, InterruptedException {
        this.primaries = primaries;
        this.context = context;

        this.rights = new TargetRights(primaries, context);
        this.sizes = new TargetSizes(context);
        this.memory = memory;
        this.names = new CommandNames(primaries.records());
        this.key = context.own().trial();
    }

    @Override
    public void value(int slot, int database, byte[] name, Conversion value, long expireAt)
            throws IOException, RetryLaterException, InterruptedException {
        hasTimes |= expireAt >= 0;
        memory.value(slot, database, name, value, expireAt);
    }

    @Override
    public void keyCommand(int slot, int database, CommandWords words, long payload)
            throws RetryLaterException, InterruptedException {
        bringsKeys = bringsKeys || !words.name().matches("FLUSH.*|SWAPDB");
        TargetNode primary = primaries.of(slot);
        if (database != 0) {
            rights.need(primary, CommandWords.select(database));
        }
        rights.need(primary, words);
        sizes.words(primary, words, payload);
        ReplicatedCommand command = ReplicatedCommand.of(words);
        OptionalLong time = command == null ? OptionalLong.empty() : CommandExpiry.of(command, words);
        if (command != ReplicatedCommand.HPEXPIREAT && command != ReplicatedCommand.HSETEX) {
            hasTimes |= time.isPresent();
        } else if (!ProvisionalTimes.takesField(context.targetFormat(), time.orElse(0))) {
            throw new OperatorNeededException(
                    "a field of a hash expires at " + time.orElse(0) + " ms, and Redis takes no time after"
                            + " the year 4199. Choose Valkey for a target, or leave the key out with --exclude");
        }
    }

    @Override
    public void command(int slot, int database, CommandWords words) throws RetryLaterException, InterruptedException {
        keyCommand(slot, database, words, 0);
        sizes.result(primaries.of(slot), database, words);
        memory.command(database, names.resolved(words));
        if (words.is(0, "SWAPDB")) {
            rights.need("MOVE", key, "0");
        }
    }

    @Override
    public void crossing(int database, Effect.Across effect) throws RetryLaterException, InterruptedException {
        memory.crossing(database, effect);
        sizes.forget();
        Effect.Keyed keyed = effect.keyed();
        if (keyed == null) {
            needSweep();
        } else if (effect instanceof Effect.Transfer transfer) {
            if (transfer.element() == null) {
                keyCommand(transfer.fromSlot(), 0, transfer.peek(), 0);
            }
            keyCommand(transfer.toSlot(), 0, transfer.put(new byte[0]), 0);
            keyCommand(transfer.fromSlot(), 0, transfer.take(), 0);
        } else {
            rights.need("DUMP", key);
            rights.need("RESTORE", key, "0", "");
            if (effect instanceof Effect.Computation computation) {
                keyCommand(computation.slot(), 0, keyed.words(), 0);
            } else {
                needTimes();
            }
        }
    }

    /** Notes commands that every primary may be sent, each with a key and these further words. */
    void needOnKeys(String... lines) throws RetryLaterException, InterruptedException {
        for (String line : lines) {
            List<String> words =
                    new ArrayList<>(List.of(line.replace("KEY", key).split(" ", -1)));
            words.add(1, key);
            rights.need(words.toArray(String[]::new));
        }
    }

    MemoryNeed memory() {
        return memory;
    }

    /** The files since the last call have no key in common with any others. */
    void endGroup(int number) {
        memory.endGroup(number);
        sizes.forget();
    }

    /** Tries the commands that are left, and leaves the rest of its findings to the check that will {@link #end}. Any thread may. */
    void handTo(TargetCheck whole) throws RetryLaterException, InterruptedException {
        rights.end();
        synchronized (whole) {
            whole.hasTimes |= hasTimes;
            whole.walksKeys |= walksKeys;
            whole.bringsKeys |= bringsKeys;
        }
    }

    private void needTimes() throws RetryLaterException, InterruptedException {
        ServerConnection node = primaries.records();
        needOnKeys(node.expiries().about(new byte[0]).name());
        if (node.expiries() == ExpiryTimes.LEFT) {
            rights.need("TIME");
        }
    }

    private void needSweep() throws RetryLaterException, InterruptedException {
        needScan();
        needOnKeys("UNLINK");
    }

    private void needScan() throws RetryLaterException, InterruptedException {
        rights.need("SCAN", "0");
        walksKeys = true;
    }

    /**
     * Adds the steps before and after the files.
     *
     * @throws OperatorNeededException if the load would fail
     */
    void end(Expiries expiries, boolean stages) throws RetryLaterException, InterruptedException {
        needOnKeys("SET 1", "DEL", "HGETALL");
        boolean flushes = context.options().existing == Existing.WIPE;
        if (flushes) {
            rights.need("MULTI");
            rights.need("WAIT", "0", "1");
        }
        if (stages) {
            needSweep();
        } else if (context.options().existing == Existing.REPLACE || (flushes && !rights.permit("FLUSHALL", "ASYNC"))) {
            needScan();
            rights.end();
            if (!rights.permit("UNLINK", key)
                    && new Sweep(primaries, SlotSets.all(), flushes ? Selection.ALL : context.selection())
                            .findsSome()) {
                needSweep();
            }
        }
        if (expiries.areProvisional()) {
            walksKeys = true;
            needOnKeys("PTTL");
        }
        if (expiries.areProvisional() && hasTimes) {
            needScan();
            needTimes();
            needOnKeys("PEXPIREAT 1");
        }
        if (expiries.hasTimedFields()) {
            needScan();
            needOnKeys("TYPE", "HSCAN 0", "HPEXPIRETIME FIELDS 1 f", "HPEXPIREAT 1 FIELDS 1 f");
        }
        rights.end();
        if (walksKeys && primaries.isSharded()) {
            KeyWalk.requireNoOpenSlots(primaries);
        }
    }

    boolean bringsKeys() {
        return bringsKeys;
    }

    /** Whether the user may build a collection by commands. Call it after {@link #end}. */
    boolean permitsBuilding() throws RetryLaterException, InterruptedException {
        for (String line : List.of(
                "HSET KEY f v",
                "HDEL KEY f",
                "RPUSH KEY v",
                "SADD KEY v",
                "ZADD KEY 1 v",
                "XADD KEY * f v",
                "RENAME KEY KEY",
                "UNLINK KEY")) {
            if (!rights.permit(line.replace("KEY", key).split(" ", -1))) {
                return false;
            }
        }
        return true;
    }
}
