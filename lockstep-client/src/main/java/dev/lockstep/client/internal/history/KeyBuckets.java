package dev.lockstep.client.internal.history;

import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.KeyScope;
import dev.lockstep.client.internal.command.KeySpec;
import io.lettuce.core.protocol.RedisCommand;
import java.util.BitSet;
import java.util.stream.IntStream;

/**
 * The hash buckets of the keys that a command may read or change. Sessions track their writes by bucket, so that a write delays only
 * replica reads of the same bucket. The buckets are the same in every shard. Immutable.
 */
public final class KeyBuckets {

    /** The number of buckets, a power of two. Used as an index, this value stands for all keys. */
    static final int COUNT = 1024;

    public static final KeyBuckets ALL = new KeyBuckets(COUNT);

    private static final KeyBuckets NONE = new KeyBuckets();
    private static final KeyBuckets[] SINGLE =
            IntStream.range(0, COUNT).mapToObj(KeyBuckets::new).toArray(KeyBuckets[]::new);

    final int[] indexes;

    private KeyBuckets(int... indexes) {
        this.indexes = indexes;
    }

    /** For a command whose first argument is its only key. */
    public static KeyBuckets ofFirstKey(EncodedRequest request) {
        return SINGLE[indexOf(request.keyHash())];
    }

    public static KeyBuckets of(RedisCommand<?, ?, ?> command, EncodedRequest request) {
        return switch (KeyScope.of(command)) {
            case NONE -> NONE;
            case DECLARED -> ofDeclaredKeys(command, request);
            case ANY -> ALL;
        };
    }

    public static KeyBuckets ofDeclaredKeys(RedisCommand<?, ?, ?> command, EncodedRequest request) {
        BitSet indexes = new BitSet(COUNT);
        request.forEachKey(
                KeySpec.of(command.getType()),
                (bytes, from, length) -> indexes.set(indexOf(EncodedRequest.keyHash(bytes, from, length))));
        int[] sorted = new int[indexes.cardinality()];
        for (int i = 0; i < sorted.length; i++) {
            sorted[i] = indexes.nextSetBit(i == 0 ? 0 : sorted[i - 1] + 1);
        }
        return new KeyBuckets(sorted);
    }

    private static int indexOf(int keyHash) {
        return ((keyHash * 0x9E3779B9) >>> 16) & (COUNT - 1);
    }

    public boolean isAll() {
        return indexes.length == 1 && indexes[0] == COUNT;
    }
}
