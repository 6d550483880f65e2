package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.DeploymentConverter;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.sync.BackupListing;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Load;
import dev.lockstep.sync.Restore;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code lockstep restore}: restores a backup to a point in time (a "moment"). A {@code Restore} is the selected point, and a {@code Load}
 * writes its data to a deployment. The records named {@code ...Facts} are results that print as text or as JSON.
 */
@Command(
        name = "restore",
        description = {
            "Restores one moment of a backup into a deployment, or into the folders of servers.",
            "The target may be of another kind than the source, and have another number of shards. All files are checked"
                    + " before the target changes. The backup may be running meanwhile."
        },
        footer = {
            "",
            "If the URI has no password, that of LOCKSTEP_TARGET_AUTH is used, or else that of REDISCLI_AUTH.",
            "",
            "Exit codes, besides those in ${ROOT-COMMAND-NAME} --help:",
            "  0    restored",
            "  1    the backup lacks that moment, the target has keys, or the command failed",
            "  3    --salvage has left something out",
            "  130  stopped before it was done",
            "",
            "Example:",
            "  ${ROOT-COMMAND-NAME} restore backup --until 2026-12-22T14:30:00Z --to redis://new:6379"
        })
public final class RestoreCommand implements Callable<Integer> {
    private static final List<String> TARGET_ONLY_OPTIONS = List.of(
            "--include",
            "--exclude",
            "--databases",
            "--map-database",
            "--map-prefix",
            "--copy-name",
            "--existing",
            "--rate",
            "--lose",
            "--salvage",
            "--allow-eviction",
            "--ignore-target-memory",
            "--require-fit",
            "--kept-keys",
            "--dry-run");

    /** The values of {@code --expiry}. */
    private enum Expiry {
        /** Keys keep their original expiry times. */
        TRUE,
        /** Each key gets the remaining TTL that it had at the restore point. */
        AS_THEN;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    @Parameters(paramLabel = "FOLDER", description = "The folder of the backup.")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Path folder;

    @Option(
            names = "--until",
            paramLabel = "TIME|NAME",
            description =
                    "A time with its zone such as 2026-12-22T14:30:00Z, seconds since 1970, or the name of an exact moment."
                            + " Default: the latest moment.",
            converter = RestorePointArgument.Converter.class,
            order = 0)
    private RestorePointArgument until = RestorePointArgument.LATEST;

    @Option(
            names = "--to",
            paramLabel = "URI",
            description = "The deployment that gets the data.",
            converter = DeploymentConverter.ForTarget.class,
            order = 1)
    private @Nullable Deployment to;

    @Option(
            names = "--into",
            paramLabel = "FOLDER",
            description =
                    "Instead of --to: a new folder that gets a folder for each shard, from which a server starts.",
            order = 2)
    private @Nullable Path into;

    @Option(
            names = "--list",
            description = "Only list what can be restored: times, keys, sizes, gaps, and losses of keys.",
            order = 2)
    private boolean list;

    @Mixin
    private final KeySelectionOptions keys = new KeySelectionOptions();

    @Option(
            names = "--expiry",
            paramLabel = "HOW",
            description =
                    "true: keys expire at their true times, so those that are overdue are gone. as-then: each key has as long"
                            + " to live as it had at the moment. Default: true.",
            order = 9)
    private Expiry expiry = Expiry.TRUE;

    @Option(
            names = "--existing",
            paramLabel = "WHAT",
            description =
                    "What to do if the target has keys that the options select. fail: restore nothing. keep: leave them alone, and add the missing ones. replace: remove them"
                            + " first. wipe: empty the whole target first. Default: fail.",
            order = 10)
    private Existing existing = Existing.FAIL;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Limit per second: a number of keys and commands such as 5000, or of bytes such as 20M.",
            converter = Rate.Converter.class,
            order = 11)
    private Rate rate = Rate.NONE;

    @Option(
            names = "--lose",
            paramLabel = "WHAT",
            split = ",",
            description = "Parts of values to drop if the target cannot hold them; see sync --help.",
            order = 12)
    private String[] droppedFeatures = {};

    @Option(
            names = "--salvage",
            description =
                    "If the moment is missing or damaged, restore each shard as far as it goes. Default: restore nothing.",
            order = 13)
    private boolean salvage;

    @Mixin
    private final LoadTargetOptions loadOptions = new LoadTargetOptions();

    @Option(names = "--dry-run", description = "Check the files and the target, and change no data.", order = 14)
    private boolean dryRun;

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(15, "Print one JSON object.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        LoadProgress progress = new LoadProgress(output, Duration.ofSeconds(1));
        if (list) {
            // A backup is stale if its source no longer receives the application's writes.
            progress.warnIfStale(folder);
            return list(output);
        }
        return StopSignal.run(ExitCode.INTERRUPTED, () -> {
            RestoreFacts facts;
            if (to != null && into == null) {
                facts = restoreToDeployment(to, progress);
            } else if (into != null && to == null) {
                facts = restoreToFolders(into, progress);
            } else {
                throw common.usageError("Give either --to URI or --into FOLDER; or --list to see what can be restored");
            }
            output.result(facts, facts::print);
            LoadFacts load = facts.load();
            // Exit with FINDINGS (3) if --salvage has skipped data. The load is null with --into.
            if (!facts.leftOut().isEmpty()) {
                return ExitCode.FINDINGS;
            }
            return load == null ? ExitCode.OK : load.exitCode();
        });
    }

    private int list(Output output) {
        common.rejectOptions(
                Stream.concat(Stream.of("--until", "--to", "--into", "--expiry"), TARGET_ONLY_OPTIONS.stream())
                        .toList(),
                "--list");
        BackupList facts = BackupList.of(BackupListing.of(folder));
        output.result(facts, facts::print);
        return ExitCode.OK.code();
    }

    private RestoreFacts restoreToDeployment(Deployment target, LoadProgress progress) throws InterruptedException {
        Restore restore = until.resolve(folder, salvage);
        Load load = common.validate(() -> (expiry == Expiry.AS_THEN ? restore.asThenTo(target) : restore.to(target))
                .with(settings -> keys.applyTo(settings)
                        .existing(existing)
                        .keysPerSecond(rate.keys())
                        .bytesPerSecond(rate.bytes())
                        .lose(droppedFeatures))
                .salvage(salvage));
        return RestoreFacts.of(
                restore, loadOptions.run(load, target, existing == Existing.KEEP, dryRun, progress, common), List.of());
    }

    private RestoreFacts restoreToFolders(Path folders, LoadProgress progress) throws InterruptedException {
        common.rejectOptions(TARGET_ONLY_OPTIONS, "--into, which writes the files as they are; use --to");
        if (expiry == Expiry.AS_THEN) {
            throw common.usageError("--into writes the true expiry times; for --expiry as-then use --to");
        }
        // False: --salvage is not available with --into.
        Restore restore = until.resolve(folder, false);
        return RestoreFacts.of(restore, null, restore.into(folders, progress));
    }
}
