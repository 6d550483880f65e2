package dev.lockstep.watch.internal.alarm;

import dev.lockstep.topology.Message;
import java.io.IOException;

/** Thrown if a webhook or command did not accept an alarm message. The text contains no secrets. */
final class DeliveryException extends IOException implements Message.Carrier {

    /** Whether the receiver rejected this particular message, and so may accept another. */
    final boolean refused;

    /** The delay that the receiver has requested before the next attempt. */
    final long pauseMillis;

    private final Message reason;

    private DeliveryException(Message message, boolean refused, long pauseMillis) {
        super(message.toString());
        this.reason = message;
        this.refused = refused;
        this.pauseMillis = pauseMillis;
    }

    @Override
    public Message localizableMessage() {
        return reason;
    }

    static DeliveryException refused(Message message) {
        return new DeliveryException(message, true, 0);
    }

    /** The receiver is unreachable or overloaded, and would accept no other message either. */
    static DeliveryException unavailable(Message message, long pauseMillis) {
        return new DeliveryException(message, false, pauseMillis);
    }
}
