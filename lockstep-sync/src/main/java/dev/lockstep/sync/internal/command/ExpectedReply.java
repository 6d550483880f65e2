package dev.lockstep.sync.internal.command;

/**
 * The reply that an equal target gives to a replicated command. A server replicates only commands that changed something, so a
 * reply that reports no change shows that the target differs. So does every error.
 */
public enum ExpectedReply {
    /** The reply proves nothing. This holds for removals, because the target may have expired the key itself. */
    ANY,
    /** Neither a null nor an empty array. */
    SOMETHING,
    /** If an integer, then above 0. */
    POSITIVE,
    /** An array of integers, one of them above 0. */
    SOME_POSITIVE,
    /** An array of integers, all of them above 0. */
    ALL_POSITIVE;

    /** Whether a target that is equal may answer with this integer. */
    public boolean allows(long integer) {
        return this != POSITIVE || integer > 0;
    }

    /** Whether a target that is equal may answer with a null. */
    public boolean allowsNull() {
        return this == ANY;
    }

    /** Whether a target that is equal may answer with an array of so many elements, so many of them integers above 0. */
    public boolean allowsArray(int elements, int positive) {
        return switch (this) {
            case ANY, POSITIVE -> true;
            case SOMETHING -> elements > 0;
            case SOME_POSITIVE -> positive > 0;
            case ALL_POSITIVE -> positive == elements && elements > 0;
        };
    }
}
