package dev.lockstep.sync.verify;

/**
 * The size of a value, as far as the server reports it.
 *
 * @param bytes what it takes in the server's memory, roughly
 * @param guessed whether the server has not told the bytes
 */
record Size(long elements, long bytes, boolean guessed) {

    static final Size NONE = new Size(0, 0, false);

    /** The size of one reply, unless a single element is larger. */
    static final int PAGE_BYTES = 256 << 10;

    /** A value up to this size is read with one command. */
    private static final int SMALL_BYTES = 64 << 10;

    private static final int MOST_PER_PAGE = 5_000;

    /** The assumed size of an element if the server does not report sizes. The first page then has few elements. */
    private static final long GUESSED_ELEMENT = 4 << 10;

    /** What an element takes beside its bytes. */
    static final long ELEMENT_OVERHEAD = 64;

    /** @param bytes 0 if the server has not told them */
    static Size of(long elements, long bytes) {
        return new Size(elements, bytes > 0 ? bytes : Math.max(1, elements) * GUESSED_ELEMENT, bytes <= 0);
    }

    /** Replaces a guess by what the elements that were read suggest. */
    Size afterReading(long elementsRead, long bytesRead) {
        return guessed && elementsRead > 0
                ? of(elements, elements * (ELEMENT_OVERHEAD + bytesRead / elementsRead))
                : this;
    }

    boolean isSmall() {
        return bytes <= SMALL_BYTES;
    }

    /** How many elements are a page. */
    long page() {
        long each = Math.max(1, bytes / Math.max(1, elements));
        return Math.max(1, Math.min(MOST_PER_PAGE, PAGE_BYTES / each));
    }

    /** How many pages it takes to read on from this element, and to see the end. */
    long pagesFrom(long element) {
        return guessed ? 1 : 1 + Math.max(0, elements - element) / page();
    }

    /** The estimated size of a reply of so many pages. */
    long bytesOf(int pages) {
        return Math.min(bytes, pages * Math.max(PAGE_BYTES, bytes / Math.max(1, elements)));
    }
}
