package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ConfigOption;
import dev.lockstep.cli.shared.DeploymentConverter;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.SizeConverter;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.sync.Backup;
import dev.lockstep.sync.BackupListener;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.Deployment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.slf4j.event.Level;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * {@code lockstep backup}: stores a snapshot of each shard and every later write in a folder. A "moment" is a restore point. It is "sound"
 * if it can be restored, and "exact" if it is consistent across all shards.
 */
@Command(
        name = "backup",
        description = {
            "Keeps a snapshot of each shard and every later write in a folder, until you press Ctrl-C.",
            "restore brings back a moment of it. It reads from replicas where it can, and writes nothing to the"
                    + " source. If the command is stopped or killed, start it again: it continues."
        },
        footer = {
            "",
            "If the URI has no password, that of LOCKSTEP_SOURCE_AUTH is used, or else that of REDISCLI_AUTH.",
            "",
            "Exit codes, besides those in ${ROOT-COMMAND-NAME} --help:",
            "  0    stopped by Ctrl-C, or --once or --moment is done",
            "  130  --once or --moment was stopped before it was done",
            "",
            "Example:",
            "  ${ROOT-COMMAND-NAME} backup --from redis-cluster://10.0.0.1:7000 --dir /var/backups/redis"
        })
public final class BackupCommand implements Callable<Integer> {
    private static final String LIMITATIONS_NOTICE =
            "A backup has keys and functions, but no ACL users and no settings.";
    private static final List<String> INCOMPATIBLE_WITH_MOMENT =
            List.of("--every", "--keep", "--moment-every", "--pack", "--after", "--upload-lag", "--once");

    @Option(
            names = "--from",
            paramLabel = "URI",
            description = "The deployment, best in quotes. Only --release needs none.",
            converter = DeploymentConverter.ForSource.class,
            order = 1)
    private @Nullable Deployment from;

    @Option(
            names = "--dir",
            paramLabel = "FOLDER",
            required = true,
            description = "A new or an empty folder, or the one of an earlier backup of this deployment.",
            order = 2)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Path folder;

    @Option(
            names = "--every",
            paramLabel = "TIME",
            description = "How often each shard gets a new snapshot. Default: 24h.",
            order = 3)
    private Duration snapshotInterval = Duration.ofHours(24);

    @Option(
            names = "--keep",
            paramLabel = "TIME",
            description =
                    "How long moments are kept, such as 30d. The two latest snapshots and their writes are always kept. Default: as before in this folder; 7d in a new one.",
            order = 4)
    private Duration retention = Duration.ofDays(7);

    @Option(
            names = "--release",
            paramLabel = "NAME",
            description =
                    "Unpin this moment, and exit. When the source loses many keys, the moment before the loss is pinned: kept beyond --keep.",
            order = 6)
    private @Nullable String momentToRelease;

    @Option(
            names = "--moment-every",
            paramLabel = "TIME",
            description = "How often to pause the source's writes briefly for an exact moment. Default: never.",
            order = 5)
    private @Nullable Duration momentInterval;

    @Option(
            names = "--moment",
            paramLabel = "NAME",
            description = "Add an exact moment with this name to the running backup, and exit.",
            order = 6)
    private @Nullable String moment;

    @Option(names = "--once", description = "Exit as soon as a new moment can be restored.", order = 7)
    private boolean once;

    @Option(names = "--pack", description = "Compress each finished file with gzip.", order = 8)
    private boolean pack;

    @Option(
            names = "--after",
            paramLabel = "PROGRAM",
            description =
                    "Run this program in the folder for each finished file, with the file's path as its one argument.",
            order = 9)
    private @Nullable Path hookProgram;

    @Option(
            names = "--upload-lag",
            paramLabel = "TIME",
            description = "How far the files uploaded by --after may lag behind the backup, at least 1m. Default: 1h.",
            order = 9)
    private Duration uploadLag = Duration.ofHours(1);

    @Option(
            names = "--ignore-source-memory",
            description =
                    "Start even if the replication backlog would fill the source's maxmemory. The source may then refuse writes.",
            order = 10)
    private boolean ignoreSourceMemory;

    @Option(
            names = "--psync-command",
            paramLabel = "NAME",
            description = "The name of PSYNC at the source, if it was renamed there. Default: PSYNC.",
            order = 11)
    private String psyncCommand = "PSYNC";

    @Option(
            names = "--psync-command-at",
            paramLabel = "NODE=NAME",
            description = "The same for one node, given as HOST:PORT. Can be repeated.",
            converter = NodePsync.Converter.class,
            order = 11)
    private NodePsync[] psyncCommandAt = {};

    @Option(names = "--log", description = "Print each event on stderr with the time and a level.", order = 12)
    private boolean log;

    @Mixin
    @SuppressWarnings("UnusedVariable") // picocli acts on it by itself
    private final ConfigOption config = new ConfigOption();

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(13, "Print one JSON object at the end.");

    /** The final output: the times of the oldest and latest restore points (null if there is none), and the folder's size. */
    record Facts(
            int schemaVersion,
            String deployment,
            @Nullable String oldest,
            @Nullable String latest,
            long bytes) {}

    @Override
    public Integer call() throws Exception {
        Output output = common.output(log);
        if (momentToRelease != null) {
            Backup.release(folder, momentToRelease);
            output.event(Level.INFO, "The moment '" + momentToRelease + "' now expires as any other");
            printState(output);
            return ExitCode.OK.code();
        }
        Backup backup = common.validate(() -> configureBackup(output));
        ExitCode whenStopped = once || moment != null ? ExitCode.INTERRUPTED : ExitCode.OK;
        Runnable afterStop = () -> printState(output);
        return StopSignal.run(
                whenStopped,
                () -> {
                    run(backup, output);
                    printState(output);
                    return ExitCode.OK;
                },
                afterStop);
    }

    private Backup configureBackup(Output output) {
        common.rejectOptions(
                moment == null ? List.of() : INCOMPATIBLE_WITH_MOMENT, "--moment; give it to the backup that runs");
        if (from == null) {
            throw common.usageError("Missing required option: '--from=URI'");
        }
        if (uploadLag.toMinutes() < 1) {
            throw common.usageError("--upload-lag is " + uploadLag.toSeconds() + " s; expected 1m or more");
        }
        Backup backup = withRetention(Backup.of(from, folder), output)
                .every(snapshotInterval)
                .uploadLag(uploadLag)
                .pack(pack)
                .ignoreSourceMemory(ignoreSourceMemory)
                .psyncCommand(psyncCommand)
                .listener(new BackupListener() {
                    @Override
                    public void event(String text) {
                        output.event(Level.INFO, text);
                    }

                    @Override
                    public void warning(String text) {
                        output.event(Level.WARN, text);
                    }
                });
        for (NodePsync each : psyncCommandAt) {
            backup = backup.psyncCommand(each.node(), each.name());
        }
        if (hookProgram != null && !(Files.isRegularFile(hookProgram) && Files.isExecutable(hookProgram))) {
            throw common.usageError("--after is not the path of a program that this user may run."
                    + " For a command with arguments, write a script");
        }
        backup = hookProgram == null
                ? backup
                : backup.after(List.of(hookProgram.toAbsolutePath().toString()));
        return momentInterval == null ? backup : backup.momentEvery(momentInterval);
    }

    /**
     * Applies {@code --keep}. A number without a unit means seconds, but a user who writes {@code --keep 30} probably means days. So if
     * such a number is below an hour, this warns and disables deletion.
     */
    private Backup withRetention(Backup backup, Output output) {
        if (!common.isGiven("--keep")) {
            return backup;
        }
        String number = common.rawValue("--keep");
        if (!number.matches("[\\d.]+") || retention.toHours() >= 1) {
            return backup.keep(retention);
        }
        output.event(
                Level.WARN,
                "--keep " + number + " has no unit, and would keep only " + number + " seconds. So this backup deletes"
                        + " nothing. Write " + number + "d for days, or " + number + "s if you mean it");
        return backup.delete(false);
    }

    private void run(Backup backup, Output output) throws InterruptedException {
        if (moment != null) {
            try {
                backup.moment(moment);
            } catch (IllegalArgumentException e) {
                throw common.usageError(String.valueOf(e.getMessage()));
            }
            output.event(Level.INFO, "The backup has the exact moment '" + moment + "'");
        } else if (once) {
            backup.once();
        } else {
            backup.run();
        }
    }

    private void printState(Output output) {
        BackupState state;
        try {
            state = BackupState.of(folder);
        } catch (SyncException e) {
            return; // the backup was stopped before it had created the folder
        }
        Facts facts = new Facts(
                1,
                state.deployment(),
                state.oldest().map(Instant::toString).orElse(null),
                state.latest().map(Instant::toString).orElse(null),
                state.bytes());
        output.result(facts, stdout -> print(facts, stdout));
    }

    private void print(Facts facts, Output output) {
        output.line(folder + " (" + SizeConverter.format(facts.bytes) + ") has "
                + (facts.latest == null
                        ? "no sound moment."
                        : "moments from " + facts.oldest + " to " + facts.latest + "."));
        output.line(LIMITATIONS_NOTICE);
    }
}
