package dev.lockstep.sync.verify;

/**
 * The size of a value, as far as the server reports it.
 *
 * @param bytes what it takes in the server's memory, roughly
 */
record Size(long elements, long bytes) {

    /** The size of one reply, unless a single element is larger. */
    static final int PAGE_BYTES = 256 << 10;

    /** A value up to this size is read with one command. */
    private static final int SMALL_BYTES = 64 << 10;

    private static final int MOST_PER_PAGE = 5_000;

    boolean isSmall() {
        return bytes <= SMALL_BYTES;
    }

    /** How many elements are a page. */
    long page() {
        long each = Math.max(1, bytes / Math.max(1, elements));
        return Math.max(1, Math.min(MOST_PER_PAGE, PAGE_BYTES / each));
    }

    long expectedBytes() {
        return Math.min(bytes, PAGE_BYTES);
    }
}
