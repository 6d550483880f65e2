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
 * {@code lockstep restore}: restores a backup to a point in time. A {@code Restore} is the selected point, and a {@code Load} writes its
 * data to a deployment.
 */
@Command(
        name = "restore",
        description = {
            "Restores a backup to a point in time.",
            "Restores to a running deployment (--to) or to data directories for new servers (--into). The"
                    + " target can have a different topology and number of shards than the source. All files are"
                    + " verified before the target is modified. The backup can keep running meanwhile."
        },
        footer = {
            "",
            "If the URI has no password, LOCKSTEP_TARGET_AUTH is used, then REDISCLI_AUTH.",
            "",
            "Exit codes (see also ${ROOT-COMMAND-NAME} --help):",
            "  0    restored",
            "  1    no such restore point, the target is not empty, or another failure",
            "  3    --salvage skipped data",
            "  130  interrupted",
            "",
            "Example:",
            "  ${ROOT-COMMAND-NAME} restore backup --until 2026-12-22T14:30:00Z --to redis://new:6379"
        })
public final class RestoreCommand implements Callable<Integer> {
    private static final List<String> TARGET_ONLY_OPTIONS = Stream.of(
                    KeySelectionOptions.NAMES,
                    List.of("--existing", "--rate", "--lose", "--salvage"),
                    LoadTargetOptions.NAMES,
                    List.of("--dry-run"))
            .flatMap(List::stream)
            .toList();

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

    @Parameters(paramLabel = "DIR", description = "The backup directory.")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Path folder;

    @Option(
            names = "--until",
            paramLabel = "TIME|NAME",
            description = "The point in time to restore: a timestamp with a time zone such as"
                    + " 2026-12-22T14:30:00Z, a Unix timestamp, a phrase such as '10 minutes ago', or the"
                    + " name of a restore point, or 'latest'. Default: the latest, unless the source has lost keys or the backup"
                    + " is stale.",
            converter = RestorePointArgument.Converter.class,
            order = 0)
    private RestorePointArgument until = RestorePointArgument.NONE;

    @Option(
            names = "--to",
            paramLabel = "URI",
            description = "The deployment to restore into, as a URI or HOST:PORT.",
            converter = DeploymentConverter.ForTarget.class,
            order = 1)
    private @Nullable Deployment to;

    @Option(
            names = "--into",
            paramLabel = "DIR",
            description = "Instead of --to, create this directory with one server data directory per shard.",
            order = 2)
    private @Nullable Path into;

    @Option(
            names = "--list",
            description = "List the restorable time ranges, key counts, sizes, gaps and detected key losses, and exit.",
            order = 2)
    private boolean list;

    @Mixin
    private final KeySelectionOptions keys = new KeySelectionOptions();

    @Option(
            names = "--expiry",
            paramLabel = "HOW",
            description = "How to restore TTLs. 'true' keeps the original expiry times, so keys that have since expired"
                    + " are skipped. 'as-then' gives each key the remaining TTL that it had at the restore point."
                    + " Default: true.",
            order = 9)
    private Expiry expiry = Expiry.TRUE;

    @Option(
            names = "--existing",
            paramLabel = "WHAT",
            description = "What to do if the target already has keys that the filters select: fail (restore nothing),"
                    + " keep (add only the missing"
                    + " keys), replace (first delete the keys that match the filters) or wipe (first empty the"
                    + " target). Default: fail.",
            order = 10)
    private Existing existing = Existing.FAIL;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Maximum write rate: keys and commands per second, such as 5000, or bytes per second, such"
                    + " as 20M. Default: no limit.",
            converter = Rate.Converter.class,
            order = 11)
    private Rate rate = Rate.NONE;

    @Option(
            names = "--lose",
            paramLabel = "WHAT",
            split = ",",
            description = "Features to drop if the target does not support them, such as field-expiry (hash field"
                    + " TTLs). See sync --help for the list.",
            order = 12)
    private String[] droppedFeatures = {};

    @Option(
            names = "--salvage",
            description = "If the restore point is missing or corrupt, restore as much of each shard as possible."
                    + " Default: restore nothing.",
            order = 13)
    private boolean salvage;

    @Mixin
    private final LoadTargetOptions loadOptions = new LoadTargetOptions();

    @Option(names = "--dry-run", description = "Check the backup and the target without changing any data.", order = 14)
    private boolean dryRun;

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(15, "Print one JSON object.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        LoadProgress progress = new LoadProgress(output, Duration.ofSeconds(1));
        if (list) {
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
                throw common.usageError(
                        "Specify either --to URI or --into DIR, or use --list to see the restore points");
            }
            output.result(facts, facts::print);
            LoadFacts load = facts.load();
            if (!facts.leftOut().isEmpty()) {
                return ExitCode.FINDINGS;
            }
            return load == null ? ExitCode.OK : load.exitCode();
        });
    }

    private int list(Output output) {
        common.rejectOptions(List.of("--until", "--to", "--into", "--expiry"), "--list");
        common.rejectOptions(TARGET_ONLY_OPTIONS, "--list");
        BackupList facts = BackupList.of(BackupListing.of(folder));
        output.result(facts, stdout -> facts.print(stdout, folder));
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
        common.rejectOptions(TARGET_ONLY_OPTIONS, "--into, which exports the backup as is; use --to instead");
        if (expiry == Expiry.AS_THEN) {
            throw common.usageError(
                    "--expiry as-then cannot be used with --into, which keeps the original expiry times;"
                            + " use --to instead");
        }
        Restore restore = until.resolve(folder, /* salvage= */ false);
        return RestoreFacts.of(restore, null, restore.into(folders, progress));
    }
}
