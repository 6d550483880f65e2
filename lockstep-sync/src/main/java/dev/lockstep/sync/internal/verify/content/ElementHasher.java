package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.verify.Part;
import java.nio.ByteBuffer;

/**
 * Hashes the elements of a value as they arrive. {@code name(a).body(b).end(part)} hashes one element; both may come in several pieces.
 * Each piece is hashed with its length, so that "ab", "c" differs from "a", "bc". Not thread-safe.
 */
public final class ElementHasher {

    private final SipHash name;
    private final SipHash body;
    private final ElementSink sink;
    private boolean positioned;
    private long position;
    private long bytes;

    public ElementHasher(HashKey key, ElementSink sink) {
        this.name = key.newHasher();
        this.body = key.newHasher();
        this.sink = sink;
    }

    public ElementHasher name(ByteBuffer piece) {
        bytes += piece.remaining();
        name.add(piece.remaining());
        name.add(piece);
        return this;
    }

    /** Uses the element's position as its name. */
    public ElementHasher position(long index) {
        positioned = true;
        position = index;
        return this;
    }

    public ElementHasher body(ByteBuffer piece) {
        bytes += piece.remaining();
        body.add(piece.remaining());
        body.add(piece);
        return this;
    }

    ElementHasher body(long number) {
        body.add(number);
        return this;
    }

    /** How many bytes the names and bodies have had so far. */
    long bytes() {
        return bytes;
    }

    /** Passes on the delivery count of the stream's pending entry that was completed last. */
    void setDeliveryCount(long count) {
        sink.setDeliveryCount(count);
    }

    /** Completes an element of this part (such as the value, or a stream's groups), and passes its hashes to the sink. */
    public void end(Part part) {
        if (!positioned) {
            name.finish();
        }
        body.finish();
        sink.add(part, positioned ? 0 : name.high(), positioned ? position : name.low(), body.high(), body.low());
        name.reset();
        body.reset();
        positioned = false;
    }
}
