package dev.lockstep.sync.internal.load;

import java.util.OptionalLong;

/**
 * How the files are loaded.
 *
 * @param then a time in the past, if each key is to have as long to live as it had at that time
 * @param areOneSource whether servers whose files name slots are the shards of one backup
 */
public record LoadOptions(Present present, OptionalLong then, boolean allowsEviction, boolean areOneSource) {

    /** What the caller does about the selected keys that the target has. */
    public enum Present {
        /** It has made sure that there are none. */
        NONE,
        /** It removes them between the check and the load. */
        REMOVED,
        /** It flushes all databases then. */
        FLUSHED,
        /** Nothing: they stay as they are, and applications may write them. */
        KEPT
    }
}
