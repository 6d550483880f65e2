package dev.lockstep.spring.cache;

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

    private static final int KEYS_OF_A_STEP = 1000;

    /** Slots may move for hours, and a caller may be waiting. */
    private static final int MOST_PASSES = 3;

    private final LockstepConnectionFactory factory;
    private final ScanArgs matching;
    private final IntConsumer removed;
    private ScanCursor cursor = ScanCursor.INITIAL;
    private List<String> layout = List.of();
    private int passes;

    /**
     * @param star the name in Redis of the cache's key {@code *}
     * @param removed learns how many entries each step has removed
     */
    ScanRemoval(LockstepConnectionFactory factory, byte[] star, IntConsumer removed) {
        this.factory = factory;
        this.matching = new ScanArgs().match(pattern(star)).limit(KEYS_OF_A_STEP);
        this.removed = removed;
    }

    /** Only the last star is a wildcard: a prefix such as {@code prices[eu]} means itself. */
    private static byte[] pattern(byte[] star) {
        int wildcard = star.length - 1;
        while (wildcard >= 0 && star[wildcard] != '*') {
            wildcard--;
        }
        ByteArrayOutputStream pattern = new ByteArrayOutputStream();
        for (int i = 0; i < star.length; i++) {
            if (i != wildcard && "*?[]\\".indexOf(star[i]) >= 0) {
                pattern.write('\\');
            }
            pattern.write(star[i]);
        }
        return pattern.toByteArray();
    }

    /** Makes one step; true if it was the last. After a failure the next call repeats that step only. */
    boolean step() {
        boolean first = cursor == ScanCursor.INITIAL;
        KeyScanCursor<byte[]> found;
        try {
            found = factory.lockstep().primary().bytes().sync().scan(cursor, matching);
        } catch (NotSentException e) {
            if (first || !hasAllPrimaries()) {
                throw e;
            }
            cursor = ScanCursor.INITIAL; // it was that of a former primary
            return false;
        }
        if (first) {
            layout = layout();
        }
        if (!found.getKeys().isEmpty()) {
            try (RedisConnection connection = factory.getConnection()) {
                connection.keyCommands().unlink(found.getKeys().toArray(byte[][]::new));
            }
            removed.accept(found.getKeys().size());
        }
        cursor = found.isFinished() ? ScanCursor.INITIAL : found;
        // A slot may have moved to a shard that was done, or a new primary may have brought entries back.
        return found.isFinished() && (layout.equals(layout()) || ++passes == MOST_PASSES);
    }

    private boolean hasAllPrimaries() {
        return factory.lockstep().topology().shards().stream()
                .map(Shard::primary)
                .allMatch(primary -> primary != null && primary.reachable());
    }

    private List<String> layout() {
        List<String> all = new ArrayList<>();
        for (Shard shard : factory.lockstep().topology().shards()) {
            Node primary = shard.primary();
            all.add(shard.slots() + " " + (primary == null ? null : primary.runId()));
        }
        return all;
    }
}
