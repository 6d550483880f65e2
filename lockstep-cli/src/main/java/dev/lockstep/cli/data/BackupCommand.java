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

/** {@code lockstep backup}: stores a snapshot of each shard and every later write in a folder. */
@Command(
        name = "backup",
        description = {
            "Backs up a deployment continuously, for point-in-time recovery.",
            "Stores a snapshot of each shard and every later write in a directory, until Ctrl-C."
                    + " Reads from replicas where possible, and never writes to the source. After a stop or a"
                    + " crash, run the same command again to resume."
        },
        footer = {
            "",
            "If the URI has no password, LOCKSTEP_SOURCE_AUTH is used, then REDISCLI_AUTH.",
            "",
            "Exit codes (see also ${ROOT-COMMAND-NAME} --help):",
            "  0    stopped by Ctrl-C, or --once or --moment completed",
            "  130  --once or --moment was interrupted",
            "",
            "Example:",
            "  ${ROOT-COMMAND-NAME} backup --from redis-cluster://10.0.0.1:7000 --dir /var/backups/redis"
        })
public final class BackupCommand implements Callable<Integer> {
    private static final String LIMITATIONS_NOTICE =
            "Backups contain keys and functions, but not ACL users or server configuration.";
    private static final List<String> INCOMPATIBLE_WITH_MOMENT =
            List.of("--every", "--keep", "--moment-every", "--pack", "--after", "--upload-lag", "--once");

    @Option(
            names = "--from",
            paramLabel = "URI",
            description = "The deployment to back up, as a URI or HOST:PORT. Required except with --release.",
            converter = DeploymentConverter.ForSource.class,
            order = 1)
    private @Nullable Deployment from;

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            required = true,
            description = "The backup directory: new, empty, or holding an earlier backup of this deployment.",
            order = 2)
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Path folder;

    @Option(
            names = "--every",
            paramLabel = "TIME",
            description = "Interval between snapshots of each shard. Many writes bring one sooner. Default: 24h.",
            order = 3)
    private Duration snapshotInterval = Duration.ofHours(24);

    @Option(
            names = "--keep",
            paramLabel = "TIME",
            description = "How long to keep backup files, such as 30d. The two latest snapshots and the writes after"
                    + " them are always kept. Default: the value last used with this directory, or 7d.",
            order = 4)
    private Duration retention = Duration.ofDays(7);

    @Option(
            names = "--release",
            paramLabel = "NAME",
            description =
                    "Acknowledge the data loss after this restore point, and exit. The restore point is then no longer exempt"
                            + " from --keep, and restore no longer needs --until because of that loss.",
            order = 6)
    private @Nullable String momentToRelease;

    @Option(
            names = "--moment-every",
            paramLabel = "TIME",
            description = "How often to create a restore point that is consistent across shards. Each one briefly"
                    + " pauses writes on the source. Default: never.",
            order = 5)
    private @Nullable Duration momentInterval;

    @Option(
            names = "--moment",
            paramLabel = "NAME",
            description =
                    "Add a named restore point, consistent across shards, to the running backup, and exit."
                            + " With several shards, writes pause for a round trip plus 25 ms, or up to 400 ms if a primary is slow.",
            order = 6)
    private @Nullable String moment;

    @Option(
            names = "--once",
            description = "Exit as soon as a new restore point is available, or with 1 after five minutes of warnings.",
            order = 7)
    private boolean once;

    @Option(names = "--pack", description = "Compress each backup file with gzip once it is complete.", order = 8)
    private boolean pack;

    @Option(
            names = "--after",
            paramLabel = "PROGRAM",
            description = "Run this program for each completed backup file, for example to upload the file. The"
                    + " program runs in the backup directory, with the file's path as its only argument.",
            order = 9)
    private @Nullable Path hookProgram;

    @Option(
            names = "--upload-lag",
            paramLabel = "TIME",
            description = "Maximum delay before a write is passed to the --after program for upload. A shorter delay"
                    + " creates more files. Minimum: 1m. Default: 1h.",
            order = 9)
    private Duration uploadLag = Duration.ofHours(1);

    @Option(
            names = "--ignore-source-memory",
            description = "Start even if the replication backlog would fill the source's maxmemory. The source"
                    + " may then evict keys or reject writes.",
            order = 10)
    private boolean ignoreSourceMemory;

    @Option(
            names = "--psync-command",
            paramLabel = "NAME",
            description = "Name of the PSYNC command, if it is renamed on the source. Default: PSYNC.",
            order = 11)
    private String psyncCommand = "PSYNC";

    @Option(
            names = "--psync-command-at",
            paramLabel = "NODE=NAME",
            description = "Name of the PSYNC command on one node, as HOST:PORT=NAME. Can be repeated.",
            converter = NodePsync.Converter.class,
            order = 11)
    private NodePsync[] psyncCommandAt = {};

    @Option(names = "--log", description = "Log events to stderr with a timestamp and a level.", order = 12)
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
            output.event(Level.INFO, "Unpinned restore point '" + momentToRelease + "'; normal retention now applies");
            printState(output);
            return ExitCode.OK.code();
        }
        Backup backup = common.validate(() -> configureBackup(output));
        boolean keepsRunning = !once && moment == null;
        if (keepsRunning) {
            common.warnIfPasswordIsVisible(output, "LOCKSTEP_SOURCE_AUTH");
        }
        ExitCode whenStopped = keepsRunning ? ExitCode.OK : ExitCode.INTERRUPTED;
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
                moment == null ? List.of() : INCOMPATIBLE_WITH_MOMENT,
                "--moment, which only adds a restore point to a running backup");
        if (from == null) {
            throw common.usageError("Missing required option: '--from=URI'");
        }
        if (uploadLag.toMinutes() < 1) {
            throw common.usageError("--upload-lag must be at least 1m, but was " + uploadLag.toSeconds() + "s");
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
            throw common.usageError(
                    "--after must be the path of an executable file. To pass arguments, use a wrapper script");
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
                "--keep " + number + " has no unit. As a precaution, no old backup files are deleted. Run the command"
                        + " again with --keep " + number + "d for days, or --keep " + number
                        + "s for seconds");
        return backup.delete(false);
    }

    private void run(Backup backup, Output output) throws InterruptedException {
        if (moment != null) {
            try {
                backup.moment(moment);
            } catch (IllegalArgumentException e) {
                throw common.usageError(String.valueOf(e.getMessage()));
            }
            output.event(Level.INFO, "Created consistent restore point '" + moment + "'");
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
        output.line("Backup in " + folder + " (" + SizeConverter.format(facts.bytes) + "): "
                + (facts.latest == null
                        ? "no usable restore point."
                        : "restore points from " + facts.oldest + " to " + facts.latest + "."));
        output.line(LIMITATIONS_NOTICE);
    }
}
