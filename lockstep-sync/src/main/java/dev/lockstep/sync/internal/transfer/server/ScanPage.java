package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.topology.NodeAddress;
import java.util.List;

/**
 * One reply to {@code SCAN}.
 *
 * @param cursor from which the next page is asked for
 */
public record ScanPage(String cursor, List<byte[]> keys) {

    /** The cursor of the first page. */
    public static final String START = "0";

    /** @throws OperatorNeededException if the reply has no cursor */
    public static ScanPage of(Reply reply, NodeAddress node) {
        List<Reply> parts = reply.elements();
        String cursor = parts.size() == 2 ? parts.get(0).string() : null;
        if (cursor == null) {
            throw new OperatorNeededException("Unexpected reply to SCAN from " + node
                    + ": expected a cursor and a list of keys. Check that it is a Redis or Valkey server");
        }
        return new ScanPage(cursor, parts.get(1).bulks());
    }

    public boolean isLast() {
        return cursor.equals(START);
    }
}
