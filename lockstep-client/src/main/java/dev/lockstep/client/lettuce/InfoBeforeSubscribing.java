package dev.lockstep.client.lettuce;

import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;

/**
 * The client's own INFO on a Pub/Sub connection that has reconnected. The server knows of no subscription yet, but Lettuce does, and so
 * allows little but PING with RESP2. It goes by the name.
 */
record InfoBeforeSubscribing() implements ProtocolKeyword {

    @Override
    @SuppressWarnings("deprecation") // abstract in Lettuce 6.3 and 6.4
    public String name() {
        return toString();
    }

    @Override
    public byte[] getBytes() {
        return CommandType.INFO.getBytes();
    }

    @Override
    public String toString() {
        return "PING";
    }
}
