package dev.lockstep.topology.internal;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One database's line of {@code INFO keyspace}, such as {@code db0:keys=2,expires=1,avg_ttl=0}.
 *
 * @param withExpiringFields how many values have fields that expire; -1 if the server does not count them
 */
public record Keyspace(int database, long keys, long expires, long withExpiringFields) {

    private static final Pattern LINE = Pattern.compile("db(\\d+):keys=(\\d+)(?:,expires=(\\d+))?");
    /** Redis and Valkey name this field differently. */
    private static final Pattern EXPIRING_FIELDS = Pattern.compile(",(?:subexpiry|keys_with_volatile_items)=(\\d+)");

    /** The minimum size of a key name in the replication stream. */
    private static final long MIN_BYTES_PER_KEY = 6;

    /** An upper bound on the keys that this many bytes of replication stream can add or remove, unless they contain a flush. */
    public static long maxKeysChangedBy(long streamBytes) {
        return streamBytes / MIN_BYTES_PER_KEY;
    }

    public static long totalKeys(List<Keyspace> databases) {
        return databases.stream().mapToLong(Keyspace::keys).sum();
    }

    public static List<Keyspace> of(InfoText info) {
        return of(info.fields());
    }

    public static List<Keyspace> of(Map<String, String> infoFields) {
        List<Keyspace> databases = new ArrayList<>();
        infoFields.forEach((name, value) -> {
            Matcher line = LINE.matcher(name + ":" + value);
            if (line.lookingAt()) {
                Matcher expiring = EXPIRING_FIELDS.matcher(value);
                databases.add(new Keyspace(
                        Integer.parseInt(line.group(1)),
                        Long.parseLong(line.group(2)),
                        line.group(3) == null ? 0 : Long.parseLong(line.group(3)),
                        expiring.find() ? Long.parseLong(expiring.group(1)) : -1));
            }
        });
        return databases;
    }
}
