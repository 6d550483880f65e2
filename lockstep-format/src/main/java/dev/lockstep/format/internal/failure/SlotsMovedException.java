package dev.lockstep.format.internal.failure;

import dev.lockstep.topology.Message;

/** The source moved slots in a way that the copy cannot follow. A new full copy begins when no slot is moving. */
public final class SlotsMovedException extends RuntimeException implements Message.Carrier {

    private final Message message;

    public SlotsMovedException(String message) {
        this(Message.verbatim(message));
    }

    public SlotsMovedException(Message message) {
        super(message.toString());
        this.message = message;
    }

    @Override
    public Message localizableMessage() {
        return message;
    }
}
