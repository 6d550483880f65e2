package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.AllowedLosses;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SearchCommands;
import dev.lockstep.format.internal.command.TargetCapabilities;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.format.internal.file.VerifiedFile;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.ProvisionalTimes;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.apply.SnapshotInspector;
import dev.lockstep.topology.internal.OutOfMemory;
import java.io.IOException;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks, without a server, whether one server's RDB and AOF files could be loaded, by planning the load for an ideal target that supports
 * everything. Single use.
 */
final class OfflineCheck {

    private static final TargetCapabilities UNRESTRICTED_TARGET = new TargetCapabilities(false, Integer.MAX_VALUE);

    /** This format has expiry times of hash fields, and the newest forms of commands. */
    private static final RdbFormat COMMAND_FORMAT = RdbFormat.REDIS_8_8;

    private static final int MAX_WARNINGS = 20;

    private final Consumer<String> warnings;
    private final Set<String> warned = new HashSet<>();
    private final Map<RdbFormat, FilePlanner> planners = new HashMap<>();
    private final ScriptCache scripts = new ScriptCache();
    private final FunctionLibraryTracker libraries = new FunctionLibraryTracker();
    private final ProvisionalTimes keyTimes = ProvisionalTimes.ofKeys();
    private final ProvisionalTimes fieldTimes = ProvisionalTimes.ofFields();

    /** @param warnings receives a message for data that only some targets support */
    OfflineCheck(Consumer<String> warnings) {
        this.warnings = warnings;
    }

    /** Returns the error with which a load of these verified files would fail on every target; null if there is none. */
    @Nullable
    String findLoadError(VerifiedServerData server, ProgressSink progress) throws InterruptedException {
        try {
            for (VerifiedFile file : server.files()) {
                if (file.hasSnapshot()) {
                    checkSnapshot(file);
                }
                AofCommandReader.forEach(file, (unit, index) -> {
                    checkCommand(unit, index);
                    progress.advance(0);
                });
            }
        } catch (OperatorNeededException | RetryLaterException e) {
            if (e instanceof OperatorNeededException failure && OutOfMemory.find(e) != null) {
                throw failure; // the check could not be made
            }
            return String.valueOf(e.getMessage());
        }
        return null;
    }

    private void checkSnapshot(VerifiedFile file) throws RetryLaterException, InterruptedException {
        try {
            new SnapshotInspector(file.snapshot()).checkOffline(fieldTimes, this::warn);
        } catch (IOException e) {
            throw DataFile.readFailure(file.file().path(), e);
        } catch (OperatorNeededException e) {
            throw new OperatorNeededException(file.file().path() + " cannot be loaded. " + e.getMessage(), e);
        }
    }

    /**
     * Checks one command of a unit. An unknown command only causes a warning. Scripts are remembered, so that an EVALSHA without its script
     * is detected. FUNCTION commands are simulated, and commands that read Lockstep's own temporary keys are skipped. Any other command is
     * planned as a load would plan it, which throws if it cannot be replayed.
     */
    private void checkCommand(ReplicationUnit unit, int index) throws RetryLaterException, InterruptedException {
        RespCommand args = unit.command(index);
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null) {
            String searchCommand = SearchCommands.clientCommandName(args);
            warn(
                    searchCommand != null
                            ? SearchCommands.skippedWarning(searchCommand)
                            : "The files contain the unknown command '" + KeyText.excerpt(args.bytes(0))
                                    + "'. To load them, the target needs the same rename-command setting, or the"
                                    + " module that provides this command");
        } else if (command == ReplicatedCommand.SCRIPT_LOAD) {
            scripts.add(args.bytes(2));
        } else if (command == ReplicatedCommand.EVAL || command == ReplicatedCommand.EVALSHA) {
            scripts.toEval(command, args); // throws if the script is unknown
            warn("The files contain scripts, which will be run again on the target when the files are loaded");
        } else if (!libraries.tryApply(args) && !FilePlanner.readsCopyTempKey(args)) {
            boolean hasPayload = command == ReplicatedCommand.RESTORE || command == ReplicatedCommand.RESTORE_ASKING;
            planners.computeIfAbsent(hasPayload ? RdbFormat.ofPayload(args.bytes(3)) : COMMAND_FORMAT, this::newPlanner)
                    .check(unit, index);
        }
    }

    private FilePlanner newPlanner(RdbFormat format) {
        AllowedLosses losses = new AllowedLosses(
                EnumSet.allOf(Loss.class),
                loss -> warn("These files contain data that can be loaded only with --lose. " + loss));
        return new FilePlanner(UNRESTRICTED_TARGET, format, losses, KeySelection.ALL, () -> 0, keyTimes, fieldTimes);
    }

    private void warn(String text) {
        if (warned.size() < MAX_WARNINGS && warned.add(text)) {
            warnings.accept(text);
        }
    }
}
