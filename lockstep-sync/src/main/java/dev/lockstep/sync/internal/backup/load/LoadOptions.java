package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.sync.internal.backup.memory.FitRequirement;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;

/**
 * The options that apply only to a load of RDB and AOF files, and not to a live copy.
 *
 * @param asOfMillis if present, each key gets the TTL that it had at this past epoch time
 * @param isSingleSource whether file sets that name their slots are the shards of one backup
 * @param salvages whether damaged files are loaded up to the damage
 * @param allowsEviction whether the target may evict keys during the load
 * @param ignoresMemory whether to continue although the data exceeds the target's {@code maxmemory}
 * @param fit when to refuse data that may exceed it
 * @param replaysInPlace whether commands are replayed under the final key names, where clients see them
 */
public record LoadOptions(
        OptionalLong asOfMillis,
        boolean isSingleSource,
        boolean salvages,
        boolean allowsEviction,
        boolean ignoresMemory,
        FitRequirement fit,
        boolean replaysInPlace) {

    public static LoadOptions forBackup(OptionalLong asOfMillis) {
        return strict(asOfMillis, /* isSingleSource= */ true);
    }

    /** The files under a single path may be the shards of one backup. */
    public static LoadOptions forPaths(List<Path> paths) {
        return strict(OptionalLong.empty(), paths.size() == 1);
    }

    private static LoadOptions strict(OptionalLong asOfMillis, boolean isSingleSource) {
        return new LoadOptions(
                asOfMillis,
                isSingleSource,
                /* salvages= */ false,
                /* allowsEviction= */ false,
                /* ignoresMemory= */ false,
                FitRequirement.IF_DELETING,
                /* replaysInPlace= */ false);
    }

    public LoadOptions withSalvage(boolean salvage) {
        return new LoadOptions(asOfMillis, isSingleSource, salvage, allowsEviction, ignoresMemory, fit, replaysInPlace);
    }

    public LoadOptions withEviction(boolean allow) {
        return new LoadOptions(asOfMillis, isSingleSource, salvages, allow, ignoresMemory, fit, replaysInPlace);
    }

    public LoadOptions ignoringMemory(boolean ignore) {
        return new LoadOptions(asOfMillis, isSingleSource, salvages, allowsEviction, ignore, fit, replaysInPlace);
    }

    public LoadOptions requiringFit(boolean require) {
        FitRequirement next = require ? FitRequirement.ALWAYS : FitRequirement.NEVER;
        return new LoadOptions(
                asOfMillis, isSingleSource, salvages, allowsEviction, ignoresMemory, next, replaysInPlace);
    }

    public LoadOptions replayingInPlace(boolean inPlace) {
        return new LoadOptions(asOfMillis, isSingleSource, salvages, allowsEviction, ignoresMemory, fit, inPlace);
    }
}
