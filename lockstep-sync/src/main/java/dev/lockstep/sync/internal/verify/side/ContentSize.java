package dev.lockstep.sync.internal.verify.side;

/**
 * The size of a value, from which a comparison derives the pages in which it reads that value.
 *
 * @param bytes its approximate memory usage in the server
 * @param guessed whether the bytes are a guess, because the server did not report them
 */
public record ContentSize(long elements, long bytes, boolean guessed) {

    public static final ContentSize NONE = new ContentSize(0, 0, false);

    /** The size of one reply, unless a single element is larger. */
    public static final int PAGE_BYTES = 256 << 10;

    /** A value up to this size is read with one command. */
    private static final int SMALL_BYTES = 64 << 10;

    private static final int MAX_ELEMENTS_PER_PAGE = 5_000;

    /** The assumed size of an element if the server does not report sizes. The first page then has few elements. */
    private static final long GUESSED_ELEMENT_BYTES = 4 << 10;

    /** What an element takes beside its bytes. */
    public static final long ELEMENT_OVERHEAD_BYTES = 64;

    /** @param bytes 0 if the server did not report them */
    public static ContentSize of(long elements, long bytes) {
        return new ContentSize(elements, bytes > 0 ? bytes : Math.max(1, elements) * GUESSED_ELEMENT_BYTES, bytes <= 0);
    }

    /** Replaces a guess by what the elements that were read suggest. */
    public ContentSize afterReading(long elementsRead, long bytesRead) {
        return guessed && elementsRead > 0
                ? of(elements, elements * (ELEMENT_OVERHEAD_BYTES + bytesRead / elementsRead))
                : this;
    }

    public boolean isSmall() {
        return bytes <= SMALL_BYTES;
    }

    public long elementsPerPage() {
        long bytesPerElement = Math.max(1, bytes / Math.max(1, elements));
        return Math.clamp(PAGE_BYTES / bytesPerElement, 1, MAX_ELEMENTS_PER_PAGE);
    }

    /** How many pages it takes to read on from this element, and to see the end. */
    public long pagesFrom(long element) {
        return guessed ? 1 : 1 + Math.max(0, elements - element) / elementsPerPage();
    }

    /** The estimated size of a reply of so many pages. */
    public long bytesOf(int pages) {
        return Math.min(bytes, pages * Math.max(PAGE_BYTES, bytes / Math.max(1, elements)));
    }
}
