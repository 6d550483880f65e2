package dev.lockstep.sync;

/**
 * A key that exists both in the loaded files and in the target, and that {@link Existing#KEEP} leaves unchanged.
 *
 * @param database the database in the target
 * @param name the name in the target, with {@code \xHH} for a backslash and for each unprintable byte
 * @param type the target's reply to TYPE, but {@code counter} for a string that holds an integer, and {@code unknown} if the target does
 *     not report it
 */
public record KeptKey(int database, String name, String type) {

    /** False for strings and counters. */
    public boolean isCollection() {
        return !type.equals("string") && !type.equals("counter");
    }
}
