package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.protocol.ProtocolKeyword;
import java.nio.charset.StandardCharsets;

/**
 * Marker command types for the client's internal commands, such as health checks, so that latency metrics can exclude
 * them.
 */
@SuppressWarnings("deprecation") // every enum has a name()
public enum OwnQuestion implements ProtocolKeyword {
    /** Stands for any of the client's own commands to a node. This name is never sent. */
    OWN,
    /** Sent under this name, since Lettuce allows few other commands on a subscribed connection. */
    PING;

    @Override
    public byte[] getBytes() {
        return name().getBytes(StandardCharsets.US_ASCII);
    }
}
