package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Assigns a generation number to the content of each database while one server's AOF files are replayed. A flush starts a new generation,
 * and SWAPDB exchanges two. So a generation and a name identify a key from its first write to the end of the files. Confined to one thread.
 */
final class DatabaseGenerations {

    /** @param flushOrdinal the ordinal of the flush that began the generation; 0 for the snapshot's */
    private record Origin(int database, int flushOrdinal) {}

    private final Map<Origin, Integer> generationByOrigin;
    private final AtomicInteger counter;
    private final Map<Integer, Integer> generationByDatabase = new HashMap<>();
    private int flushCount;
    private int lastFlushAll;

    /** @param counter shared by all servers of a load, so that their numbers differ */
    DatabaseGenerations(AtomicInteger counter) {
        this(new ConcurrentHashMap<>(), counter);
    }

    private DatabaseGenerations(Map<Origin, Integer> generationByOrigin, AtomicInteger counter) {
        this.generationByOrigin = generationByOrigin;
        this.counter = counter;
    }

    /** For another pass over the same files, which gets the same numbers. */
    DatabaseGenerations fromStart() {
        return new DatabaseGenerations(generationByOrigin, counter);
    }

    /** The key, with its generation in place of its database. */
    DatabaseKey identify(DatabaseKey key) {
        return new DatabaseKey(currentGeneration(key.database()), key.name());
    }

    /** The generations that were used and not flushed. */
    Collection<Integer> current() {
        return generationByDatabase.values();
    }

    void apply(ReplicatedCommand command, int database, RespCommand args) {
        switch (command) {
            case FLUSHALL -> {
                generationByDatabase.clear();
                lastFlushAll = ++flushCount;
            }
            case FLUSHDB -> generationByDatabase.put(database, generationFor(database, ++flushCount));
            case SWAPDB -> {
                int first = Math.toIntExact(args.number(1));
                int second = Math.toIntExact(args.number(2));
                int firstGeneration = currentGeneration(first);
                generationByDatabase.put(first, currentGeneration(second));
                generationByDatabase.put(second, firstGeneration);
            }
            default -> {}
        }
    }

    private int currentGeneration(int database) {
        return generationByDatabase.computeIfAbsent(database, _ -> generationFor(database, lastFlushAll));
    }

    private int generationFor(int database, int flushOrdinal) {
        return generationByOrigin.computeIfAbsent(
                new Origin(database, flushOrdinal), origin -> counter.getAndIncrement());
    }
}
