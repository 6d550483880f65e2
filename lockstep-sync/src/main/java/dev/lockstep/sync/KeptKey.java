package dev.lockstep.sync;

/**
 * A key that both the files and the target have, and that {@link Existing#KEEP} leaves as it is.
 *
 * @param database at the target
 * @param name at the target, with {@code \xHH} for a backslash and for each byte that is not printable
 * @param type as the target's TYPE says, but {@code counter} for a string that holds an integer, and {@code unknown} if the target does
 *     not say
 */
public record KeptKey(int database, String name, String type) {

    /** False for strings and counters. */
    public boolean isCollection() {
        return !type.equals("string") && !type.equals("counter");
    }
}
