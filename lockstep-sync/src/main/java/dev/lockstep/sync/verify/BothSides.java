package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.HashKey;
import dev.lockstep.sync.internal.key.KeyMap;
import dev.lockstep.sync.internal.server.Distance;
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
 * Reads the same keys of one database on both sides at the same time. It takes the source's names. Thread-safe.
 *
 * @param merged the source's other databases that become the same database at the target
 */
record BothSides(SideReader source, List<SideReader> merged, SideReader target, KeyMap map, ExecutorService threads) {

    /** A pair of results, from the source and from the target. */
    record Both<T>(T source, T target) {}

    List<Both<KeyState>> states(List<byte[]> keys) throws InterruptedException {
        List<Both<KeyState>> states = join(
                threads.submit(() -> target.states(keys.stream().map(map::name).toList())), source.states(keys));
        if (!merged.isEmpty()) {
            List<Integer> absent = IntStream.range(0, keys.size())
                    .filter(i -> states.get(i).source().isAbsent())
                    .boxed()
                    .toList();
            Set<ByteBuffer> nowhere = new HashSet<>();
            missingInMerged(absent.stream().map(keys::get).toList()).forEach(key -> nowhere.add(ByteBuffer.wrap(key)));
            for (int i : absent) {
                if (!nowhere.contains(ByteBuffer.wrap(keys.get(i)))) { // the target's key belongs to another database
                    states.set(
                            i, new Both<>(states.get(i).source(), states.get(i).source()));
                }
            }
        }
        return states;
    }

    /** The distance of the farther side. */
    Distance distance() {
        return source.distance().max(target.distance());
    }

    /** The keys that the source does not have. */
    List<byte[]> missingAtSource(List<byte[]> keys) throws InterruptedException {
        return missingInMerged(source.missing(keys));
    }

    private List<byte[]> missingInMerged(List<byte[]> keys) throws InterruptedException {
        List<byte[]> missing = keys;
        for (SideReader other : merged) {
            missing = other.missing(missing);
        }
        return missing;
    }

    /** Reads one key, and passes its elements to the sink that {@code sinks} makes for each side. */
    <E extends ElementSink> Both<KeyReading<E>> read(byte[] key, Function<HashKey, E> sinks)
            throws InterruptedException {
        return BothSides.<KeyReading<E>>join(
                        threads.submit(() -> target.read(List.of(map.name(key)), sinks)),
                        source.read(List.of(key), sinks))
                .get(0);
    }

    private static <T> List<Both<T>> join(Future<List<T>> atTarget, List<T> atSource) throws InterruptedException {
        List<T> other = Background.join(atTarget);
        List<Both<T>> both = new ArrayList<>(atSource.size());
        for (int i = 0; i < atSource.size(); i++) {
            both.add(new Both<>(atSource.get(i), other.get(i)));
        }
        return both;
    }
}
