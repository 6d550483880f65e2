package dev.lockstep.readthrough.internal.cache.gate;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.jdbc.SqlErrors;
import dev.lockstep.readthrough.internal.cache.protocol.EntryReply;
import dev.lockstep.readthrough.internal.cache.protocol.Gate;
import dev.lockstep.readthrough.internal.cache.protocol.GateSnapshot;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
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
 * A {@link Gate} decorator for MySQL and MariaDB that checks writers' locks in all schemas that share a cache.
 *
 * <p>A reader may cache a value only if no writer holds the key's lock. In these databases locks are rows, and programs with different
 * default schemas have different lock tables. So each process registers its schema in a list in Redis.
 *
 * <p>A process caches the list for {@link #LIST_VALIDITY_NANOS}, so a writer that has just registered beside other schemas waits that long.
 * The format is {@code SCHEMA@EXPIRY ...}, with the name in hexadecimal and the time in milliseconds since 1970.
 */
public final class MultiSchemaGate implements Gate {

    private static final long LIST_VALIDITY_NANOS = GateSnapshot.VALIDITY_NANOS / 2;
    /** A registration is renewed after half of this time. The other half allows for long transactions and clock skew. */
    private static final long REGISTRATION_TTL_MILLIS = TimeUnit.HOURS.toMillis(2);

    private static final Pattern ENTRY = Pattern.compile("((?:[0-9a-f]{2}){1,256})@([0-9]{1,18})");
    /** Any client of Redis can write the list, and its names become part of a statement. */
    private static final Pattern SAFE_SCHEMA_NAME = Pattern.compile("[\\p{L}\\p{N}_$ .-]+");

    /**
     * The list as last read from Redis.
     *
     * @param otherSchemas null if Redis has not answered
     * @param registeredAtNanos since when this process has seen its own schema in the list
     */
    private record SchemaList(@Nullable Set<String> otherSchemas, long queriedAtNanos, long registeredAtNanos) {}

    /** Checks the locks in this process's own schema, and polls the gate. */
    private final DatabaseGate delegate;

    private final Keyspace keyspace;
    private final RedisKey listKey;
    private final RedisEntries entries;
    private final TimeAndRandom timeAndRandom;
    private final Warnings warnings = new Warnings();
    private volatile @Nullable SchemaList cachedList;

    public MultiSchemaGate(
            DatabaseGate delegate, Keyspace keyspace, RedisEntries entries, TimeAndRandom timeAndRandom) {
        this.delegate = delegate;
        this.keyspace = keyspace;
        this.entries = entries;
        this.timeAndRandom = timeAndRandom;
        listKey = RedisKey.of("lockstep:cache:" + keyspace + ":schemas");
    }

    /** Registers this process's schema. Returns the nanoseconds until all readers will have seen it; zero or less if no wait is needed. */
    @Override
    public long publishLockLocation() {
        SchemaList schemas = currentList();
        return schemas.otherSchemas == null || schemas.otherSchemas.isEmpty()
                ? 0
                : schemas.registeredAtNanos
                        + LIST_VALIDITY_NANOS
                        - timeAndRandom.nanoClock().getAsLong();
    }

    /** Returns the locks that are free in every schema. If that is unknown, returns no locks, so that nothing is cached. */
    @Override
    public BitSet findFreeLocks(BitSet lockIds) {
        Set<String> otherSchemas = currentList().otherSchemas;
        if (otherSchemas == null) {
            return new BitSet();
        }
        BitSet free = delegate.findFreeLocks(lockIds);
        for (String schema : otherSchemas) {
            free.and(freeLocksInSchema(schema, free));
        }
        return free;
    }

    private BitSet freeLocksInSchema(String schema, BitSet lockIds) {
        try {
            if (!SAFE_SCHEMA_NAME.matcher(schema).matches()) {
                throw new DatabaseException("Lockstep supports only letters, digits, spaces and _$.- in a schema name,"
                        + " so rename that schema.");
            }
            return delegate.freeLocksInSchema(schema, lockIds);
        } catch (DatabaseException e) {
            if (e.isTableMissing()) {
                return lockIds; // no writer on this server can hold them
            }
            warnings.warnOnce(
                    "The cache '{}' is bypassed, because Lockstep cannot check for open transactions in the schema"
                            + " '{}', whose application shares this cache. {} If that application no longer runs,"
                            + " delete the Redis key lockstep:cache:{}:schemas",
                    keyspace,
                    schema,
                    SqlErrors.oneLineMessage(e),
                    keyspace);
            return new BitSet();
        } catch (SQLException e) {
            return new BitSet();
        }
    }

    /** The cached list. Once that has expired, registers and fetches again, unless the slot of the list is closed. */
    private SchemaList currentList() {
        SchemaList last = cachedList;
        long nowNanos = timeAndRandom.nanoClock().getAsLong();
        if (last == null || nowNanos - last.queriedAtNanos >= LIST_VALIDITY_NANOS) {
            last = delegate.lastKnownState().epochAt(listKey.slot()).isClosed()
                    ? new SchemaList(null, nowNanos, nowNanos)
                    : registerAndFetch(last, nowNanos);
            cachedList = last;
        }
        return last;
    }

    /** Reads the list, and adds or renews this process's schema by compare-and-set until the list contains it. */
    private SchemaList registerAndFetch(@Nullable SchemaList before, long queriedAtNanos) {
        // Null while this process has not seen its schema in the list, or has found it missing since.
        Long registeredAtNanos = before == null || before.otherSchemas == null ? null : before.registeredAtNanos;
        EntryReply reply = entries.get(listKey.key()).toCompletableFuture().join();
        while (reply.isUsable()) {
            long nowMillis = timeAndRandom.wallClockMillis().getAsLong();
            Map<String, Long> expiryMillisBySchema = parse(reply.text(), nowMillis);
            Long expiresAtMillis = expiryMillisBySchema.remove(delegate.schema());
            if (expiresAtMillis != null && expiresAtMillis - nowMillis > REGISTRATION_TTL_MILLIS / 2) {
                warnOfOtherSchemas(expiryMillisBySchema.keySet());
                return new SchemaList(
                        expiryMillisBySchema.keySet(),
                        queriedAtNanos,
                        registeredAtNanos == null ? timeAndRandom.nanoClock().getAsLong() : registeredAtNanos);
            }
            if (expiresAtMillis == null) {
                registeredAtNanos = null;
            }
            expiryMillisBySchema.put(delegate.schema(), nowMillis + REGISTRATION_TTL_MILLIS);
            reply = entries.compareAndSet(
                            listKey.key(), reply.text(), serialize(expiryMillisBySchema), REGISTRATION_TTL_MILLIS)
                    .toCompletableFuture()
                    .join();
        }
        return new SchemaList(null, queriedAtNanos, queriedAtNanos);
    }

    private void warnOfOtherSchemas(Set<String> otherSchemas) {
        if (!otherSchemas.isEmpty()) {
            warnings.warnOnce(
                    "Applications with Lockstep tables in different schemas ('{}', '{}') share the cache '{}', so they"
                            + " overwrite each other's entries and may read stale values. If they cache different data,"
                            + " rename one of the caches. Otherwise, point them all at one schema with the"
                            + " dedicatedSource argument of CachedDatabase.of",
                    delegate.schema(),
                    String.join("', '", otherSchemas),
                    keyspace);
        }
    }

    private static Map<String, Long> parse(@Nullable String text, long nowMillis) {
        Map<String, Long> expiryMillisBySchema = new TreeMap<>();
        ENTRY.matcher(Objects.toString(text, ""))
                .results()
                .forEach(entry -> expiryMillisBySchema.put(
                        new String(HexFormat.of().parseHex(entry.group(1)), StandardCharsets.UTF_8),
                        Long.valueOf(entry.group(2))));
        expiryMillisBySchema.values().removeIf(expiresAtMillis -> expiresAtMillis < nowMillis);
        return expiryMillisBySchema;
    }

    private static String serialize(Map<String, Long> expiryMillisBySchema) {
        return expiryMillisBySchema.entrySet().stream()
                .map(entry -> HexFormat.of().formatHex(entry.getKey().getBytes(StandardCharsets.UTF_8)) + "@"
                        + entry.getValue())
                .collect(Collectors.joining(" "));
    }

    @Override
    public @Nullable GateState currentState() {
        return delegate.currentState();
    }

    @Override
    public boolean allowsNearHits(int leaseId, long leaseNanos) {
        return delegate.allowsNearHits(leaseId, leaseNanos);
    }

    @Override
    public void pollFaster() {
        delegate.pollFaster();
    }
}
