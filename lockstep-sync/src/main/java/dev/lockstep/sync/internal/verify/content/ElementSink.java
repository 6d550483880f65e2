package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.verify.Part;

/** Takes the elements of a key as they are read, each as the 128-bit hashes of its name and its body. Not thread-safe. */
public interface ElementSink {

    ElementSink NONE = (part, nameHigh, nameLow, bodyHigh, bodyLow) -> {};

    /** An element whose name is the hash {@code (nameHigh, nameLow)}; a position is {@code (0, position)}. */
    void add(Part part, long nameHigh, long nameLow, long bodyHigh, long bodyLow);

    /** Sets the delivery count of the stream's pending entry that was added last. */
    default void setDeliveryCount(long count) {}
}
