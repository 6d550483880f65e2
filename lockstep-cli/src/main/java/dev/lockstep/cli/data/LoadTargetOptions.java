package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.sync.Load;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options for loading RDB or AOF files into a deployment, shared by {@code restore} and {@code sync --from file:PATH}. */
final class LoadTargetOptions {

    static final List<String> NAMES =
            List.of("--allow-eviction", "--ignore-target-memory", "--require-fit", "--in-place", "--kept-keys");

    @Option(
            names = "--allow-eviction",
            description = "Continue loading data even if the target evicts keys, which are then lost. Default: stop"
                    + " with an error.",
            order = 13)
    private boolean allowEviction;

    @Option(
            names = "--ignore-target-memory",
            description = "Skip the memory checks: load even if the data exceeds the target's maxmemory, and continue"
                    + " when the target is almost full.",
            order = 13)
    private boolean ignoreTargetMemory;

    @Option(
            names = "--require-fit",
            negatable = true,
            description =
                    "Refuse to load if the data might exceed the target's maxmemory. Default: refuse if the load deletes keys"
                            + " first, otherwise warn.",
            order = 13)
    private @Nullable Boolean requireFit;

    @Option(
            names = "--in-place",
            description = "Replay commands under the keys' own names. This needs less time and memory, but the target's"
                    + " clients see old data. Default: build keys under temporary names.",
            order = 13)
    private boolean inPlace;

    @Option(
            names = "--kept-keys",
            paramLabel = "FILE",
            description = "With --existing keep, write the name and type of each skipped key to this file.",
            order = 13)
    private @Nullable Path keptKeysFile;

    /** Runs the load with these options, or only checks it if {@code dryRun} is set, and returns a summary. */
    LoadFacts run(
            Load load,
            Deployment target,
            boolean keepExisting,
            boolean dryRun,
            LoadProgress progress,
            CommonOptions common)
            throws InterruptedException {
        if (inPlace && keepExisting) {
            throw common.usageError("--in-place cannot be used with --existing keep");
        }
        if (Boolean.TRUE.equals(requireFit) && ignoreTargetMemory) {
            throw common.usageError("--require-fit cannot be used with --ignore-target-memory");
        }
        Path path = keptKeysFile;
        if (path != null && !keepExisting) {
            throw common.usageError("--kept-keys requires --existing keep");
        }
        try (KeptKeysFile file = path == null ? null : common.validate(() -> new KeptKeysFile(path))) {
            if (file != null) {
                progress.onKept(file::add);
            }
            Load configured = (requireFit == null ? load : load.requireFit(requireFit))
                    .allowEviction(allowEviction)
                    .ignoreTargetMemory(ignoreTargetMemory)
                    .inPlace(inPlace)
                    .listener(progress);
            return LoadFacts.of(dryRun ? configured.check() : configured.run(), target, dryRun, progress);
        }
    }
}
