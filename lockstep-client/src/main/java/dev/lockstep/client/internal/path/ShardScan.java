package dev.lockstep.client.internal.path;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.internal.call.CommandPart;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.route.ShardRoute;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * One step of a SCAN over a Redis Cluster, which visits the shards in the order of their names. The application's cursor is
 * {@code name-cursor}: a shard's name, and that shard's own cursor.
 *
 * @param shard the shard of this step
 * @param shards all shards, sorted by name
 * @param cursor the shard's own cursor
 */
record ShardScan(ShardRoute shard, List<ShardRoute> shards, String cursor) {

    private static final String ZERO_CURSOR = "0";

    /** @throws NotSentException if the cursor names no present shard */
    static ShardScan fromCursor(String cursor, List<ShardRoute> all) {
        List<ShardRoute> shards = new ArrayList<>(all);
        shards.sort(Comparator.comparing(ShardRoute::name));
        int dash = cursor.lastIndexOf('-');
        if (dash < 0 && cursor.equals(ZERO_CURSOR)) {
            return new ShardScan(shards.getFirst(), shards, ZERO_CURSOR);
        }
        for (ShardRoute shard : shards) {
            if (dash > 0 && shard.name().equals(cursor.substring(0, dash))) {
                return new ShardScan(shard, shards, cursor.substring(dash + 1));
            }
        }
        throw new NotSentException("SCAN was not sent: its cursor " + cursor
                + " does not belong to any shard in this cluster. Use the cursor returned by the previous SCAN, or"
                + " restart with cursor 0");
    }

    String description() {
        return "shard " + shard.name();
    }

    /** The SCAN command with the shard's own cursor. */
    EncodedRequest request(List<ByteBuffer> arguments) {
        List<ByteBuffer> shardArguments = new ArrayList<>(arguments);
        shardArguments.set(0, ByteBuffer.wrap(cursor.getBytes(StandardCharsets.US_ASCII)));
        return EncodedRequest.of(CommandType.SCAN, shardArguments);
    }

    /** Replays the shard's reply with the cursor of the whole iteration. */
    void writeReply(CommandPart step, CommandOutput<?, ?, ?> target) {
        ByteBuffer replyCursor = step.reply().strings().getFirst();
        String shardCursor = replyCursor == null
                ? ZERO_CURSOR
                : StandardCharsets.US_ASCII.decode(replyCursor.duplicate()).toString();
        step.reply().withFirst(nextClusterCursor(shardCursor)).replay(target);
    }

    private String nextClusterCursor(String shardCursor) {
        if (!shardCursor.equals(ZERO_CURSOR)) {
            return shard.name() + "-" + shardCursor;
        }
        int nextShardIndex = shards.indexOf(shard) + 1;
        return nextShardIndex < shards.size() ? shards.get(nextShardIndex).name() + "-" + ZERO_CURSOR : ZERO_CURSOR;
    }
}
