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
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.sync.verify.VerifyResult;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code lockstep verify}: compares two deployments, or checks the integrity of a backup. A "moment" is a restore point, and a gap is a
 * period without one. The records named {@code ...Facts} are results that print as text or as JSON.
 */
@Command(
        name = "verify",
        modelTransformer = DeploymentPair.NotRequired.class,
        description = {
            "Compares two deployments, and names every key that differs. Or checks a backup.",
            "The two may be of different kinds, such as a single server and a Redis Cluster. It compares in both"
                    + " directions: values, types, expiry, streams with their groups, and functions. It says in what a key"
                    + " differs, but never shows a value. It only reads.",
            "Applications may write to both sides meanwhile: a key that differs is checked again until the difference"
                    + " stays.",
            "With a FOLDER it reads every value and command of a backup, or of the files of servers, and needs no server."
        },
        footer = {
            "",
            "If a URI has no password, that of LOCKSTEP_SOURCE_AUTH or LOCKSTEP_TARGET_AUTH is used, or else that of"
                    + " REDISCLI_AUTH. For sentinels these are LOCKSTEP_SOURCE_SENTINEL_AUTH,"
                    + " LOCKSTEP_TARGET_SENTINEL_AUTH and REDIS_SENTINEL_PASSWORD. To compare a replica, give its own address as redis://.",
            "",
            "For the forms of a URI see: ${ROOT-COMMAND-NAME} status --help",
            "",
            "Exit codes, besides those in ${ROOT-COMMAND-NAME} --help:",
            "  0    equal, or the FOLDER is sound",
            "  1    a key kept changing, or --fail-on-empty found no key to compare",
            "  3    different, or the FOLDER has damage, a gap or no moment",
            "",
            "Examples:",
            "  ${ROOT-COMMAND-NAME} verify /var/backups/redis",
            "  ${ROOT-COMMAND-NAME} verify --from redis://old:6379 --to redis-cluster://new:7000"
        })
public final class VerifyCommand implements Callable<Integer> {
    private static final List<String> COMPARISON_OPTIONS = List.of(
            "--from",
            "--to",
            "--include",
            "--exclude",
            "--databases",
            "--map-database",
            "--map-prefix",
            "--copy-name",
            "--member",
            "--rate",
            "--patience",
            "--name",
            "--fail-on-empty",
            "--lose");

    @Parameters(paramLabel = "FOLDER", arity = "0..1", description = "A backup, or the files of servers, to check.")
    private @Nullable Path folder;

    @Option(
            names = "--deep",
            description =
                    "With a FOLDER: also restore it into the empty deployment --to, and count the keys that differ from the running"
                            + " deployment --from. The restored data stays in --to.",
            order = 2)
    private boolean deep;

    @Option(
            names = "--max-age",
            paramLabel = "TIME",
            description =
                    "With the FOLDER of a backup, for monitoring: exit with 3 if its latest moment cannot be restored or is older than this,"
                            + " or if its source no longer gets the application's writes. Otherwise exit with 0, even if there are earlier gaps.",
            order = 2)
    private @Nullable Duration maxAge;

    @Mixin
    private final DeploymentPair deployments = new DeploymentPair();

    @Mixin
    private final KeySelectionOptions keys = new KeySelectionOptions();

    @Option(
            names = "--member",
            paramLabel = "I/N",
            description = "Compare only share I of N, from 0/N on. The N runs together compare each key once.",
            order = 6)
    private Member member = Member.ONLY;

    @Option(
            names = "--rate",
            paramLabel = "N",
            description = "Number of keys to read per second at most. Default: no limit.",
            order = 6)
    private @Nullable Long rate;

    @Option(
            names = "--patience",
            paramLabel = "TIME",
            description =
                    "How long a key may take until both sides agree on it. Give 5 times as long as the target may lag."
                            + " Default: 10s.",
            order = 7)
    private @Nullable Duration settleTimeout;

    @Option(
            names = "--name",
            paramLabel = "N",
            description = "Maximum number of keys to list. All are counted. Default: 100.",
            order = 8)
    private @Nullable Integer maxListedKeys;

    @Option(
            names = "--fail-on-empty",
            description =
                    "End with exit code 1 if there was no key to compare, for example because of a wrong pattern.",
            order = 9)
    private boolean failOnEmpty;

    @Option(
            names = "--lose",
            paramLabel = "WHAT",
            split = ",",
            description =
                    "The value of --lose that sync was given. With field-expiry, the expiry times of hash fields are not compared.",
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
            throw common.usageError("Expected a folder. Give URIs with --from and --to");
        }
        return StopSignal.run(ExitCode.INTERRUPTED, () -> verifyFolder(files, output));
    }

    private ExitCode verifyFolder(Path files, Output output) throws InterruptedException {
        LoadProgress progress = new LoadProgress(output, Duration.ofSeconds(1));
        if (deep) {
            return restoreAndCompare(files, progress, output);
        }
        common.rejectOptions(COMPARISON_OPTIONS, "a FOLDER without --deep");
        return reportFolder(files, readFolder(files, progress), /* compared= */ null, progress, output);
    }

    private ExitCode restoreAndCompare(Path files, LoadProgress progress, Output output) throws InterruptedException {
        Verify verify = common.validate(this::configureVerify);
        Load load = common.validate(() -> Load.from(files)
                .to(deployments.to())
                .with(settings -> keys.applyTo(settings).lose(droppedFeatures)));
        FolderCheck check = readFolder(files, progress);
        boolean isRestorable = check.files().verdict().compareTo(FileCheck.Verdict.GAPS) <= 0;
        VerifyFacts compared = null;
        if (isRestorable) {
            load.listener(progress).run();
            compared = VerifyFacts.of(deployments, keys, member, compare(verify, output));
        }
        return reportFolder(files, check, compared, progress, output);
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
            common.rejectOptions(List.of("--deep", "--max-age"), "two deployments; name a FOLDER too");
        } else {
            common.rejectOptions(List.of("--fail-on-empty", "--member"), "a FOLDER");
        }
        for (String option : List.of("--from", "--to")) {
            if (!common.isGiven(option)) {
                throw common.usageError("Missing required option: '" + option + "=URI'");
            }
        }
        Verify verify = keys.applyTo(Verify.between(deployments.from(), deployments.to()))
                .lose(droppedFeatures)
                .member(member);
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
            case EQUAL -> failOnEmpty && result.keys() == 0 ? ExitCode.FAILURE : ExitCode.OK;
            case DIFFERENT -> ExitCode.FINDINGS;
            case UNSETTLED -> ExitCode.FAILURE;
        };
    }
}
