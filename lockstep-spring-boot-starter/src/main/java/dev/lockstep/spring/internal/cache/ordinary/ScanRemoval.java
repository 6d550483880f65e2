package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.client.NotSentException;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import io.lettuce.core.KeyScanCursor;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanCursor;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import org.springframework.data.redis.connection.RedisConnection;

/** Removes the entries of a cache by SCAN and UNLINK, so that Redis serves others in between. For one thread at a time. */
final class ScanRemoval {

    private static final int SCAN_COUNT = 1000;

    /** The scan is repeated if the topology has changed during it, but not for ever: resharding may take hours while a caller waits. */
    private static final int MAX_PASSES = 3;

    private final LockstepConnectionFactory factory;
    private final ScanArgs scanArgs;
    private final IntConsumer onRemoved;
    private ScanCursor cursor = ScanCursor.INITIAL;
    private List<String> layoutAtPassStart = List.of();
    private int passes;

    /**
     * @param rawPattern the cache's key prefix followed by {@code *}, not escaped
     * @param onRemoved receives the number of entries that each step removed
     */
    ScanRemoval(LockstepConnectionFactory factory, byte[] rawPattern, IntConsumer onRemoved) {
        this.factory = factory;
        this.scanArgs = new ScanArgs().match(escapePrefix(rawPattern)).limit(SCAN_COUNT);
        this.onRemoved = onRemoved;
    }

    /** Only the last star is a wildcard: a prefix such as {@code prices[eu]} means itself. */
    private static byte[] escapePrefix(byte[] rawPattern) {
        int wildcard = rawPattern.length - 1;
        while (wildcard >= 0 && rawPattern[wildcard] != '*') {
            wildcard--;
        }
        ByteArrayOutputStream pattern = new ByteArrayOutputStream();
        for (int i = 0; i < rawPattern.length; i++) {
            if (i != wildcard && "*?[]\\".indexOf(rawPattern[i]) >= 0) {
                pattern.write('\\');
            }
            pattern.write(rawPattern[i]);
        }
        return pattern.toByteArray();
    }

    /** Deletes one page of the scan; true if it was the last. After a failure the next call repeats that step only. */
    @SuppressWarnings("ReferenceEquality")
    boolean step() {
        boolean first = cursor == ScanCursor.INITIAL;
        KeyScanCursor<byte[]> page;
        try {
            page = factory.client().primary().bytes().sync().scan(cursor, scanArgs);
        } catch (NotSentException e) {
            if (first || !factory.client().areAllPrimariesReachable()) {
                throw e;
            }
            cursor = ScanCursor.INITIAL; // the cursor belonged to a former primary
            return false;
        }
        if (first) {
            layoutAtPassStart = currentLayout();
        }
        byte[][] keys = page.getKeys().toArray(byte[][]::new);
        if (keys.length > 0) {
            try (RedisConnection connection = factory.getConnection()) {
                Long removed = connection.keyCommands().unlink(keys);
                onRemoved.accept(removed == null ? 0 : removed.intValue());
            }
        }
        cursor = page.isFinished() ? ScanCursor.INITIAL : page;
        // After a change of the layout, scan again: a slot may have moved to a shard that was already scanned, or a
        // new primary may have brought entries back.
        return page.isFinished() && (layoutAtPassStart.equals(currentLayout()) || ++passes == MAX_PASSES);
    }

    /** The slots and the primary's process of each shard. */
    private List<String> currentLayout() {
        List<String> all = new ArrayList<>();
        for (Shard shard : factory.lockstep().topology().shards()) {
            Node primary = shard.primary();
            all.add(shard.slots() + " " + (primary == null ? null : primary.runId()));
        }
        return all;
    }
}
