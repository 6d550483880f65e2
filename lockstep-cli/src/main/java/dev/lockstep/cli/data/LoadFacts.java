package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.ExitCode;
import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.SizeConverter;
import dev.lockstep.sync.LoadResult;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;

/**
 * The result of loading RDB or AOF files into a deployment, as text and as JSON (see docs/json.md).
 *
 * @param loaded false for a dry run
 * @param damage the damaged parts that were left out
 * @param kept how many keys were skipped because the target already had them
 * @param memoryUnknown whether a dry run could not determine if the data fits into the target
 */
record LoadFacts(
        int schemaVersion,
        List<String> files,
        String target,
        boolean loaded,
        long bytes,
        long keys,
        long commands,
        long expired,
        long targetKeys,
        List<String> damage,
        List<String> warnings,
        long kept,
        boolean memoryUnknown) {

    static LoadFacts of(LoadResult result, Deployment target, boolean dryRun, LoadProgress progress) {
        return new LoadFacts(
                1,
                result.files().stream().map(Path::toString).toList(),
                target.toString(),
                !dryRun,
                result.bytes(),
                result.keys(),
                result.commands(),
                result.expired(),
                result.targetKeys(),
                result.damage(),
                result.warnings(),
                progress.keptKeys(),
                dryRun && progress.isMemoryUnknown());
    }

    ExitCode exitCode() {
        return damage.isEmpty() ? ExitCode.OK : ExitCode.FINDINGS;
    }

    void print(Output output) {
        files.forEach(file -> output.line("Read " + file));
        damage.forEach(place -> output.line("Left out: " + place + "."));
        String contents = String.format(
                Locale.ROOT,
                "%,d keys%s and %,d commands (%s)",
                keys,
                commands == 0 ? "" : " in snapshots",
                commands,
                SizeConverter.format(bytes));
        if (!loaded) {
            output.line("The files have " + contents
                    + (memoryUnknown
                            ? ". It is not known whether they fit into the target's memory; see the warning."
                            : ". Nothing that was checked stands in the way of a load."));
            return;
        }
        output.line(String.format(
                Locale.ROOT,
                "The files have %s. %s has %,d keys now%s.",
                contents,
                target,
                targetKeys,
                expired == 0 ? "" : String.format(Locale.ROOT, "; %,d had expired", expired)));
    }
}
