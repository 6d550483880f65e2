package dev.lockstep.sync.internal.transfer.server;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.topology.NodeAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One reply to {@code SCAN}.
 *
 * @param cursor from which the next page is asked for
 */
public record ScanPage(String cursor, List<byte[]> keys) {

    /** The cursor of the first page. */
    public static final String START = "0";

    /** @param match the pattern of the keys; null for all */
    public static RespCommand command(String cursor, int count, byte @Nullable [] match) {
        byte[] pageSize = ascii(Integer.toString(count));
        return match == null
                ? RespCommand.of(ascii("SCAN"), ascii(cursor), ascii("COUNT"), pageSize)
                : RespCommand.of(ascii("SCAN"), ascii(cursor), ascii("COUNT"), pageSize, ascii("MATCH"), match);
    }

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
