package dev.lockstep.sync.verify;

import dev.lockstep.sync.verify.Difference.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;

/** Draws the commands that write keys to a source and a target. One key in ten differs in one detail. */
public final class RandomKeys {

    private static final List<String> TYPES = List.of("string", "list", "set", "zset", "hash", "stream");

    /** Around the lengths at which the quick pass changes its method. */
    private static final int[] LENGTHS = {1, 8, 44, 255, 256, 257, 1_000, 14_000, 16_383, 16_384, 16_385};

    public final List<Object[]> sourceCommands = new ArrayList<>();
    public final List<Object[]> targetCommands = new ArrayList<>();

    private final Random random;
    private final long leastExpiryDifferenceMillis;
    private final boolean fieldsExpire;

    /** @param hasExactExpiry whether both sides have PEXPIRETIME */
    public RandomKeys(Random random, boolean hasExactExpiry, boolean fieldsExpire) {
        this.random = random;
        this.leastExpiryDifferenceMillis = hasExactExpiry ? 1 : 60_000;
        this.fieldsExpire = fieldsExpire;
    }

    /** The expiry times are offsets to {@link DataSet#FAR}; 0 for none. */
    private record Value(String type, String text, long expiry, long fieldExpiry) {}

    /** Adds a key, and returns how it differs. */
    public Optional<Kind> add(String key) {
        String type = random.nextInt(3) > 0 ? "string" : TYPES.get(random.nextInt(TYPES.size()));
        boolean hasFieldExpiry = fieldsExpire && type.equals("hash");
        Value value = new Value(type, text(), expiry(), hasFieldExpiry ? expiry() : 0);
        List<Kind> kinds = hasFieldExpiry
                ? List.of(Kind.VALUE, Kind.EXPIRY, Kind.FIELD_EXPIRY, Kind.FIELD_EXPIRY)
                : List.of(Kind.VALUE, Kind.VALUE, Kind.TYPE, Kind.EXPIRY, Kind.MISSING, Kind.EXTRA);
        Kind kind = random.nextInt(10) == 0 ? kinds.get(random.nextInt(kinds.size())) : null;
        if (kind != Kind.EXTRA) {
            write(sourceCommands, key, value);
        }
        if (kind != Kind.MISSING) {
            write(targetCommands, key, kind == null ? value : changed(value, kind));
        }
        return Optional.ofNullable(kind);
    }

    private Value changed(Value value, Kind kind) {
        String otherType = TYPES.get((TYPES.indexOf(value.type) + 1 + random.nextInt(TYPES.size() - 1)) % TYPES.size());
        return new Value(
                kind == Kind.TYPE ? otherType : value.type,
                kind == Kind.VALUE ? otherText(value.text) : value.text,
                kind == Kind.EXPIRY ? otherExpiry(value.expiry) : value.expiry,
                kind == Kind.FIELD_EXPIRY ? otherExpiry(value.fieldExpiry) : value.fieldExpiry);
    }

    private String text() {
        int length = random.nextInt(5) == 0 ? LENGTHS[random.nextInt(LENGTHS.length)] : random.nextInt(20);
        // Digits, so that short texts are stored as integers.
        return random.ints(length, 0, 10).mapToObj(Integer::toString).collect(Collectors.joining());
    }

    private String otherText(String text) {
        if (text.isEmpty() || random.nextInt(4) == 0) {
            return text + "\0".repeat(random.nextBoolean() ? 1 : 500);
        }
        int index = random.nextBoolean() ? text.length() - 1 : random.nextInt(text.length());
        return text.substring(0, index) + (random.nextBoolean() ? "x" : "") + text.substring(index + 1);
    }

    private long expiry() {
        return random.nextInt(5) == 0 ? 1 + random.nextInt(1_000_000) : 0;
    }

    private long otherExpiry(long expiry) {
        return expiry != 0 && random.nextInt(3) == 0 ? 0 : expiry + leastExpiryDifferenceMillis;
    }

    private static void write(List<Object[]> commands, String key, Value value) {
        commands.add(
                switch (value.type) {
                    case "string" -> new Object[] {"SET", key, value.text};
                    case "list" -> new Object[] {"RPUSH", key, "first", value.text};
                    case "set" -> new Object[] {"SADD", key, -1, value.text};
                    case "zset" -> new Object[] {"ZADD", key, 0.1, "first", 2, value.text};
                    case "hash" -> new Object[] {"HSET", key, "first", 1, "second", value.text};
                    default -> new Object[] {"XADD", key, "1-1", "field", value.text};
                });
        if (value.expiry != 0) {
            commands.add(new Object[] {"PEXPIREAT", key, DataSet.FAR + value.expiry});
        }
        if (value.fieldExpiry != 0) {
            commands.add(new Object[] {"HPEXPIREAT", key, DataSet.FAR + value.fieldExpiry, "FIELDS", 1, "first"});
        }
    }
}
