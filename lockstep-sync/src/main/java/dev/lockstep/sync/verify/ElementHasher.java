package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.HashKey;
import dev.lockstep.sync.internal.key.SipHash;
import java.nio.ByteBuffer;

/** Hashes the names and bodies of elements as they arrive, each in one or more pieces. Not thread-safe. */
final class ElementHasher {

    private final SipHash name;
    private final SipHash body;
    private final ElementSink elements;
    private boolean positioned;
    private long position;
    private long bytes;

    ElementHasher(HashKey key, ElementSink elements) {
        this.name = key.hash();
        this.body = key.hash();
        this.elements = elements;
    }

    ElementHasher name(ByteBuffer piece) {
        bytes += piece.remaining();
        name.add(piece.remaining());
        name.add(piece);
        return this;
    }

    /** The element's place, which is its whole name. */
    ElementHasher position(long place) {
        positioned = true;
        position = place;
        return this;
    }

    ElementHasher body(ByteBuffer piece) {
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

    void delivered(long times) {
        elements.delivered(times);
    }

    /** Completes the element, and passes it on. */
    void end(Part part) {
        if (!positioned) {
            name.finish();
        }
        body.finish();
        elements.add(part, positioned ? 0 : name.high(), positioned ? position : name.low(), body.high(), body.low());
        name.reset();
        body.reset();
        positioned = false;
    }
}
