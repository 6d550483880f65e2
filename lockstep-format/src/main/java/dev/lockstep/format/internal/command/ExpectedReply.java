package dev.lockstep.format.internal.command;

/**
 * The reply that a target gives to a replicated command if its data equals the source's. A server replicates only commands that changed
 * something, so a reply that reports no change shows that the target differs. So does any error.
 */
public enum ExpectedReply {
    /** The reply proves nothing. This holds for removals, because the target may have expired the key itself. */
    ANY,
    /** Neither a null nor an empty array. */
    NON_EMPTY,
    /** If an integer, then above 0. */
    POSITIVE,
    /** An array of integers, one of them above 0. */
    SOME_POSITIVE,
    /** An array of integers, all of them above 0. */
    ALL_POSITIVE;

    public boolean allowsInteger(long integer) {
        return this != POSITIVE || integer > 0;
    }

    public boolean allowsNull() {
        return this == ANY;
    }

    /** @param positiveCount how many of the elements are integers above 0 */
    public boolean allowsArray(int elementCount, int positiveCount) {
        return switch (this) {
            case ANY, POSITIVE -> true;
            case NON_EMPTY -> elementCount > 0;
            case SOME_POSITIVE -> positiveCount > 0;
            case ALL_POSITIVE -> positiveCount == elementCount && elementCount > 0;
        };
    }
}
