package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.StopSignal;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.FileCheck;
import dev.lockstep.sync.FolderCheck;
import dev.lockstep.sync.Load;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.Restore;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep verify}: compares two deployments, or checks the integrity of a backup. */
@Command(
        name = "verify",
        modelTransformer = DeploymentPair.NotRequired.class,
        description = {
            "Compares two deployments key by key, or checks a backup.",
            "Source and target can have different topologies, such as a single server and a Redis"
                    + " Cluster. Compares values, types, TTLs, streams with their consumer groups, and"
                    + " functions, in both directions. The comparison is read-only, and reports how keys"
                    + " differ without printing their values.",
            "Applications can keep writing to both sides: a key is reported only if it still"
                    + " differs after being rechecked.",
            "With DIR, checks a backup or a server's data files for corruption by reading them in full. No running"
                    + " server is needed."
        },
        footer = {
            "",
            "If a URI has no password, the password is read from the environment variable LOCKSTEP_SOURCE_AUTH or"
                    + " LOCKSTEP_TARGET_AUTH, falling back to REDISCLI_AUTH. Sentinel passwords are read from"
                    + " LOCKSTEP_SOURCE_SENTINEL_AUTH or LOCKSTEP_TARGET_SENTINEL_AUTH, falling back to"
                    + " REDIS_SENTINEL_PASSWORD. To compare a replica, pass its address as redis://HOST:PORT.",
            "",
            "For the URI syntax, see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Exit codes (see also ${ROOT-COMMAND-NAME} --help):",
            "  0    source and target are equal, or DIR is intact",
            "  1    a key kept changing or could not be compared, or no key was selected",
            "  3    the data differs, or DIR is corrupt, has a gap or has no restore point",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} verify /var/backups/redis",
            "  ${ROOT-COMMAND-NAME} verify --from redis://old:6379 --to redis-cluster://new:7000"
        })
public final class VerifyCommand implements Callable<Integer> {
    private static final List<String> COMPARISON_OPTIONS = Stream.of(
                    List.of("--from", "--to"),
                    KeySelectionOptions.NAMES,
                    List.of("--member", "--rate", "--patience", "--name", "--fail-on-empty", "--lose"))
            .flatMap(List::stream)
            .toList();

    @Parameters(paramLabel = "DIR", arity = "0..1", description = "A backup or server data directory to check.")
    private @Nullable Path folder;

    @Option(
            names = "--deep",
            description = "Also restore DIR into the empty deployment given by --to, and compare the result with the"
                    + " live deployment given by --from. The restored data is not deleted afterwards.",
            order = 2)
    private boolean deep;

    @Option(
            names = "--max-age",
            paramLabel = "TIME",
            description = "Exit with 3 if there is no restore point newer than TIME, the latest one is unusable, or the"
                    + " backed-up server is no longer in use. Earlier gaps in the backup are ignored.",
            order = 2)
    private @Nullable Duration maxAge;

    @Mixin
    private final DeploymentPair deployments = new DeploymentPair();

    @Mixin
    private final KeySelectionOptions keys = new KeySelectionOptions();

    @Option(
            names = "--member",
            paramLabel = "I/N",
            description = "Split the keys into N parts and compare only part I (0 to N-1). Run once for each I to"
                    + " compare all keys.",
            order = 6)
    private Member member = Member.ONLY;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Maximum keys read per second. Default: no limit.",
            order = 6)
    private @Nullable Long rate;

    @Option(
            names = "--patience",
            paramLabel = "TIME",
            description =
                    "How long to keep rechecking a key that differs or changes. If the target is fed neither by sync"
                            + " nor by REPLICAOF, set it to 20 times the maximum lag. Default: 10s.",
            order = 7)
    private @Nullable Duration settleTimeout;

    @Option(
            names = "--name",
            paramLabel = "N",
            description = "Maximum number of differing keys to list. All are counted. Default: 100.",
            order = 8)
    private @Nullable Integer maxListedKeys;

    @Option(
            names = "--fail-on-empty",
            negatable = true,
            description =
                    "Exit with 1 if there are no keys to compare. Default: only if the source has keys, but none is selected.",
            order = 9)
    private @Nullable Boolean failOnEmpty;

    @Option(
            names = "--lose",
            paramLabel = "WHAT",
            split = ",",
            description =
                    "Ignore metadata that sync was allowed to discard. Pass the same value as for sync --lose, such"
                            + " as field-expiry to ignore hash field TTLs.",
            order = 10)
    private String[] droppedFeatures = {};

    @Mixin
    private final CommonOptions common = CommonOptions.withJson(11, "Print one JSON object.");

    @Override
    public Integer call() throws Exception {
        Output output = common.output();
        Path files = folder;
        if (files == null) {
            Verify verify = common.validate(this::configureVerify);
            return StopSignal.run(ExitCode.INTERRUPTED, () -> run(verify, output));
        }
        // Reject a URI given as the folder. The message does not quote it, since it may contain a password.
        if (files.toString().matches("(?is)(redis|valkey)[a-z-]*:/.*")) {
            throw common.usageError("Expected a directory, but got a URI. To compare deployments, use --from and --to");
        }
        return StopSignal.run(ExitCode.INTERRUPTED, () -> verifyFolder(files, output));
    }

    private ExitCode verifyFolder(Path files, Output output) throws InterruptedException {
        LoadProgress progress = new LoadProgress(output, Duration.ofSeconds(1));
        if (deep) {
            return restoreAndCompare(files, progress, output);
        }
        common.rejectOptions(COMPARISON_OPTIONS, "a directory (DIR) unless --deep is set");
        return reportFolder(files, readFolder(files, progress), /* compared= */ null, progress, output);
    }

    private ExitCode restoreAndCompare(Path files, LoadProgress progress, Output output) throws InterruptedException {
        Verify verify = common.validate(this::configureVerify);
        Load load = common.validate(() -> withSelection(Load.from(files).to(deployments.to())));
        FolderCheck check = readFolder(files, progress);
        boolean isRestorable = check.files().verdict().compareTo(FileCheck.Verdict.GAPS) <= 0;
        VerifyFacts compared = null;
        if (isRestorable) {
            // The comparison is with the source as it is now, even if that has lost keys.
            if (check.files().backup().isPresent()) {
                load = withSelection(Restore.from(files).latestDespiteLoss().to(deployments.to()));
            }
            load.listener(progress).run();
            compared = VerifyFacts.of(deployments, keys, member, compare(verify, output));
        }
        return reportFolder(files, check, compared, progress, output);
    }

    private Load withSelection(Load load) {
        return load.with(settings -> keys.applyTo(settings).lose(droppedFeatures));
    }

    private ExitCode reportFolder(
            Path files, FolderCheck check, @Nullable VerifyFacts compared, LoadProgress progress, Output output) {
        FolderFacts.AgeCheck age = null;
        boolean passed;
        if (maxAge == null) {
            progress.warnIfStale(files);
            passed = check.files().verdict() == FileCheck.Verdict.SOUND;
        } else {
            Optional<Instant> latestRestorable = check.restores();
            age = FolderFacts.AgeCheck.of(latestRestorable, BackupState.staleReason(files), maxAge, Instant.now());
            passed = age.ok();
        }
        FolderFacts facts = FolderFacts.of(check.files(), compared, age);
        output.result(facts, facts::print);
        return passed ? ExitCode.OK : ExitCode.FINDINGS;
    }

    /**
     * Reads and checks the folder. With {@code --max-age}, which is for monitoring, an unreadable folder is reported as damage instead of
     * failing the command.
     */
    private FolderCheck readFolder(Path files, LoadProgress progress) throws InterruptedException {
        if (maxAge == null) {
            return FolderCheck.of(files, progress);
        }
        try {
            BackupState.of(files); // throws unless the folder is a backup, since only a backup has an age
            return FolderCheck.of(files, progress);
        } catch (SyncException e) {
            // A result with nothing read, no restore point, and the error as its only damage.
            return new FolderCheck(
                    new FileCheck(Optional.empty(), 0, 0, 0, List.of(String.valueOf(e.getMessage())), List.of()),
                    Optional.empty());
        }
    }

    private Verify configureVerify() {
        if (folder == null) {
            common.rejectOptionsRequiring(List.of("--deep", "--max-age"), "a backup directory (DIR)");
        } else {
            common.rejectOptions(List.of("--fail-on-empty", "--member"), "a directory");
        }
        for (String option : List.of("--from", "--to")) {
            if (!common.isGiven(option)) {
                throw common.usageError("Missing required option: '" + option + "=URI'");
            }
        }
        Verify verify = keys.applyTo(Verify.between(deployments.from(), deployments.to()))
                .lose(droppedFeatures)
                .member(member);
        verify = Boolean.FALSE.equals(failOnEmpty) ? verify.allowEmptySelection() : verify;
        verify = rate == null ? verify : verify.rate(rate);
        verify = maxListedKeys == null ? verify : verify.named(maxListedKeys);
        return settleTimeout == null ? verify : verify.patience(settleTimeout);
    }

    private static VerifyResult compare(Verify verify, Output output) throws InterruptedException {
        try (VerifyProgressLine line = new VerifyProgressLine(output)) {
            return verify.listener(line).run();
        }
    }

    private ExitCode run(Verify verify, Output output) throws InterruptedException {
        VerifyResult result = compare(verify, output);
        VerifyFacts facts = VerifyFacts.of(deployments, keys, member, result);
        output.result(facts, facts::print);
        return switch (result.verdict()) {
            case EQUAL -> Boolean.TRUE.equals(failOnEmpty) && result.keys() == 0 ? ExitCode.FAILURE : ExitCode.OK;
            case DIFFERENT -> ExitCode.FINDINGS;
            case UNSETTLED -> ExitCode.FAILURE;
        };
    }
}
