package dev.lockstep.client.internal.command;

import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Which arguments of a command are keys, by Redis' documentation. The keys decide where the command goes in a Redis Cluster. Lettuce
 * knows only the first key of a command.
 */
public enum KeySpec {
    NONE,
    FIRST,
    SECOND,
    FIRST_TWO,
    ALL,
    ALL_BUT_LAST,
    ALL_BUT_FIRST,
    EVERY_OTHER,
    EVERY_THIRD,
    /** {@code numkeys key [key …]}. */
    COUNTED,
    /** {@code numkeys key value [key value …]}. */
    COUNTED_PAIRS,
    /** {@code something numkeys key [key …]}. */
    COUNTED_SECOND,
    /** {@code destination numkeys key [key …]}, where the destination is a key too. */
    DESTINATION_AND_COUNTED,
    /** {@code … STREAMS key [key …] id [id …]}. */
    STREAMS,
    /** The first argument, and the one after STORE or STOREDIST. */
    FIRST_AND_STORE,
    /** Only the argument after STORE or STOREDIST. */
    STORE;

    private static final Map<String, KeySpec> BY_NAME = new HashMap<>();
    private static final Map<CommandType, @Nullable KeySpec> BY_TYPE = new EnumMap<>(CommandType.class);

    static {
        add(
                NONE,
                "PING ECHO TIME INFO DBSIZE KEYS RANDOMKEY COMMAND LASTSAVE PUBSUB ROLE SLOWLOG LATENCY SCAN CONFIG CLIENT"
                        + " CLUSTER SCRIPT FUNCTION FLUSHALL FLUSHDB SAVE BGSAVE BGREWRITEAOF SHUTDOWN ACL MODULE DEBUG SWAPDB"
                        + " PUBLISH REPLICAOF SLAVEOF FAILOVER LOLWUT MULTI EXEC DISCARD UNWATCH WAIT WAITAOF SELECT AUTH HELLO"
                        + " RESET QUIT READONLY READWRITE ASKING SUBSCRIBE UNSUBSCRIBE PSUBSCRIBE PUNSUBSCRIBE MONITOR MIGRATE"
                        + " HOTKEYS");
        add(SECOND, "OBJECT MEMORY XINFO XGROUP FT.CURSOR");
        add(
                FIRST_TWO,
                "RENAME RENAMENX COPY LMOVE BLMOVE LMOVEM BLMOVEM RPOPLPUSH BRPOPLPUSH SMOVE GEOSEARCHSTORE ZRANGESTORE LCS");
        add(
                ALL,
                "MGET DEL UNLINK EXISTS TOUCH SINTER SUNION SDIFF SINTERSTORE SUNIONSTORE SDIFFSTORE PFCOUNT PFMERGE WATCH"
                        + " SSUBSCRIBE SUNSUBSCRIBE");
        add(ALL_BUT_LAST, "BLPOP BRPOP BZPOPMIN BZPOPMAX JSON.MGET");
        add(ALL_BUT_FIRST, "BITOP");
        add(EVERY_OTHER, "MSET MSETNX");
        add(EVERY_THIRD, "JSON.MSET");
        add(COUNTED, "ZUNION ZINTER ZDIFF ZINTERCARD SINTERCARD LMPOP ZMPOP");
        add(COUNTED_PAIRS, "MSETEX");
        add(COUNTED_SECOND, "EVAL EVALSHA EVAL_RO EVALSHA_RO FCALL FCALL_RO BLMPOP BZMPOP");
        add(DESTINATION_AND_COUNTED, "ZUNIONSTORE ZINTERSTORE ZDIFFSTORE");
        add(STREAMS, "XREAD XREADGROUP");
        add(FIRST_AND_STORE, "SORT GEORADIUS GEORADIUSBYMEMBER");
        for (CommandType type : CommandType.values()) {
            BY_TYPE.put(type, BY_NAME.getOrDefault(type.toString(), FIRST));
        }
    }

    private static void add(KeySpec spec, String names) {
        for (String name : names.split(" ", -1)) {
            BY_NAME.put(name, spec);
        }
    }

    static Set<String> listedCommands() {
        return BY_NAME.keySet();
    }

    /** Where the command's keys are. For an unlisted command this is the first argument, as in nearly all commands. */
    public static KeySpec of(ProtocolKeyword keyword) {
        KeySpec spec = keyword instanceof CommandType type ? BY_TYPE.get(type) : BY_NAME.get(CommandNames.of(keyword));
        return spec == null ? FIRST : spec;
    }

    /** Where the keys are that a write may change. That excludes its source keys, and the channel of SPUBLISH. */
    public static KeySpec ofWrittenKeys(ProtocolKeyword keyword) {
        return switch (CommandNames.of(keyword)) {
            case "SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE", "ZINTERSTORE", "ZUNIONSTORE", "ZDIFFSTORE" -> FIRST;
            case "ZRANGESTORE", "GEOSEARCHSTORE", "PFMERGE" -> FIRST;
            case "COPY", "BITOP" -> SECOND;
            case "SORT", "GEORADIUS", "GEORADIUSBYMEMBER" -> STORE;
            case "SPUBLISH" -> NONE;
            default -> of(keyword);
        };
    }

    /** The indexes of the keys in {@code arguments}, in order. */
    public List<Integer> keyPositions(List<ByteBuffer> arguments) {
        int count = arguments.size();
        return switch (this) {
            case NONE -> List.of();
            case FIRST -> range(0, Math.min(1, count), 1);
            case SECOND -> range(1, Math.min(2, count), 1);
            case FIRST_TWO -> range(0, Math.min(2, count), 1);
            case ALL -> range(0, count, 1);
            case ALL_BUT_LAST -> range(0, count - 1, 1);
            case ALL_BUT_FIRST -> range(1, count, 1);
            case EVERY_OTHER -> range(0, count, 2);
            case EVERY_THIRD -> range(0, count, 3);
            case COUNTED -> counted(arguments, 0);
            case COUNTED_PAIRS -> countedPairs(arguments);
            case COUNTED_SECOND -> counted(arguments, 1);
            case DESTINATION_AND_COUNTED -> {
                List<Integer> positions = new ArrayList<>(range(0, Math.min(1, count), 1));
                positions.addAll(counted(arguments, 1));
                yield positions;
            }
            case STREAMS -> streamKeys(arguments);
            case FIRST_AND_STORE -> firstAndStoreKeys(arguments);
            case STORE -> firstAndStoreKeys(arguments).stream().skip(1).toList();
        };
    }

    /** How many arguments belong to each key, itself included. */
    public int argumentsPerKey() {
        return switch (this) {
            case EVERY_OTHER, COUNTED_PAIRS -> 2;
            case EVERY_THIRD -> 3;
            default -> 1;
        };
    }

    /**
     * The arguments of the same command for only some of its keys. What follows the keys, such as a path or an expiry, is kept.
     *
     * @param positions the result of {@link #keyPositions}
     * @param keyIndexes indexes into {@code positions}
     */
    public List<ByteBuffer> select(List<ByteBuffer> arguments, List<Integer> positions, List<Integer> keyIndexes) {
        List<ByteBuffer> selected = new ArrayList<>();
        if (this == COUNTED_PAIRS) {
            selected.add(StandardCharsets.US_ASCII.encode(String.valueOf(keyIndexes.size())));
        }
        for (int key : keyIndexes) {
            selected.addAll(arguments.subList(positions.get(key), positions.get(key) + argumentsPerKey()));
        }
        selected.addAll(arguments.subList(positions.getLast() + argumentsPerKey(), arguments.size()));
        return selected;
    }

    private static List<Integer> range(int from, int to, int step) {
        List<Integer> positions = new ArrayList<>();
        for (int i = from; i < to; i += step) {
            positions.add(i);
        }
        return positions;
    }

    private static List<Integer> counted(List<ByteBuffer> arguments, int numKeysIndex) {
        int count = numKeysIndex < arguments.size() ? parseCount(text(arguments.get(numKeysIndex))) : 0;
        return range(numKeysIndex + 1, Math.min(arguments.size(), numKeysIndex + 1 + count), 1);
    }

    private static List<Integer> countedPairs(List<ByteBuffer> arguments) {
        int count = arguments.isEmpty() ? 0 : parseCount(text(arguments.getFirst()));
        return range(1, Math.min(arguments.size(), 1 + 2 * count), 2);
    }

    private static int parseCount(String text) {
        try {
            return Integer.parseInt(text);
        } catch (NumberFormatException _) {
            return 0; // the server will say what is wrong
        }
    }

    private static List<Integer> streamKeys(List<ByteBuffer> arguments) {
        for (int i = 0; i < arguments.size(); i++) {
            if (text(arguments.get(i)).equalsIgnoreCase("STREAMS")) {
                return range(i + 1, i + 1 + (arguments.size() - i - 1) / 2, 1);
            }
        }
        return List.of();
    }

    private static List<Integer> firstAndStoreKeys(List<ByteBuffer> arguments) {
        List<Integer> positions = new ArrayList<>(range(0, Math.min(1, arguments.size()), 1));
        for (int i = 1; i + 1 < arguments.size(); i++) {
            String word = text(arguments.get(i));
            if (word.equalsIgnoreCase("STORE") || word.equalsIgnoreCase("STOREDIST")) {
                positions.add(i + 1);
            }
        }
        return positions;
    }

    private static String text(ByteBuffer argument) {
        return StandardCharsets.ISO_8859_1.decode(argument.duplicate()).toString();
    }
}
