package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.key.DatabaseKey;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Numbers the contents of one server's databases along its files. A flush starts a new generation, and SWAPDB exchanges two. So a generation
 * and a name identify a key from its first write to the end of the files. Confined to one thread.
 */
final class DatabaseGenerations {

    /** @param flush the ordinal of the flush that began the generation; 0 for the snapshot's */
    private record Origin(int database, int flush) {}

    private final Map<Origin, Integer> numbers;
    private final AtomicInteger counter;
    private final Map<Integer, Integer> byDatabase = new HashMap<>();
    private int flushes;
    private int lastFlushAll;

    /** @param counter shared by all servers of a load, so that their numbers differ */
    DatabaseGenerations(AtomicInteger counter) {
        this(new ConcurrentHashMap<>(), counter);
    }

    private DatabaseGenerations(Map<Origin, Integer> numbers, AtomicInteger counter) {
        this.numbers = numbers;
        this.counter = counter;
    }

    /** For another pass over the same files, which gets the same numbers. */
    DatabaseGenerations fromStart() {
        return new DatabaseGenerations(numbers, counter);
    }

    /** The key, with its generation in place of its database. */
    DatabaseKey identify(DatabaseKey key) {
        return new DatabaseKey(of(key.database()), key.name());
    }

    /** The generations that were used and not flushed. */
    Collection<Integer> current() {
        return byDatabase.values();
    }

    void apply(ReplicatedCommand command, int database, CommandWords words) {
        switch (command) {
            case FLUSHALL -> {
                byDatabase.clear();
                lastFlushAll = ++flushes;
            }
            case FLUSHDB -> byDatabase.put(database, number(database, ++flushes));
            case SWAPDB -> {
                int one = Math.toIntExact(words.number(1));
                int other = Math.toIntExact(words.number(2));
                int ofOne = of(one);
                byDatabase.put(one, of(other));
                byDatabase.put(other, ofOne);
            }
            default -> {}
        }
    }

    private int of(int database) {
        return byDatabase.computeIfAbsent(database, unused -> number(database, lastFlushAll));
    }

    private int number(int database, int flush) {
        return numbers.computeIfAbsent(new Origin(database, flush), origin -> counter.getAndIncrement());
    }
}
