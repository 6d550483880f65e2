package dev.lockstep.sync.internal.transfer.apply;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.target.SlotRouting;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntPredicate;

/**
 * Rewrites replicated commands that would block the target on a large value. Confined to one thread.
 *
 * <p>DEL becomes UNLINK, and RENAME and RESTORE get an UNLINK of the key that they overwrite, so that old values are freed in the
 * background. The value of a large RESTORE is built beforehand under a temporary key, and the transaction only renames it.
 */
public final class NonBlockingRewriter {

    private static final byte[] UNLINK = ascii("UNLINK");

    /** Queues commands for the target. Those of one slot form a transaction. */
    public interface Sink {
        void accept(Map<Integer, List<TargetCommand>> bySlot) throws RetryLaterException, InterruptedException;
    }

    private final LargeValueWriter largeValues;
    private final OptionalCommands optionalCommands;
    private final RdbFormat targetFormat;
    private final KeySelection selection;
    private final WriteAdmission.Drain drain;
    private boolean allowsLazyFree = true;
    private ValueProgress valueProgress = ValueProgress.NONE;

    /** @param drain applies all queued commands, and leaves database 0 selected */
    public NonBlockingRewriter(
            SlotRouting routing,
            KeySelection selection,
            TargetAccess targetAccess,
            Consumer<String> warnings,
            WriteAdmission.Drain drain) {
        this.largeValues = new LargeValueWriter(routing, selection, targetAccess::largeValueLock, warnings);
        this.optionalCommands = largeValues.optionalCommands();
        this.targetFormat = targetAccess.format();
        this.selection = selection;
        this.drain = drain;
    }

    public void setAdmission(WriteAdmission admission) {
        largeValues.setAdmission(admission);
        allowsLazyFree = admission.allowsLazyFree();
    }

    public void setValueProgress(ValueProgress progress) {
        valueProgress = progress;
    }

    /** Removes the parts of large values that an earlier attempt has left in these slots of the source. */
    public void removeLeftovers(IntPredicate slots) throws RetryLaterException, InterruptedException {
        largeValues.removeLeftovers(slots);
    }

    /** Passes the rewritten commands to the sink, once. A slot that {@code isApplied} will skip them, so nothing is built for it. */
    public void rewrite(Map<Integer, List<TargetCommand>> bySlot, IntPredicate isApplied, Sink sink)
            throws RetryLaterException, InterruptedException {
        if (!mayBlock(bySlot)) {
            sink.accept(bySlot);
            return;
        }
        Map<Integer, List<TargetCommand>> rewritten = new LinkedHashMap<>();
        List<LargeRestore> restores = new ArrayList<>();
        Set<Integer> usedTempKeySlots = new HashSet<>();
        for (Map.Entry<Integer, List<TargetCommand>> slot : bySlot.entrySet()) {
            List<TargetCommand> commands = new ArrayList<>();
            boolean mayBuild = !isApplied.test(slot.getKey());
            for (TargetCommand command : slot.getValue()) {
                mayBuild &= !command.args().argEquals(0, "SWAPDB"); // it would move the temporary key
                addWithLazyFree(command, commands);
                LargeValueWriter.Write write =
                        mayBuild ? largeValues.asLargeWrite(command.database(), command.args(), targetFormat) : null;
                // Each source slot has one temporary key, so a second large RESTORE in that slot stays as it is.
                if (write != null
                        && write.value().isSplittable()
                        && !MetadataKeys.isMetadataKey(write.key().name())
                        && usedTempKeySlots.add(selection.sourceSlot(write.key().bytes()))) {
                    restores.add(new LargeRestore(write, commands, commands.size() - 1));
                }
            }
            rewritten.put(slot.getKey(), commands);
        }
        if (restores.isEmpty()) {
            sink.accept(rewritten);
        } else {
            drain.run();
            buildAndCommit(restores, rewritten, sink);
        }
    }

    /** A RESTORE at an index of its slot's commands. */
    private record LargeRestore(LargeValueWriter.Write write, List<TargetCommand> commands, int index) {}

    /**
     * Builds each value, replaces its RESTORE by the commands that rename it, and then commits all commands. It recurses from within
     * {@code tryPut}, which holds a temporary key only until its callback returns. Going backwards keeps the other indexes valid.
     */
    private void buildAndCommit(List<LargeRestore> restores, Map<Integer, List<TargetCommand>> bySlot, Sink sink)
            throws RetryLaterException, InterruptedException {
        if (restores.isEmpty()) {
            sink.accept(bySlot);
            drain.run();
            return;
        }
        LargeRestore last = restores.removeLast();
        try {
            boolean isCommitted = largeValues.tryPut(last.write(), valueProgress, renaming -> {
                int database = last.commands().remove(last.index()).database();
                List<TargetCommand> replacement = renaming.stream()
                        .map(args -> TargetCommand.withAnyReply(database, args))
                        .toList();
                last.commands().addAll(last.index(), replacement);
                buildAndCommit(restores, bySlot, sink);
            });
            if (!isCommitted) { // the value was not built, so its RESTORE stays
                buildAndCommit(restores, bySlot, sink);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot read an in-memory DUMP payload", e);
        }
    }

    private static boolean mayBlock(Map<Integer, List<TargetCommand>> bySlot) {
        for (List<TargetCommand> commands : bySlot.values()) {
            for (int i = 0; i < commands.size(); i++) {
                if (mayBlock(commands.get(i).args())) {
                    return true;
                }
            }
        }
        return false;
    }

    /** False for a command that is never rewritten. */
    public static boolean mayBlock(RespCommand args) {
        return args.argEquals(0, "DEL") || overwrittenKeyIndex(args) > 0;
    }

    /**
     * The index of the key that a RENAME or RESTORE overwrites; 0 if none may be unlinked first. A module may refuse its payload, and the
     * old value must then remain. SET is left alone: it is too frequent, and seldom replaces a collection.
     */
    private static int overwrittenKeyIndex(RespCommand args) {
        if (args.argEquals(0, "RENAME")) {
            return args.view(1).equals(args.view(2)) ? 0 : 2;
        }
        return args.argEquals(0, "RESTORE") && !DumpPayload.mayNeedModule(args.view(3)) ? 1 : 0;
    }

    private void addWithLazyFree(TargetCommand command, List<TargetCommand> commands)
            throws RetryLaterException, InterruptedException {
        RespCommand args = command.args();
        if (allowsLazyFree && args.argEquals(0, "DEL") && optionalCommands.canUnlink()) {
            commands.add(new TargetCommand(command.database(), args.withArg(0, UNLINK), command.expected()));
            return;
        }
        int keyIndex = overwrittenKeyIndex(args);
        if (allowsLazyFree && keyIndex > 0 && optionalCommands.unlinksBeforeOverwrite()) {
            commands.add(TargetCommand.withAnyReply(command.database(), RespCommand.of(UNLINK, args.bytes(keyIndex))));
        }
        commands.add(command);
    }
}
