package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;

/**
 * A command keyword that sends INFO but presents itself to Lettuce as PING. It identifies the server after a Pub/Sub connection has
 * reconnected. The server has no subscriptions at that point, but Lettuce still considers the connection subscribed, and with RESP2 rejects
 * nearly every command name except PING.
 */
record InfoBeforeSubscribing() implements ProtocolKeyword {

    @Override
    public byte[] getBytes() {
        return CommandType.INFO.getBytes();
    }

    @Override
    public String toString() {
        return "PING";
    }
}
