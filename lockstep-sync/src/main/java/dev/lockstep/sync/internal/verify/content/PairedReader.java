package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.side.BackgroundTasks;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.IntStream;

/**
 * Reads the same keys of one database at the source and the target concurrently, for a comparison. Keys are given by their source names.
 * Thread-safe.
 *
 * @param merged the source's other databases that are mapped to the same database at the target
 */
public record PairedReader(
        SideReader source, List<SideReader> merged, SideReader target, KeyMapping map, ExecutorService threads) {

    public record Both<T>(T source, T target) {}

    public List<Both<KeyState>> readStates(List<byte[]> keys) throws InterruptedException {
        Future<List<KeyState>> atTarget = threads.submit(
                () -> target.readStates(keys.stream().map(map::targetName).toList()));
        List<Both<KeyState>> states = join(atTarget, source.readStates(keys));
        if (!merged.isEmpty()) {
            hideKeysOfMerged(keys, states);
        }
        return states;
    }

    /**
     * A key that this source database lacks may have reached the target from a merged database. It is then reported as absent on both
     * sides, so that it is no difference here.
     */
    private void hideKeysOfMerged(List<byte[]> keys, List<Both<KeyState>> states) throws InterruptedException {
        List<byte[]> absent = IntStream.range(0, keys.size())
                .filter(i -> states.get(i).source().isAbsent())
                .mapToObj(keys::get)
                .toList();
        Set<ByteBuffer> missingEverywhere = new HashSet<>();
        missingInMerged(absent).forEach(key -> missingEverywhere.add(ByteBuffer.wrap(key)));
        for (int i = 0; i < keys.size(); i++) {
            KeyState atSource = states.get(i).source();
            if (atSource.isAbsent() && !missingEverywhere.contains(ByteBuffer.wrap(keys.get(i)))) {
                states.set(i, new Both<>(atSource, atSource));
            }
        }
    }

    /** The keys that one reading does not show to be equal. */
    public List<byte[]> unequal(List<byte[]> keys) throws InterruptedException {
        List<Both<KeyState>> states = readStates(keys);
        return IntStream.range(0, keys.size())
                .filter(i ->
                        KeyState.mayDiffer(states.get(i).source(), states.get(i).target()))
                .mapToObj(keys::get)
                .toList();
    }

    /** The longer round-trip time of the two sides. */
    public RoundTripTime roundTripTime() {
        return source.roundTripTime().max(target.roundTripTime());
    }

    /** The keys that none of the merged databases has. */
    public List<byte[]> missingInMerged(List<byte[]> keys) throws InterruptedException {
        List<byte[]> missing = keys;
        for (SideReader other : merged) {
            missing = other.missing(missing);
        }
        return missing;
    }

    /** Reads one key, and passes its elements to the sink that {@code sinks} makes for each side. */
    public <E extends ElementSink> Both<KeyReadState<E>> read(byte[] key, Function<HashKey, E> sinks)
            throws InterruptedException {
        Future<List<KeyReadState<E>>> atTarget = threads.submit(() -> target.read(List.of(map.targetName(key)), sinks));
        return join(atTarget, source.read(List.of(key), sinks)).getFirst();
    }

    private static <T> List<Both<T>> join(Future<List<T>> atTarget, List<T> atSource) throws InterruptedException {
        List<T> other = BackgroundTasks.join(atTarget);
        List<Both<T>> both = new ArrayList<>(atSource.size());
        for (int i = 0; i < atSource.size(); i++) {
            both.add(new Both<>(atSource.get(i), other.get(i)));
        }
        return both;
    }
}
