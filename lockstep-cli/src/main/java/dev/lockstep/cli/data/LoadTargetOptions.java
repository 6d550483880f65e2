package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.CommonOptions;
import dev.lockstep.sync.Load;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options for loading RDB or AOF files into a deployment, shared by {@code restore} and {@code sync --from file:PATH}. */
final class LoadTargetOptions {

    @Option(
            names = "--allow-eviction",
            description = "Accept a target that evicts keys while files are loaded. Default: that fails the load.",
            order = 13)
    private boolean allowEviction;

    @Option(
            names = "--ignore-target-memory",
            description =
                    "Load files even if they will not fit into the target's maxmemory, and do not stop before it is full.",
            order = 13)
    private boolean ignoreTargetMemory;

    @Option(
            names = "--require-fit",
            description = "Refuse files that may not fit into the target's maxmemory. Default: warn, and load them.",
            order = 13)
    private boolean requireFit;

    @Option(
            names = "--kept-keys",
            paramLabel = "FILE",
            description =
                    "With --existing keep: list each key that is not loaded because the target has it, with its type.",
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
        if (requireFit && ignoreTargetMemory) {
            throw common.usageError("--require-fit cannot go with --ignore-target-memory. Choose one of them");
        }
        Path path = keptKeysFile;
        if (path != null && !keepExisting) {
            throw common.usageError(
                    "--kept-keys lists what --existing keep leaves alone. Add that option, or leave this one out");
        }
        try (KeptKeysFile file = path == null ? null : common.validate(() -> new KeptKeysFile(path))) {
            if (file != null) {
                progress.onKept(file::add);
            }
            Load configured = load.allowEviction(allowEviction)
                    .ignoreTargetMemory(ignoreTargetMemory)
                    .requireFit(requireFit)
                    .listener(progress);
            return LoadFacts.of(dryRun ? configured.check() : configured.run(), target, dryRun, progress);
        }
    }
}
