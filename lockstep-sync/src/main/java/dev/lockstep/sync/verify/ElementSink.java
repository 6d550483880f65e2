package dev.lockstep.sync.verify;

/**
 * Takes the elements of a key as they are read. An element is a name and a body, both as hashes: field and value, member and
 * score, position and bytes. Not thread-safe.
 */
interface ElementSink {

    ElementSink NONE = (part, nameHigh, nameLow, bodyHigh, bodyLow) -> {};

    /** An element whose name is the hash {@code (nameHigh, nameLow)}; a position is {@code (0, position)}. */
    void add(Part part, long nameHigh, long nameLow, long bodyHigh, long bodyLow);

    /** Sets the delivery count of the stream's pending entry that was added last. */
    default void setDeliveryCount(long count) {}
}
