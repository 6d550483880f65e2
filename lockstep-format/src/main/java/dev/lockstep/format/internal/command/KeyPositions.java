package dev.lockstep.format.internal.command;

/** Where a command has its keys among its arguments. Argument 0 is the command name. */
public enum KeyPositions {
    NONE,
    FIRST,
    SECOND,
    FIRST_TWO,
    ALL,
    ALL_BUT_FIRST,
    /** {@code key value [key value …]}. */
    EVERY_OTHER,
    /** {@code numkeys key value [key value …] [options]}. */
    COUNTED_PAIRS,
    /** {@code destination numkeys key [key …] [options]}. */
    DESTINATION_AND_COUNTED,
    /** {@code key … [STORE destination]}: the destination comes last. */
    SORT_AND_STORE,
    /** {@code key arg arg arg … [STORE|STOREDIST destination]}: the destination comes last. */
    RADIUS_AND_STORE;

    /**
     * Returns the argument indexes of the keys, in order.
     *
     * @throws IndexOutOfBoundsException if the command has too few arguments
     * @throws NumberFormatException if {@code numkeys} is not a number
     */
    public int[] indexesIn(RespCommand args) {
        int argCount = args.argCount();
        return switch (this) {
            case NONE -> new int[0];
            case FIRST -> range(1, 1, 1, argCount);
            case SECOND -> range(2, 1, 1, argCount);
            case FIRST_TWO -> range(1, 2, 1, argCount);
            case ALL -> range(1, argCount - 1L, 1, argCount);
            case ALL_BUT_FIRST -> range(2, argCount - 2L, 1, argCount);
            case EVERY_OTHER -> range(1, argCount / 2, 2, argCount);
            case COUNTED_PAIRS -> range(2, args.number(1), 2, argCount);
            case DESTINATION_AND_COUNTED -> {
                int[] operands = range(3, args.number(2), 1, argCount);
                int[] indexes = new int[operands.length + 1];
                indexes[0] = 1;
                System.arraycopy(operands, 0, indexes, 1, operands.length);
                yield indexes;
            }
            case SORT_AND_STORE -> sourceAndDestination(lastStoreOfSort(args));
            case RADIUS_AND_STORE -> sourceAndDestination(lastStoreOfRadius(args));
        };
    }

    /** As {@link #indexesIn}, but empty for a malformed command, which {@link EffectDecision} reports later. */
    public int[] indexesOrEmpty(RespCommand args) {
        try {
            return indexesIn(args);
        } catch (IndexOutOfBoundsException | NumberFormatException e) {
            return new int[0];
        }
    }

    /** Picks the destination key from the result of {@link #indexesIn}, for a command that has one. */
    public int destinationIndex(int[] indexes) {
        return this == SORT_AND_STORE || this == RADIUS_AND_STORE ? indexes[indexes.length - 1] : indexes[0];
    }

    /** Returns {@code keyCount} argument indexes, starting at {@code from} and {@code step} apart. */
    private static int[] range(int from, long keyCount, int step, int argCount) {
        if (keyCount < 1 || from + (keyCount - 1) * step >= argCount || keyCount > argCount) {
            throw new IndexOutOfBoundsException("Invalid key count " + keyCount + " for argc=" + argCount);
        }
        int[] indexes = new int[(int) keyCount];
        for (int i = 0; i < indexes.length; i++) {
            indexes[i] = from + i * step;
        }
        return indexes;
    }

    private static int[] sourceAndDestination(int destination) {
        return destination < 0 ? new int[] {1} : new int[] {1, destination};
    }

    private static int lastStoreOfSort(RespCommand args) {
        int store = -1;
        for (int i = 2; i < args.argCount(); i++) {
            if (args.argEquals(i, "LIMIT")) {
                i += 2;
            } else if (args.argEquals(i, "GET") || args.argEquals(i, "BY")) {
                i++;
            } else if (args.argEquals(i, "STORE")) {
                store = ++i;
            }
        }
        return requireInBounds(store, args);
    }

    private static int lastStoreOfRadius(RespCommand args) {
        int store = -1;
        for (int i = 5; i < args.argCount(); i++) {
            if (args.argEquals(i, "STORE") || args.argEquals(i, "STOREDIST")) {
                store = ++i;
            }
        }
        return requireInBounds(store, args);
    }

    private static int requireInBounds(int index, RespCommand args) {
        if (index >= args.argCount()) {
            throw new IndexOutOfBoundsException("Expected a key after STORE");
        }
        return index;
    }
}
