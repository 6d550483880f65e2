package dev.lockstep.sync.internal.load;

import java.util.OptionalLong;

/**
 * The options of a load that a copy does not have.
 *
 * @param asOf a time in the past, if each key is to have as long to live as it had at that time
 * @param areOneSource whether servers whose files name slots are the shards of one backup
 */
public record LoadOptions(
        OptionalLong asOf, boolean areOneSource, boolean salvages, boolean allowsEviction, boolean ignoresMemory) {

    public LoadOptions withSalvage(boolean salvage) {
        return new LoadOptions(asOf, areOneSource, salvage, allowsEviction, ignoresMemory);
    }

    public LoadOptions withEviction(boolean allow) {
        return new LoadOptions(asOf, areOneSource, salvages, allow, ignoresMemory);
    }

    public LoadOptions ignoringMemory(boolean ignore) {
        return new LoadOptions(asOf, areOneSource, salvages, allowsEviction, ignore);
    }
}
