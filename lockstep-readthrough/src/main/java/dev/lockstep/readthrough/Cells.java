package dev.lockstep.readthrough;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Where a cache has its entries: {@code NAME:KEY} for a value.
 *
 * <p>A cache is cleared by deleting its names. There are several, so that in a cluster not every read goes to the same shard; one
 * lock stands for all of them.
 */
final class Cells {

    private static final int NAMES = 16;

    private final String prefix;
    private final int lock;
    private final List<Cell> names;

    Cells(String cache) {
        prefix = cache + ":";
        Cell all = Cell.of("lockstep:cache:" + cache);
        lock = all.lock();
        names = IntStream.range(0, NAMES)
                .mapToObj(i -> Cell.of("lockstep:cache:" + cache + ":" + i))
                .map(name -> new Cell(name.key(), name.slot(), all.key()))
                .toList();
    }

    /**
     * The place of a key.
     *
     * @throws IllegalArgumentException if the key has no text by which other processes know it, too
     */
    Cell of(Object key) {
        return at(KeyText.of(key));
    }

    Cell at(KeyText key) {
        return Cell.of(prefix + key.name());
    }

    /** What a writer deletes: the places of keys, and those where readers of the first release keep them. */
    List<Cell> ofAll(Collection<?> keys) {
        List<Cell> cells = new ArrayList<>(keys.size());
        for (Object key : keys) {
            KeyText text = KeyText.of(key);
            cells.add(at(text));
            String plain = key.toString();
            if (!plain.equals(text.name())) {
                cells.add(Cell.of(prefix + plain));
            }
        }
        return cells;
    }

    /** Where the name is that counts for the value in this place. */
    Cell nameOf(Cell value) {
        return names.get(value.slot() % NAMES);
    }

    List<Cell> names() {
        return names;
    }

    /** The lock that stands for the whole cache. */
    int lock() {
        return lock;
    }

    /** The name that people know. */
    @Override
    public String toString() {
        return prefix.substring(0, prefix.length() - 1);
    }
}
