package dev.lockstep.sync;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One of several processes that share the work on a cluster.
 *
 * @param index from 0 to {@code count - 1}, as the ordinals of a Kubernetes StatefulSet
 * @param count from 1 to {@link #MOST}
 */
public record Member(int index, int count) {

    /** The maximum number of members. */
    public static final int MOST = 1_000;

    /** A process that does all the work. */
    public static final Member ONLY = new Member(0, 1);

    private static final Pattern TEXT_PATTERN = Pattern.compile("\\s*(\\d{1,9})\\s*/\\s*(\\d{1,9})\\s*");

    /** @throws IllegalArgumentException if a number is out of its range */
    public Member {
        if (count < 1 || count > MOST) {
            throw new IllegalArgumentException(
                    "Invalid number of sync processes (members): " + count + "; expected 1 to " + MOST);
        }
        if (index < 0 || index >= count) {
            throw new IllegalArgumentException("Invalid member " + index + "/" + count
                    + ": members are numbered from 0, so the last one is " + (count - 1) + "/" + count);
        }
    }

    /**
     * Reads what {@link #toString()} wrote.
     *
     * @throws IllegalArgumentException if it is something else
     */
    public static Member parse(String text) {
        Matcher matcher = TEXT_PATTERN.matcher(text);
        if (!matcher.matches()) {
            throw new IllegalArgumentException("Invalid member '" + text + "': expected INDEX/COUNT, such as 0/3");
        }
        return new Member(Integer.parseInt(matcher.group(1)), Integer.parseInt(matcher.group(2)));
    }

    public boolean isOnly() {
        return count == 1;
    }

    /** Whether this member gets the given item when items 1, 2, 3 and so on are assigned round-robin. */
    public boolean owns(int number) {
        return Math.floorMod(number - 1, count) == index;
    }

    /** Such as {@code 0/3}. */
    @Override
    public String toString() {
        return index + "/" + count;
    }
}
