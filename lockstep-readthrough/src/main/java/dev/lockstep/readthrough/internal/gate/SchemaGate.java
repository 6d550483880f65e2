package dev.lockstep.readthrough.internal.gate;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.protocol.Gate;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.KnownGate;
import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The gate of one cache beside MySQL or MariaDB, where locks are rows, and programs with different default schemas have different tables
 * of them. Each process lists its schema in Redis, and a reader asks for the locks in all listed schemas.
 *
 * <p>A process trusts the list for {@link #BELIEVED}. A writer that has just joined other schemas waits for that long. The list is
 * {@code SCHEMA@UNTIL …}, with the name in hexadecimal and milliseconds since 1970.
 */
public final class SchemaGate implements Gate {

    private static final long BELIEVED = KnownGate.LASTS / 2;
    /** An entry is renewed after half of this; the other half is for long transactions, and for clocks that differ. */
    private static final long LISTED_MILLIS = TimeUnit.HOURS.toMillis(2);

    private static final Pattern ENTRY = Pattern.compile("((?:[0-9a-f]{2}){1,256})@([0-9]{1,18})");
    /** Any client of Redis can write the list, and its names become part of a statement. */
    private static final Pattern HARMLESS = Pattern.compile("[\\p{L}\\p{N}_$ .-]+");

    /**
     * @param others null if Redis has not answered
     * @param listedAt since when this process has seen its own schema in the list
     */
    private record Known(@Nullable Set<String> others, long askedAt, long listedAt) {}

    private final DatabaseGate gate;
    private final Cells cells;
    private final Cell list;
    private final RedisEntries entries;
    private final TimeAndRandom sources;
    private final Warnings warnings = new Warnings();
    private volatile @Nullable Known known;

    public SchemaGate(DatabaseGate gate, Cells cells, RedisEntries entries, TimeAndRandom sources) {
        this.gate = gate;
        this.cells = cells;
        this.entries = entries;
        this.sources = sources;
        list = Cell.of("lockstep:cache:" + cells + ":schemas");
    }

    @Override
    public long announce() {
        Known now = current();
        return now.others == null || now.others.isEmpty()
                ? 0
                : now.listedAt + BELIEVED - sources.clock().getAsLong();
    }

    @Override
    public BitSet free(BitSet locks) {
        Set<String> others = current().others;
        if (others == null) {
            return new BitSet();
        }
        BitSet free = gate.free(locks);
        for (String other : others) {
            free.and(freeIn(other, free));
        }
        return free;
    }

    private BitSet freeIn(String other, BitSet locks) {
        try {
            if (!HARMLESS.matcher(other).matches()) {
                throw new DatabaseException("Its name has unusual characters.");
            }
            return gate.freeIn(other, locks);
        } catch (DatabaseException e) {
            if (e.isTableMissing()) {
                return locks; // no writer on this server can hold them
            }
            warnings.once(
                    "The cache {} keeps nothing, since it cannot see the locks of a program in the schema {}: {}"
                            + " If that program is gone, delete the key lockstep:cache:{}:schemas in Redis",
                    cells,
                    other,
                    SqlErrors.said(e),
                    cells);
            return new BitSet();
        } catch (SQLException e) {
            return new BitSet();
        }
    }

    private Known current() {
        Known last = known;
        long now = sources.clock().getAsLong();
        if (last == null || now - last.askedAt >= BELIEVED) {
            last = gate.last().at(list.slot()).isClosed() ? new Known(null, now, now) : join(last, now);
            known = last;
        }
        return last;
    }

    private Known join(@Nullable Known before, long asked) {
        Long listedAt = before == null || before.others == null ? null : before.listedAt;
        SeenEntry seen = entries.get(list.key()).toCompletableFuture().join();
        while (!seen.history().isEmpty()) {
            long date = sources.date().getAsLong();
            Map<String, Long> listed = parse(seen.text(), date);
            Long until = listed.remove(gate.schema());
            if (until != null && until - date > LISTED_MILLIS / 2) {
                warnOf(listed.keySet());
                return new Known(
                        listed.keySet(),
                        asked,
                        listedAt == null ? sources.clock().getAsLong() : listedAt);
            }
            if (until == null) {
                listedAt = null;
            }
            listed.put(gate.schema(), date + LISTED_MILLIS);
            seen = entries.replace(list.key(), seen.text(), text(listed), LISTED_MILLIS)
                    .toCompletableFuture()
                    .join();
        }
        return new Known(null, asked, asked);
    }

    private void warnOf(Set<String> others) {
        if (!others.isEmpty()) {
            warnings.once(
                    "Programs share the cache {}, but have the tables of Lockstep in different schemas: {} and {}. They replace"
                            + " each other's values, and may show old ones from a near cache or after a fault of Redis. Let all use one schema's"
                            + " tables, by CachedDatabase.of(redis, database, own), or give caches of different rows different names",
                    cells,
                    gate.schema(),
                    others);
        }
    }

    private static Map<String, Long> parse(@Nullable String text, long date) {
        Map<String, Long> listed = new TreeMap<>();
        ENTRY.matcher(Objects.toString(text, ""))
                .results()
                .forEach(entry -> listed.put(
                        new String(HexFormat.of().parseHex(entry.group(1)), StandardCharsets.UTF_8),
                        Long.valueOf(entry.group(2))));
        listed.values().removeIf(until -> until < date);
        return listed;
    }

    private static String text(Map<String, Long> listed) {
        return listed.entrySet().stream()
                .map(one ->
                        HexFormat.of().formatHex(one.getKey().getBytes(StandardCharsets.UTF_8)) + "@" + one.getValue())
                .collect(Collectors.joining(" "));
    }

    @Override
    public @Nullable GateState now() {
        return gate.now();
    }

    @Override
    public boolean allowsNear(int cache, long nanos) {
        return gate.allowsNear(cache, nanos);
    }

    @Override
    public void notice() {
        gate.notice();
    }
}
