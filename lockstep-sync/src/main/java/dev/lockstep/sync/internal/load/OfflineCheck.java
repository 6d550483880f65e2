package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.apply.SnapshotKeys;
import dev.lockstep.sync.internal.command.AllowedLosses;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.SearchCommands;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.TargetShape;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.file.SoundFile;
import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.rdb.Loss;
import dev.lockstep.sync.internal.rdb.ProvisionalTimes;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Takes a load's decisions on the files of one server for a target that can do everything. It needs no server. Serves once. */
final class OfflineCheck {

    private static final TargetShape ANY = new TargetShape(false, Integer.MAX_VALUE);

    /** This format has expiry times of hash fields, and the newest forms of commands. */
    private static final RdbFormat FOR_COMMANDS = RdbFormat.REDIS_8_8;

    private static final int MOST_WARNINGS = 20;

    private final Consumer<String> warnings;
    private final Set<String> warned = new HashSet<>();
    private final Map<RdbFormat, FilePlanner> planners = new HashMap<>();
    private final Map<String, byte[]> scripts = new HashMap<>();
    private final FileLibraries libraries = new FileLibraries();
    private final ProvisionalTimes keys = ProvisionalTimes.ofKeys();
    private final ProvisionalTimes fields = ProvisionalTimes.ofFields();

    /** @param warnings learns of what only some targets take */
    OfflineCheck(Consumer<String> warnings) {
        this.warnings = warnings;
    }

    /** Why a load into any target would refuse these files, which have been read; null if it would not. */
    @Nullable
    String refusal(SoundData server, ProgressSink progress) throws InterruptedException {
        try {
            for (SoundFile file : server.files()) {
                if (file.hasSnapshot()) {
                    snapshot(file);
                }
                CommandWalk.run(file, (unit, index) -> {
                    command(unit, index);
                    progress.advance(0);
                });
            }
        } catch (OperatorNeededException | RetryLaterException e) {
            if (e instanceof OperatorNeededException refusal && e.getCause() instanceof OutOfMemoryError) {
                throw refusal; // the check could not be made
            }
            return String.valueOf(e.getMessage());
        }
        return null;
    }

    private void snapshot(SoundFile file) throws RetryLaterException, InterruptedException {
        try {
            new SnapshotKeys(file.snapshot()).checkAlone(fields, this::warn);
        } catch (IOException e) {
            throw DataFile.failure(file.file().path(), e);
        } catch (OperatorNeededException e) {
            throw new OperatorNeededException(file.file().path() + " cannot be loaded. " + e.getMessage(), e);
        }
    }

    private void command(Unit unit, int index) throws RetryLaterException, InterruptedException {
        CommandWords words = unit.command(index);
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null) {
            String search = SearchCommands.called(words);
            warn(
                    search != null
                            ? SearchCommands.leftOut(search)
                            : "The files have the command '"
                                    + KeyText.brief(words.bytes(0))
                                    + "'. Only a target that knows it can take them: one with the same rename-command, or with its module");
        } else if (command == ReplicatedCommand.SCRIPT_LOAD) {
            ForeignWrites.storeScript(scripts, words.bytes(2));
        } else if (command == ReplicatedCommand.EVAL || command == ReplicatedCommand.EVALSHA) {
            ForeignWrites.storeScript(
                    scripts,
                    (command == ReplicatedCommand.EVAL ? words : ForeignWrites.withBody(scripts, words)).bytes(1));
            warn("The files have scripts, which a load runs again at the target");
        } else if (!libraries.take(words) && !FilePlanner.readsPartKey(words)) {
            boolean hasPayload = command == ReplicatedCommand.RESTORE || command == ReplicatedCommand.RESTORE_ASKING;
            planners.computeIfAbsent(hasPayload ? RdbFormat.ofPayload(words.bytes(3)) : FOR_COMMANDS, this::planner)
                    .check(unit, index);
        }
    }

    private FilePlanner planner(RdbFormat format) {
        AllowedLosses losses =
                new AllowedLosses(EnumSet.allOf(Loss.class), loss -> warn("A load needs --lose. " + loss));
        return new FilePlanner(ANY, format, losses, Selection.ALL, () -> 0, keys, fields);
    }

    private void warn(String text) {
        if (warned.size() < MOST_WARNINGS && warned.add(text)) {
            warnings.accept(text);
        }
    }
}
